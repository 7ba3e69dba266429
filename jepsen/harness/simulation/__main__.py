"""The first process of a simulation. Its arguments are those of `jepsen/run test`."""

import errno
import json
import os
import sys
from pathlib import Path
from typing import Any

from harness import HarnessError, Setting, command_line, fault_list, test
from harness.simulation import launcher, run

OUT = Path.cwd() / launcher.OUT.name


def record() -> dict[str, Any]:
    try:
        plan, named = command_line.test_plan(command_line.parse(sys.argv[1:]))
        rows, notes = test.record(plan, OUT, named, test.say)
    except HarnessError as error:
        return {"error": str(error), "code": error.code}
    return {
        "rows": rows,
        "notes": notes,
        "settings": [note for note in notes if isinstance(note, Setting)],
        "faults": fault_list.show(test.schedule(plan)),
    }


try:
    (OUT / run.FINDINGS).write_text(json.dumps(record()), encoding="utf-8")
except OSError as error:
    if error.errno != errno.ENOSPC:
        raise
    os._exit(errno.ENOSPC)  # No file can report this.
os._exit(0)  # Nothing in a simulation needs cleaning up.
