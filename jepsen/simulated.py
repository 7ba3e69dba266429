"""The harness's calls into the simulation (jepsen/simulator/library/harness_calls.cc), if this process runs inside one."""

import ctypes
import os
from collections.abc import Mapping

_LIBRARY = ctypes.PyDLL(None)
ACTIVE = hasattr(_LIBRARY, "SimulationStartHistory")


def call(function: str, *arguments: int | float | bytes) -> int:
    converted = (ctypes.c_double(one) if isinstance(one, float) else one for one in arguments)
    return int(getattr(_LIBRARY, f"Simulation{function}")(*converted))


def node_variables(node: int, own: Mapping[str, str]) -> dict[str, str]:
    """Returns the variables that give a node its own machine, beneath the libraries that it preloads itself."""
    if not ACTIVE:
        return {}
    libraries = filter(None, (own.get("LD_PRELOAD"), os.environ["LD_PRELOAD"]))
    return {"SIMULATED_MACHINE": str(node), "LD_PRELOAD": ":".join(libraries)}
