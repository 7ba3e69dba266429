"""A suggested command continues exactly, in every installed shell. Otherwise there is no suggestion."""

import os
import re
import shlex
import shutil
import subprocess
import unittest

from cluster import BIN
from support import OK, ClusterTest
from tunnel import Tunnel

SHELLS = [shell.split() for shell in ("sh", "dash", "bash", "busybox sh", "mksh") if shutil.which(shell.split()[0])]
EXPRESSIBLE = [b"plain", b"it's $HOME `x` \\n %s !x *", b"two\nlines\t", b"caf\xe9", bytes(range(1, 256))]
INEXPRESSIBLE = [b"zero\0byte", b"final newline\n"]


class Hints(ClusterTest):
    size = 1

    def load(self, keys, value=b"v"):
        self.quorate("del", "--from", "", "--yes", "--step", 1000)
        lines = b"".join(b"".join(b"\\x%02x" % byte for byte in key) + b"\t" + value + b"\n" for key in keys)
        self.expect(OK, "import", "--format", "lines", "-", stdin=lines)

    def paste(self, shell, command):
        environment = {**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}"}
        return subprocess.run([*shell, "-c", command], env=environment, stdout=subprocess.PIPE, check=True).stdout

    def stopped_delete(self, *bounds):
        """Deletes one key, and returns the message."""
        with open("/dev/full", "wb") as full:
            return self.quorate("del", *bounds, "--return-previous", "--step", 1, stdout=full)[2].decode()

    def broken_scan(self, *words):
        """Returns the output and the message of a scan that loses its connection while its stdout is full."""
        tunnel = Tunnel(self.cluster, 10**9, 0)
        command = [BIN / "quorate", "--endpoints", self.cluster.endpoints(), *tunnel.flags, "scan", "--page=7", *words]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as scan:
            first = scan.stdout.read(1)
            tunnel.close()
            rest, error = scan.communicate(timeout=60)
        self.assertIn(b"the output is incomplete", error)
        return first + rest, error.decode()

    def assert_scan_resumes(self, words, limit=()):
        whole = self.expect(OK, "scan", *words, *limit)
        output, error = self.broken_scan(*words, *limit)
        hint = re.search(r"Use (--.*) to resume", error)[1]
        for shell in SHELLS:
            rest = self.paste(shell, f"quorate --endpoints {self.cluster.endpoints()} scan {shlex.join(words)} {hint}")
            self.assertTrue(output + rest == whole, (shell, hint))

    def test_a_delete_resumes_at_the_next_key(self):
        for shell in SHELLS:
            for key in [*(b"t" + key for key in EXPRESSIBLE), b"-\xff", b"-x"]:
                self.load([b",", key, b"u"])
                hint = re.search(r"run: (.*)", self.stopped_delete("--from", ",", "--to", "u"))[1]
                self.expect(OK, "put", "--", os.fsdecode(key[:-1]), "before the rest")
                self.assertRegex(self.paste(shell, hint), rb"\A[^\n]+\tv\n\Z", (shell, hint))
                self.assertEqual(self.expect(OK, "scan", "--count"), b"2\n", (shell, hint))

    def test_a_delete_suggests_no_inexact_bound(self):
        for keys, prefix in [*(([b"t", b"t" + key], "t") for key in INEXPRESSIBLE), ([b"t\ta", b"t\tb"], "t\t")]:
            self.load(keys)
            self.assertRegex(self.stopped_delete("--prefix", prefix), r"To resume, repeat the command\n")

    def test_a_scan_prints_each_key_once(self):
        for key in EXPRESSIBLE[:1] + EXPRESSIBLE[-1:]:
            self.load([b"k/%04d%s" % (number, key) for number in range(500)], b"v" * 4000)
            self.assert_scan_resumes(["k/"])
        self.assert_scan_resumes(["k/"], limit=["--limit", "450"])
        self.assert_scan_resumes(["k/", "--descending"], limit=["--limit", "450"])

    def test_a_scan_prints_each_group_once(self):
        self.load([b"k/%04d%s/%d" % (number // 2, b"x" * 900, number) for number in range(4000)])
        self.assert_scan_resumes(["k/", "--separator", "/"])
        self.assert_scan_resumes(["k/", "--separator", "/", "--descending"])

    def test_a_scan_suggests_no_inexact_start(self):
        for key in INEXPRESSIBLE:
            self.load([b"k/%04d%s" % (number, key) for number in range(500)], b"v" * 4000)
            output, error = self.broken_scan("k/")
            self.assertNotIn("--from", error)
            self.assertTrue(self.expect(OK, "scan", "k/").startswith(output))

    def test_a_suggested_value_keeps_every_byte(self):
        for shell in SHELLS:
            for value in [*EXPRESSIBLE, b"\n", b"\xff\n\n"]:
                hint = self.quorate("put", "k", os.fsdecode(b"--x" + value))[2].partition(b"before it: ")[2]
                self.paste(shell, hint)
                self.assertEqual(self.expect(OK, "get", "k"), b"--x" + value, (shell, hint))


if __name__ == "__main__":
    unittest.main()
