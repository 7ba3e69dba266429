"""Runs commands of the manual in one shell on a terminal.

The shell runs in a temporary directory with a copy of ./run, in private network and PID namespaces. The cluster therefore
uses none of the machine's ports, and its nodes end with the shell. The copy takes the programs from $QUORATE_BIN instead of
building them.
"""

import os
import pty
import re
import select
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
BIN = Path(os.environ.get("QUORATE_BIN", ROOT / "build" / "release" / "bin")).resolve()

UNSHARE = ["unshare", *(["--map-root-user"] if os.geteuid() else []), "--net", "--pid", "--mount-proc", "--kill-child"]
# Like `ip link set lo up`, because conda-forge has no iproute2. 0x8914 is SIOCSIFFLAGS, and 1 is IFF_UP.
LOOPBACK_UP = [
    sys.executable,
    "-c",
    "import fcntl, socket, struct; fcntl.ioctl(socket.socket(), 0x8914, struct.pack('16sH22x', b'lo', 1))",
]
# Without the caller's QUORATE_* and proxy settings.
ENVIRONMENT = {"PATH": os.environ.get("PATH", os.defpath), "NO_COLOR": "1"}
TIMEOUT_SECONDS = 120
END_OF_STEP = "@@ exit status"

# Defined in the copy of ./run after its own functions, just before it dispatches the command.
DISPATCH = "\ncommand=${1:-help}"
REPLACED_STEPS = r"""
programs() { :; }
"""


class Step(NamedTuple):
    command: str
    output: str


def steps_of(page: str) -> list[Step]:
    """Returns the `$ ` commands of the console blocks. A here-document is part of its command."""
    steps = []
    for block in re.findall(r"^```console\n(.*?)^```$", page, re.MULTILINE | re.DOTALL):
        for text in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:]:
            command, output = text.split("\n", 1)
            if here := re.search(r"<<'(\w+)'$", command):
                body, end, output = output.partition(f"\n{here[1]}\n")
                command += f"\n{body}{end}"
            steps.append(Step(command.strip(), output.strip()))
    return steps


def prepare_checkout(directory: Path) -> None:
    script = (ROOT / "run").read_text(encoding="utf-8")
    for needed in (DISPATCH, "\nprograms() {"):
        if needed not in script:
            raise AssertionError(f"./run no longer contains {needed!r}: update REPLACED_STEPS")
    (directory / "run").write_text(script.replace(DISPATCH, REPLACED_STEPS + DISPATCH), encoding="utf-8")
    (directory / "run").chmod(0o755)
    for folder in ("tools", "examples"):
        (directory / folder).symlink_to(ROOT / folder)
    (directory / "build" / "release").mkdir(parents=True)
    (directory / "build" / "release" / "bin").symlink_to(BIN)


def read_until_closed(terminal: int) -> str:
    """Returns the text written to the terminal until its last user exits or the timeout passes."""
    data = b""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while (left := deadline - time.monotonic()) > 0 and select.select([terminal], [], [], left)[0]:
        try:
            data += os.read(terminal, 65536)
        except OSError:  # Linux reports a closed terminal as EIO
            break
    return data.decode(errors="replace").replace("\r\n", "\n")


def run_on_terminal(script: str, directory: Path) -> str:
    """The CLI prints freshness certificates only on a terminal, and the page shows them."""
    ours, theirs = pty.openpty()
    with subprocess.Popen(
        [*UNSHARE, "bash", "-c", script],
        cwd=directory,
        env=ENVIRONMENT,
        stdin=subprocess.DEVNULL,
        stdout=theirs,
        stderr=theirs,
    ) as shell:
        os.close(theirs)
        try:
            return read_until_closed(ours)
        finally:
            shell.kill()
            os.close(ours)


def run_steps(steps: list[Step]) -> tuple[list[str], list[str]]:
    """Returns the outputs and the exit statuses. A step that did not finish has only an output."""
    script = f"{shlex.join(LOOPBACK_UP)} || exit\n"
    script += "".join(f'{step.command}\necho "{END_OF_STEP} $?"\n' for step in steps)
    with tempfile.TemporaryDirectory(prefix="quorate-docs-") as name:
        directory = Path(name).resolve()
        prepare_checkout(directory)
        parts = re.split(rf"{END_OF_STEP} (\d+)\n", run_on_terminal(script, directory))
    return parts[0::2], parts[1::2]


def require(*tools: str) -> None:
    if missing := [tool for tool in ("unshare", *tools) if not shutil.which(tool, path=ENVIRONMENT["PATH"])]:
        raise unittest.SkipTest(f"SKIPPED: needs {', '.join(missing)}")
    probe = subprocess.run([*UNSHARE, *LOOPBACK_UP], env=ENVIRONMENT, capture_output=True, text=True)
    if probe.returncode != 0:
        raise unittest.SkipTest(f"SKIPPED: needs private network and PID namespaces: {probe.stderr.strip()}")
