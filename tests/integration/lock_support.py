"""Background `quorate` processes that hold a lock or wait for it."""

import subprocess
import tempfile

from cluster import BIN, wait_until

HOLD = ("--", "sh", "-c", "echo held; cat")


class Process:
    """A background `quorate` whose output can be read while it runs."""

    def __init__(self, test, *arguments, env=None):
        self.files = [test.enterContext(tempfile.NamedTemporaryFile()) for _ in range(2)]
        self.process = subprocess.Popen(
            [BIN / "quorate", "--endpoints", test.cluster.endpoints(), *arguments],
            env=env,
            stdin=subprocess.PIPE,
            stdout=self.files[0],
            stderr=self.files[1],
        )
        test.addCleanup(self.process.wait)
        test.addCleanup(self.process.stdin.close)
        test.addCleanup(self.process.kill)

    def text(self, stream):
        with open(self.files[stream].name, encoding="utf-8") as file:
            return file.read()

    def prints(self, text, stream=0):
        wait_until(lambda: text in self.text(stream), 30, f"{self.process.args} did not print {text!r}")
        return self

    def waits(self):
        """Returns when the process has its place in the queue."""
        return self.prints("is held by", stream=1)

    def end(self, number=None):
        """Sends a signal, or else lets the command end. Returns the exit code."""
        if number:
            self.process.send_signal(number)
        else:
            self.process.stdin.close()
        return self.process.wait(30)
