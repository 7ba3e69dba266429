"""`quorate logs` merges the logs of real nodes whose clocks change, and needs little memory."""

import re
import signal
import subprocess
import tempfile
import time
import unittest

from cluster import BIN, wait_until
from nemesis import clocks
from security_support import needs_faketime
from support import Cluster

MAX_MEMORY_KIB = 16 << 10


def merge(*files):
    done = subprocess.run([BIN / "quorate", "logs", *files], capture_output=True, text=True, timeout=60, check=True)
    return done.stdout, done.stderr


@needs_faketime
class ChangingClocks(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3)
        self.cluster.secure()  # for the changes of roles
        clocks.ClockJump.prepare(self.cluster)
        self.files = {node.id: self.cluster.directory / f"own{node.id}.log" for node in self.cluster}
        for node in self.cluster:
            node.flags += ["--log-file", str(self.files[node.id]), "--log-format", "json" if node.id == 2 else "text"]
        self.enterContext(self.cluster).wait_ready()
        self.names = []

    def wait_logged(self, node, pattern, after=0):
        file = self.files[node.id]
        wait_until(lambda: file.exists() and re.search(pattern, file.read_text()[after:]), 30, f"{file}: {pattern}")

    def wait_measured(self, nodes, after=0):
        for node in nodes:
            for peer in self.cluster:
                if peer is not node:
                    self.wait_logged(node, rf"peer clock\W+peer\W+{peer.id}\b", after)

    def set_clock(self, node, seconds):
        with open(clocks.offset(node), "r+b") as file:
            file.write(b"%+08d\n" % seconds)

    def change_role(self):
        """Every node logs the change. The next one follows later than any measurement can be wrong by."""
        self.names.append(f"r{len(self.names)}")
        self.cluster.administer("role", "set", self.names[-1], "--grant", "read:x/")
        for node in self.cluster:
            self.wait_logged(node, rf"sets role {self.names[-1]}\b")
        errors = re.findall(r"within_ms\W+(\d+)", "".join(file.read_text() for file in self.files.values()))
        time.sleep(0.1 + 4 * max(map(int, errors), default=0) / 1000)

    def expect_order(self, names, *files):
        text, notes = merge(*files)
        self.assertEqual(re.findall(r"sets role (r\d+)", text), [name for name in names for _ in range(3)], text)
        return notes

    def test_steps_restarts_and_rotation(self):
        leader = self.cluster.leader()
        first, second = (node for node in self.cluster if node is not leader)
        self.wait_measured(self.cluster)
        self.change_role()
        for node, seconds in ((first, 90), (second, -600), (leader, -30), (first, -5), (leader, 0)):
            self.set_clock(node, seconds)
            self.change_role()
        second.kill()
        self.set_clock(second, 3600)
        logged = len(self.files[second.id].read_text())
        second.start()
        self.change_role()
        self.wait_measured([second], logged)

        rotated = [file.rename(f"{file}.1") for file in self.files.values()]
        for node in self.cluster:
            node.signal(signal.SIGHUP)
        self.wait_measured(self.cluster)
        self.change_role()
        self.change_role()
        notes = self.expect_order(self.names, *self.files.values(), *rotated)
        self.assertRegex(notes, rf"the clock of node {first.id} was (89|90)\d\d\d ms ahead")
        self.assertRegex(notes, rf"the clock of node {second.id} was (599|600)\d\d\d ms behind")
        self.expect_order(self.names[-2:], *self.files.values())


class Memory(unittest.TestCase):
    def peak_kib(self, text, piped):
        """The last line is longer than a pipe, so the program is still running when the lines before it have been read."""
        with tempfile.NamedTemporaryFile() as file:
            last = b"z" * (1 << 20) + b"\n"
            file.write(text + last)
            file.flush()
            script = 'exec "$0" logs ' + ('<(cat "$1")' if piped else '"$1"')
            with subprocess.Popen(
                ["bash", "-c", script, BIN / "quorate", file.name], stdout=subprocess.PIPE
            ) as program:
                self.assertTrue(program.stdout.read(len(text)) == text)
                with open(f"/proc/{program.pid}/status", encoding="ascii") as status:
                    peak = int(re.search(r"VmHWM:\s*(\d+)", status.read())[1])
                self.assertTrue(program.stdout.read() == last)
            self.assertEqual(program.returncode, 0)
            return peak

    def test_it_does_not_grow_with_the_file(self):
        least = self.peak_kib(b"first\n", piped=False)
        for line in (b"\n", b"a short\n", b"2026-12-20T08:00:00.000Z info node=1 term=1 ready\n", b"x"):
            for piped in (False, True):
                with self.subTest(line=line, piped=piped):
                    self.assertLess(self.peak_kib(line * ((24 << 20) // len(line)), piped) - least, MAX_MEMORY_KIB)


if __name__ == "__main__":
    unittest.main()
