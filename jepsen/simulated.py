"""The harness's calls into the simulation (tests/whole/), if this process runs inside one."""

import ctypes
import os
from collections.abc import Mapping

_LIBRARY = ctypes.PyDLL(None)
ACTIVE = hasattr(_LIBRARY, "QuorateSimulationStartHistory")


def start_history() -> None:
    """Marks the moment from which --stop-at counts."""
    if ACTIVE:
        _LIBRARY.QuorateSimulationStartHistory()


def preloads(environment: Mapping[str, str]) -> dict[str, str]:
    """Returns the variables that put the simulation beneath the libraries that a node preloads."""
    if not ACTIVE or "LD_PRELOAD" not in environment:
        return {}
    return {"LD_PRELOAD": f"{environment['LD_PRELOAD']}:{os.environ['LD_PRELOAD']}"}
