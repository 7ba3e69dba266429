"""Describes the machine, the programs and the sizes of a run, so that a saved result explains itself."""

import os
import pathlib
import re
import shutil
from argparse import Namespace
from typing import Any

from perf.peers import PEERS
from perf.systems import builds, run


def version_of(program: object) -> str:
    found = re.search(r"\d+\.\d+\.\d+", run([program, "--version"])[0])
    return found[0] if found else "unknown"


def etcd_warning(version: str) -> str | None:
    if version == "unknown" or tuple(map(int, version.split("."))) >= (3, 5):
        return None
    return (
        f"WARNING: etcd {version} is older than 3.5, which is much faster at reads and transactions. "
        "The results overstate Quorate's lead. Put a newer etcd first on the PATH."
    )


def peer_notices(versions: dict[str, str]) -> list[str]:
    lines = [
        f"Comparing with {name} {versions[name]} ({shutil.which(peer.programs[0])})"
        for name, peer in PEERS.items()
        if name in versions
    ]
    warning = etcd_warning(versions.get("etcd", "unknown"))
    return [*lines, warning] if warning else lines


def describe(options: Namespace, peers: list[str]) -> dict[str, Any]:
    model = re.search(r"(?m)^model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text("utf-8"))
    programs = {name: directory / "quorated" for name, directory in builds(options).items()}
    programs |= {name: PEERS[name].programs[0] for name in peers}
    return {
        "processor": model[1] if model else os.uname().machine,
        "cores": len(os.sched_getaffinity(0)),
        "versions": {name: version_of(program) for name, program in programs.items()},
        "memory_gib": os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / (1 << 30),
        "quick": options.quick,
        "baseline_label": options.baseline_label,
        **{name: getattr(options, name) for name in ("runs", "seconds", "keys", "value_size", "records", "cold_keys")},
    }
