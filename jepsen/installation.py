"""Where the harness finds its programs and keeps its results: in a checkout, or in the Debian package quorate-harness."""

import os
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
PACKAGED = (ROOT / "bin" / "quorate-workload").exists()
BIN = Path(os.environ.get("QUORATE_BIN", ROOT / "bin" if PACKAGED else ROOT / "build" / "release" / "bin"))
STORE = Path("store").absolute() if PACKAGED else ROOT / "store"
COMMAND = "quorate-harness" if PACKAGED else "jepsen/run"
LAUNCHER = COMMAND if PACKAGED else str(ROOT / COMMAND)  # works in any directory
REBUILD = "reinstall the package quorate-harness" if PACKAGED else "run ./run build"
# The preloaded libraries need the C++ runtime of the packages, which the programs of the previous release would not find.
RUNTIME_VARIABLES = {"LD_LIBRARY_PATH": "/usr/lib/quorate/server"} if PACKAGED else {}


def with_command(text: str) -> str:
    """Adapts a help text, which is written for a checkout."""
    return text.replace("./run regions", f"{COMMAND} regions").replace("jepsen/run", COMMAND) if PACKAGED else text
