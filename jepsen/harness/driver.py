"""The clients: quorate-workload, a process that ends with this one."""

import json
import os
import signal
import subprocess
import threading

import quantity
from harness import HarnessError
from processes import BIN, DIE_WITH_PARENT, spawn

PATIENCE = 60  # seconds, for what should take moments


class Driver:
    """`tell(dict)` gets its reports, from a thread of its own. The clients take the address maps in `regions` in turn."""

    def __init__(self, plan, endpoints, history, origin_us, header, tell=lambda report: None, environment=None, regions=(), options=()):
        pinned = 0 if plan.spares or plan.endpoints else plan.nodes  # nodes may be replaced, or have other IDs
        command = [BIN / "quorate-workload", "--workload", plan.workload, "--endpoints", endpoints, "--nodes", pinned,
                   "--read", plan.read, "--time", quantity.show(plan.seconds), "--rate", plan.rate, "--clients", plan.clients,
                   "--timeout", quantity.show(plan.timeout), "--seed", plan.seed, "--history", history, "--origin-us", origin_us,
                   "--header", json.dumps(header), *options, *(["--control", plan.control] if plan.client_control else []),
                   *(["--value-bytes", plan.shape.value_bytes] if plan.shape.value_bytes else []),
                   *(word for routes in regions for word in ("--region", routes))]
        self.process = spawn([*DIE_WITH_PARENT, *map(str, command)], stdin=subprocess.DEVNULL,
                             stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env={**os.environ, **(environment or {})})
        self.tell, self.said = tell, []
        self.ready, self.over = threading.Event(), threading.Event()
        self._errors = threading.Thread(target=self._complaints, name="driver-errors", daemon=True)
        self._errors.start()
        threading.Thread(target=self._listen, name="driver", daemon=True).start()

    def _listen(self):
        try:
            with self.process.stdout as lines:
                for line in lines:
                    report = json.loads(line)
                    if "ready" in report:
                        self.ready.set()
                    else:
                        self.tell(report)
            self.process.wait()
            self._errors.join()
        finally:  # whoever waits must not wait for ever
            self.over.set()
            self.ready.set()

    def _complaints(self):
        with self.process.stderr as lines:
            self.said += list(lines)

    def wait_ready(self):
        self.ready.wait(PATIENCE)
        if self.over.is_set() or not self.ready.is_set():
            self.kill()
            raise HarnessError(f"the clients did not start: {self.complaint() or f'no activity for {PATIENCE} s'}")

    def complaint(self):
        return "".join(self.said).strip()

    def wait(self, seconds):
        """Until it has ended; False: not in that time."""
        return self.over.wait(seconds)

    def finish(self, timeout):
        """Asks it to end, and waits: operations under way are awaited and written. Returns its exit code, None if it had to be
        killed."""
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
        if not self.over.wait(timeout + PATIENCE):
            self.kill()
            return None
        return self.process.returncode

    def kill(self):
        self.process.kill()
        self.process.wait()
