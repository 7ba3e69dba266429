"""Runs Python in a simulation, through quorate-simulate (jepsen/simulator/launcher/)."""

import contextlib
import dataclasses
import functools
import json
import platform
import select
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

import preloading
from harness import BUG, HarnessError, UNAVAILABLE
from harness.simulation import debugger
from harness.simulation.conditions import Conditions, of_seed
from installation import COMMAND, REBUILD
from processes import BIN, DIE_WITH_PARENT, ROOT

PROGRAM = BIN / "quorate-simulate"
LIBRARY = BIN / "quorate-simulation.so"
LOG = "harness.log"
POLL_INTERVAL = 0.1  # seconds
SOURCES = ("jepsen/**/*.py", "client/proto/*.proto", "src/etcd_*/**/*.proto")

# Paths and variables reach the nodes' logs and memory layout, so they are the same for every user and checkout.
INSIDE = Path("/dev/shm")
OUT = INSIDE / "out"
SOURCE = INSIDE / "source"
ENVIRONMENT: dict[str, object] = {}  # further variables of every simulation, for tools that drive an instrumented build


class CannotSimulate(HarnessError):
    def __init__(self, cause: HarnessError) -> None:
        advice = f"`{COMMAND} search --for 10m` and `{COMMAND} test-all` run tests on real time"
        super().__init__(f"{cause}. No test was run. {advice}", cause.code)
        self.reason = str(cause)


@dataclasses.dataclass(frozen=True)
class Exit:
    code: int
    trace: str  # the hash of all scheduling decisions, and of all bytes that were sent or written
    seconds: float


def _environment(root: Path) -> dict[str, object]:
    library = root / "bin" / LIBRARY.name if root == INSIDE else preloading.loadable(LIBRARY.resolve())
    return {
        "PATH": "/usr/bin:/bin",
        "LANG": "C.UTF-8",
        "TZ": "UTC0",
        "TMPDIR": root,
        "MALLOC_ARENA_MAX": 1,
        "PYTHONHASHSEED": 0,
        "PYTHONPATH": root / SOURCE.name / "jepsen",
        "QUORATE_BIN": root / "bin",
        "LD_PRELOAD": library,
        **({} if root == INSIDE else {"SIMULATED_ROOT": root}),
    }


def check_machine() -> None:
    if (platform.system(), platform.machine()) != ("Linux", "x86_64"):
        raise HarnessError(
            f"a simulation needs Linux on x86-64, but this is {platform.system()} on {platform.machine()}"
        )
    if not PROGRAM.exists():
        raise HarnessError(f"{PROGRAM} is not built: {REBUILD}. A build with sanitizers cannot be simulated")


@functools.cache
def interpreter() -> str:
    """Prefers the system's Python, so that a seed gives the same run for users with different virtual environments."""
    system, check = "/usr/bin/python3", "import ctypes, compileall, ssl, sys; sys.exit(sys.version_info < (3, 10))"
    usable = (
        Path(system).exists() and subprocess.run([system, "-I", "-S", "-c", check], capture_output=True).returncode == 0
    )
    return system if usable else sys.executable


@functools.cache
def frozen_sources() -> "tempfile.TemporaryDirectory[str]":
    """Returns a compiled copy of the harness, because the state of __pycache__ would change the calls that Python makes."""
    copy = tempfile.TemporaryDirectory(prefix="quorate-sources-")
    for source in sorted(path for pattern in SOURCES for path in ROOT.glob(pattern)):
        target = copy.name / source.relative_to(ROOT)
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source, target)
    subprocess.run(
        [
            interpreter(),
            "-S",
            "-m",
            "compileall",
            "-q",
            "--invalidation-mode",
            "unchecked-hash",
            "-d",
            str(SOURCE),
            copy.name,
        ],
        env={"PYTHONHASHSEED": "0"},
        check=True,
    )
    return copy


def run(
    arguments: list[str],
    conditions: Conditions,
    directory: Path,
    on_poll: Callable[[], None] = lambda: None,
    stop_at: float | None = None,
    source: Path | None = None,
    variables: Mapping[str, str] | None = None,
    root: Path = INSIDE,
) -> Exit:
    """`directory` appears as OUT and receives the LOG. An exception from `on_poll` ends the simulation.

    `source` appears as SOURCE in place of the frozen harness, and `variables` extend the environment.
    With an empty directory as `root`, the run needs no namespaces, but cannot be replayed exactly."""
    environment = {**_environment(root), **ENVIRONMENT, **(variables or {})}
    settings = {
        "command": [interpreter(), "-B", "-S", *arguments],
        "conditions": dataclasses.asdict(conditions),
        "environment": [f"{name}={value}" for name, value in environment.items()],
        "root": str(root),
        "log": str(root / OUT.name / LOG),
        "mounts": {
            SOURCE.name: str(source or frozen_sources().name),
            "bin": str(BIN.resolve()),
            OUT.name: str(directory),
        },
        "halt_us": None if stop_at is None else round(stop_at * 1e6),
    }
    with subprocess.Popen(
        [*DIE_WITH_PARENT, str(PROGRAM)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0
    ) as process:
        try:
            event = _exchange(process, json.dumps(settings), on_poll)
            if stop_at is not None and event["event"] == "halted":
                debugger.offer(process.pid, stop_at, directory)
                event = _exchange(process, "", on_poll)
            elif stop_at is not None and event["event"] == "exited":
                print(f"the test ended before --stop-at {stop_at:g}s", file=sys.stderr)
            process.wait()
        finally:
            process.kill()
    if event["event"] == "unavailable":
        raise HarnessError(f"this machine cannot run a simulation: {event['reason']}", UNAVAILABLE)
    if event["event"] == "failed":
        raise HarnessError(f"the simulation cannot continue: {event['reason']}", BUG)
    return Exit(event["code"], f"{event['hash']:016x}", event["us"] / 1e6)


@contextlib.contextmanager
def new_root(inexact: bool) -> Iterator[Path]:
    """Yields the `root` of one run."""
    if not inexact:
        yield INSIDE
        return
    with tempfile.TemporaryDirectory(prefix="quorate-root-") as name:
        yield Path(name).resolve()


def probe(inexact: bool = False) -> None:
    """Raises an error if this machine cannot run a simulation."""
    with tempfile.TemporaryDirectory() as scratch, new_root(inexact) as root:
        run(["-c", ""], of_seed(0), Path(scratch), root=root)


def needs_inexact() -> bool:
    """Whether this machine simulates only without namespaces. Raises CannotSimulate if it cannot simulate at all."""
    try:
        check_machine()
        with contextlib.suppress(HarnessError):
            probe()
            return False
        probe(inexact=True)
        return True
    except HarnessError as error:
        raise CannotSimulate(error) from None


def _exchange(process: "subprocess.Popen[bytes]", line: str, on_poll: Callable[[], None]) -> Any:
    """Sends a line, and returns the next event."""
    assert process.stdin and process.stdout
    process.stdin.write(line.encode() + b"\n")
    while not select.select([process.stdout], [], [], POLL_INTERVAL)[0]:
        on_poll()
    on_poll()
    reply = process.stdout.readline()
    return json.loads(reply) if reply else {"event": "failed", "reason": f"{PROGRAM.name} exited with {process.wait()}"}
