"""virtual_time.py TEST [ARGUMENTS...] runs a test in the whole-system simulation, where machine load cannot affect it.

TEST is a Python script or a program. If this machine cannot run a simulation, the test runs on real time.
"""

import os
import sys
import tempfile
from pathlib import Path

from harness import HarnessError, UNAVAILABLE
from harness.simulation import launcher
from harness.simulation.conditions import Conditions
from processes import BIN, ROOT

NO_STALLS = Conditions(
    seed=1,
    preempt_one_in=128,
    stall_one_in=0,
    slow_thread="",
    slow_one_in=0,
    latency_us=100,
    sync_us=400,
    window=1 << 20,
    late_one_in=0,
)
EXECUTE = "import os, sys; os.execv(sys.argv[1], sys.argv[1:])"


def python_arguments(test):
    return ["-u", str(test)] if test.suffix == ".py" else ["-c", EXECUTE, str(test)]


def variables_for(root):
    source = root / launcher.SOURCE.name
    prefixes = ("GTEST_", "LD_LIBRARY_PATH", "QUORATE_GATEWAY_THREADS")
    inherited = {name: value for name, value in os.environ.items() if name.startswith(prefixes)}
    return {
        "PYTHONPATH": f"{source}/jepsen:{source}/tests/integration",
        "QUORATE_DEADLINE": "10s",
        "PYTHONDONTWRITEBYTECODE": "1",
        "TEST_TMPDIR": f"{root}/",
        **inherited,
    }


def simulate(test, arguments, root):
    """Copies the output while the test runs, so that a test that hangs shows its progress. Returns the exit code."""
    source = ROOT if test.is_relative_to(ROOT) else test.parent
    command = [*python_arguments(root / launcher.SOURCE.name / test.relative_to(source)), *arguments]
    with tempfile.TemporaryDirectory(prefix="quorate-virtual-") as out, Path(out, launcher.LOG).open("w+b") as log:

        def copy_output():
            sys.stdout.buffer.write(log.read())
            sys.stdout.flush()

        ended = launcher.run(
            command, NO_STALLS, Path(out), copy_output, source=source, variables=variables_for(root), root=root
        )
    print(f"{ended.seconds:.1f} s of virtual time{'' if root == launcher.INSIDE else ', without namespaces'}")
    return ended.code


def main(test, arguments):
    # Namespaces make the run repeatable, but their file system would hide a checkout in the same place.
    hidden = any(path.resolve().is_relative_to(launcher.INSIDE) for path in (ROOT, BIN))
    with tempfile.TemporaryDirectory(prefix="quorate-") as shared:
        for root in [Path(shared)] if hidden else [launcher.INSIDE, Path(shared)]:
            try:
                sys.exit(simulate(test, arguments, root))
            except HarnessError as error:
                if error.code != UNAVAILABLE:
                    raise
                reason = str(error)
    print(reason)
    print("SKIPPED: virtual time is unavailable, so the test ran on real time", flush=True)
    os.execv(sys.executable, [sys.executable, *python_arguments(test), *arguments])


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), sys.argv[2:])
