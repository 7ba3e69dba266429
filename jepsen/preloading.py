"""Libraries in LD_PRELOAD. The dynamic linker starts a program even if it cannot load them."""

import functools
import os
import subprocess
from pathlib import Path

SPECIAL = " :$"  # The dynamic linker splits or expands a path at these characters, and has no way to quote them.
NO_MATCH = 1  # an exit code of grep


def loadable(library: Path | str) -> str:
    """Returns a path for LD_PRELOAD, which is valid as long as this process runs."""
    path = Path(library)
    if not set(SPECIAL) & set(str(path.parent)) or not path.exists():
        return str(library)
    return f"{_alias(path.parent)}/{path.name}"


@functools.cache
def _alias(directory: Path) -> str:
    """A symbolic link would need a temporary directory, whose path may contain a space too."""
    return f"/proc/{os.readlink('/proc/self')}/fd/{os.open(directory, os.O_PATH)}"


def missing(pid: int, variable: str) -> list[Path]:
    """Returns the absolute paths in a value of LD_PRELOAD that the process has not mapped."""
    libraries = [
        Path(name).resolve() for name in dict.fromkeys(variable.replace(":", " ").split()) if name.startswith("/")
    ]
    # The map differs between runs. Reading it in this process would change the course of a simulation.
    return [
        library
        for library in libraries
        if subprocess.run(["grep", "-qsF", f"/{library.name}", f"/proc/{pid}/maps"], check=False).returncode == NO_MATCH
    ]
