"""virtual_time.py SCRIPT [ARGUMENTS...] runs a Python test in the whole-system simulation, where machine load cannot affect it.

If this machine cannot run a simulation, the test runs on real time.
"""

import os
import sys
import tempfile
from pathlib import Path

from harness import HarnessError, UNAVAILABLE
from harness.simulation import launcher
from harness.simulation.conditions import Conditions
from processes import ROOT

NO_STALLS = Conditions(seed=1, preempt_one_in=128, stall_one_in=1 << 30, slow_thread="", slow_one_in=0, latency_us=100,
                       sync_us=400, window=1 << 20)
VARIABLES = {"PYTHONPATH": f"{launcher.SOURCE}/jepsen:{launcher.SOURCE}/tests/integration", "QUORATE_DEADLINE": "10s",
             "PYTHONDONTWRITEBYTECODE": "1"}


def simulate(script, *arguments):
    """Copies the output while the test runs, so that a test that hangs shows its progress. Returns the exit code."""
    inside = launcher.SOURCE / Path(script).resolve().relative_to(ROOT)
    with tempfile.TemporaryDirectory(prefix="quorate-virtual-") as out, Path(out, launcher.LOG).open("w+b") as log:
        def copy_output():
            sys.stdout.buffer.write(log.read())
            sys.stdout.flush()

        ended = launcher.run(["-u", str(inside), *arguments], NO_STALLS, Path(out), copy_output, source=ROOT, variables=VARIABLES)
    print(f"{ended.seconds:.1f} s of virtual time")
    return ended.code


if __name__ == "__main__":
    try:
        sys.exit(simulate(*sys.argv[1:]))
    except HarnessError as error:
        if error.code != UNAVAILABLE:
            raise
        print(f"running on real time, because {error}", flush=True)
    os.execv(sys.executable, [sys.executable, "-u", *sys.argv[1:]])
