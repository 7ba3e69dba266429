#!/usr/bin/env python3
"""The lab under many times its own load, with its page open: what its memory, its page and its judge make of that.

    PYTHONPATH=jepsen:tests/integration python3 tests/integration/harness/lab_soak.py [SECONDS] [OPERATIONS A SECOND]

It prints one line a minute. The defaults are 3600 s and 2000 operations a second."""

import json
import os
import signal
import sys
import threading
import time

import browser
from lab import main, session
from lab.clock import Clock
from lab.reader import Reader, StatusReader

EVERY = 60  # seconds
STATUS = 0.1  # seconds: a node is asked what it is no more often than in the lab without load
FRAMES = """new Promise((done) => {
  let drawn = 0; const begun = performance.now();
  const next = () => (++drawn, performance.now() - begun < 2000 ? requestAnimationFrame(next) : done(drawn / 2));
  requestAnimationFrame(next);
})"""


class Hurried(Clock):
    """Another beat on the same clock."""

    def __init__(self, clock, period):
        self._origin, self._stopped, self.period = clock._origin, clock._stopped, period

    def ticks(self, after, every=1):
        due = time.monotonic()
        while not self._stopped.wait(max(0, due - time.monotonic())):
            yield
            due = max(due + self.period, time.monotonic() - 1)


class Asker(StatusReader):
    asked = 0

    def _poll(self):
        if time.monotonic() - self.asked < STATUS:
            Reader._poll(self)
            return
        self.asked = time.monotonic()
        super()._poll()


def loaded(rate, sessions):
    """In place of the lab's session: the same, whose readers make up that rate."""

    def begin(*arguments):
        made = session.Session(*arguments)
        readers = [*made._strong.values(), *made._quick.values()]
        for reader in readers:
            reader.clock = Hurried(made.clock, 4 * len(made.cluster.nodes) / rate)
        sessions.append(made)
        return made

    session.StatusReader = Asker
    return begin


def memory(pid):
    """Resident, in MiB."""
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmRSS")) // 1024


def watch(sessions, port, seconds):
    while not sessions:
        time.sleep(0.1)
    lab = sessions[0]
    with browser.Browser() as page:
        page.open(f"http://127.0.0.1:{port}/")
        begun, before = time.monotonic(), lab.history._last
        while time.monotonic() - begun < seconds:
            since = time.monotonic()
            time.sleep(min(EVERY, seconds))
            done = lab.history._last
            judge = lab.checker
            heap = page.call("Runtime.getHeapUsage")["usedSize"] >> 20
            drawn = page.call("Runtime.evaluate", expression=FRAMES, awaitPromise=True, returnByValue=True)["result"][
                "value"
            ]
            print(
                json.dumps(
                    {
                        "s": round(time.monotonic() - begun),
                        "ops_per_s": round((done - before) / (time.monotonic() - since)),
                        "judged": judge._checked,
                        "false": judge._violations.counts.total(),
                        "lab_mib": memory(os.getpid()),
                        "nodes_mib": [memory(node.process.pid) for node in lab.cluster],
                        "page_heap_mib": heap,
                        "page_frames_per_s": drawn,
                        "complaints": page.complaints,
                    }
                ),
                flush=True,
            )
            before = done
    os.kill(os.getpid(), signal.SIGTERM)


if __name__ == "__main__":
    length, speed = (float(word) for word in (sys.argv[1:] + ["3600", "2000"][len(sys.argv) - 1 :]))
    started, free = [], 18090
    main.Session = loaded(speed, started)
    threading.Thread(target=watch, args=(started, free, length), daemon=True).start()
    sys.exit(main.run(3, free, browser=False))
