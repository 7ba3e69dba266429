"""The user's command, and the checks that precede its test."""

import os
import shlex
import shutil
from dataclasses import dataclass
from typing import Any

from harness import HarnessError, USAGE
from processes import BIN

MAX_BYTES = 16 << 10  # The command is part of the history's header, which is one argument of quorate-workload.


def search_path() -> str:
    """As under `quorate test`, the program finds `quorate` without installing it."""
    return f"{os.environ.get('PATH') or os.defpath}:{BIN.absolute()}"


@dataclass(frozen=True)
class Command:
    words: tuple[str, ...]
    directory: str

    @staticmethod
    def of(words: list[str]) -> "Command":
        """Raises an error unless the command can run in the current directory."""
        if not words or not words[0]:
            raise HarnessError("name a program after --, as in -- ./my_program", USAGE)
        command = Command(tuple(words), os.getcwd())
        try:
            command.directory.encode()
            size = len(str(command).encode())
        except UnicodeEncodeError:
            raise HarnessError("the program's command and directory must be UTF-8: use a script", USAGE) from None
        if size > MAX_BYTES:
            raise HarnessError(f"the program's command is longer than {MAX_BYTES >> 10} KiB: use a script", USAGE)
        if not shutil.which(words[0], path=search_path()):
            raise HarnessError(f"cannot run {shlex.quote(words[0])}: {_why_not_runnable(words[0])}", USAGE)
        return command

    def __str__(self) -> str:
        return shlex.join(self.words)


def _why_not_runnable(name: str) -> str:
    if "/" not in name:
        return "it is not in PATH" + (f". Did you mean ./{name}?" if os.path.isfile(name) else "")
    if os.path.isdir(name):
        return "it is a directory"
    if os.path.exists(name):
        return "it is not executable. Use chmod +x, or name its interpreter"
    return f"{os.path.abspath(name)} does not exist"


def check_fits(plan: Any) -> None:
    conflicts = (
        (plan.simulate, "--simulate, because it runs on real time"),
        (plan.endpoints, "--endpoints, because it needs the test's own cluster. Start it yourself beside that test"),
        (plan.database, "--database, because it is given the addresses of a Quorate cluster"),
        (plan.kind.has_own_clients, f"-w {plan.workload}, which configures the cluster for its own clients"),
    )
    for applies, reason in conflicts:
        if applies:
            raise HarnessError(f"a program cannot be combined with {reason}", USAGE)
