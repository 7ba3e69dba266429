"""./run cluster, node and stop in checkouts that were renamed, copied or cleaned, and with ports that are taken."""

import contextlib
import fcntl
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import BIN, wait_until
from processes import ROOT
from support import Cluster


def arguments_of(pid):
    """The list is empty if the process has ended."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return Path(f"/proc/{pid}/cmdline").read_text().split("\0")[:-1]
    return []


class Checkout(unittest.TestCase):
    def setUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.checkout = self.home / "my [projects]"
        shutil.copytree(ROOT / "tools/scripts", self.checkout / "tools/scripts")
        shutil.copy(ROOT / "run", self.checkout)
        (self.checkout / "examples").symlink_to(ROOT / "examples")
        (self.checkout / "build/release").mkdir(parents=True)
        (self.checkout / "build/release/bin").symlink_to(BIN)
        self.append_to_script("prepare() { :; }; build() { echo BUILDING; }")

    def append_to_script(self, line):
        with open(self.checkout / "tools/scripts/local_cluster.sh", "a", encoding="utf-8") as script:
            print(line, file=script)

    def command(self, words, status=0, checkout=None, pass_fds=(), **variables):
        checkout = checkout or self.checkout
        done = subprocess.run(
            [checkout / "run", *words.split()],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env={**os.environ, "QUORATE_DEADLINE": "30s", **variables},
            pass_fds=pass_fds,
            text=True,
            timeout=120,
            check=False,
        )
        for file in checkout.glob(".quorate/*.pid"):
            self.addCleanup(self.kill_node, int(file.read_text()))
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def kill_node(self, pid):
        if str(self.home) in " ".join(arguments_of(pid)):
            os.kill(pid, signal.SIGKILL)
            wait_until(lambda: not arguments_of(pid), 30, "the node survives SIGKILL")


class LocalCluster(Checkout):
    def setUp(self):
        super().setUp()
        unstarted = Cluster(3)
        self.addCleanup(unstarted.stop)
        for kind in ("client_port", "peer_port", "http_port"):
            ports = " ".join(str(getattr(node, kind)) for node in unstarted)
            self.append_to_script(f"{kind}() {{ local ports=(0 {ports}); echo ${{ports[$1]}}; }}")

    def start(self):
        self.command("cluster 1")
        return int((self.checkout / ".quorate/node1.pid").read_text())

    def test_a_renamed_checkout_keeps_its_node(self):
        first = self.start()
        self.assertEqual(self.start(), first)
        self.checkout = self.checkout.rename(self.home / "renamed")
        self.assertIn("already running", self.command("node 1 start", 1))
        second = self.start()
        self.assertIn(str(self.checkout / ".quorate/node1"), arguments_of(second))
        self.checkout = self.checkout.rename(self.home / "again")
        self.command("node 1 pause")
        self.command("stop")
        self.assertEqual(arguments_of(first) + arguments_of(second), [])
        self.assertEqual(os.listdir(self.home), ["again"])

    def test_a_cleaned_checkout_stops_its_node(self):
        pid = self.start()
        self.command("node 1 pause")
        shutil.rmtree(self.checkout / ".quorate")
        for words in ("cluster", "node 1 start"):
            self.assertIn("./run stop", self.command(words, 1))
        self.command("stop")
        self.assertEqual(arguments_of(pid), [])

    def test_a_copy_at_the_original_path_leaves_the_node_alone(self):
        pid = self.start()
        self.command("node 1 pause")
        original = self.checkout.rename(self.home / "original")
        shutil.copytree(original, self.checkout, symlinks=True)
        for words in ("node 1 kill", "node 1 replace", "node 1 remove", "node 2 add", "cluster", "stop --wipe"):
            self.assertIn(f"pid {pid} (quorated) in {original}", self.command(words, 1))
        self.assertTrue(arguments_of(pid))
        self.assertFalse((self.checkout / ".quorate").exists())
        self.command("stop", checkout=original)
        self.command("stop --wipe")

    def test_a_node_that_was_started_by_hand_keeps_running_with_its_data(self):
        arguments = [word for word in arguments_of(self.start()) if word != "--bootstrap"]
        self.command("stop")
        node = self.enterContext(
            subprocess.Popen(arguments, cwd=self.checkout, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        )
        self.addCleanup(node.kill)
        self.assertTrue(any(b" serving " in line for line in node.stdout))
        self.assertIn(f"pid {node.pid} ", self.command("stop --wipe", 1))
        self.assertIsNone(node.poll())
        self.assertTrue((self.checkout / ".quorate/node1/IDENTITY").exists())

    def test_a_node_holds_no_lock_or_pipe_of_the_caller(self):
        for words in ("cluster 1", "node 1 start"):
            reader, writer = os.pipe2(os.O_NONBLOCK)
            self.addCleanup(os.close, reader)
            with open(self.home / "lock", "wb") as lock, open(writer, "wb"):
                fcntl.flock(lock, fcntl.LOCK_EX)
                # Bash keeps its own descriptors from 10 on, and its script at 255.
                copies = [fcntl.fcntl(writer, fcntl.F_DUPFD, lowest) for lowest in (10, 255)]
                self.command(words, pass_fds=[lock.fileno(), writer, *copies])
                for copy in copies:
                    os.close(copy)
            self.assertEqual(os.read(reader, 1), b"")
            for path in (self.home / "lock", self.checkout / ".quorate/lock"):
                with open(path, "wb") as lock:
                    fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            self.assertIn("already running", self.command("node 1 start", 1))
            self.command("stop")

    def test_a_reused_pid_is_left_alone(self):
        with subprocess.Popen(["cat"], stdin=subprocess.PIPE, cwd=self.checkout) as other:
            (self.checkout / ".quorate").mkdir()
            (self.checkout / ".quorate/node1.pid").write_text(f"{other.pid}\n")
            self.command("stop")
        self.assertEqual(other.returncode, 0)

    def test_a_plain_cluster_ignores_the_exports_of_a_secure_one(self):
        exports = re.search(r"export .*\n.*", self.command("cluster 1 --secure"))[0]
        environment = subprocess.check_output(["bash", "-ec", exports + "; env"], text=True)
        variables = dict(re.findall(r"(?m)^(QUORATE_TLS_\w+)=(.+)", environment))
        self.assertEqual([Path(file).is_file() for file in variables.values()], [True] * 3)
        self.command("stop --wipe", **variables)
        self.assertIn("unset QUORATE_TLS_AUTHORITY", self.command("cluster 1", **variables))


class Ports(Checkout):
    def free_offset(self):
        """Holding the otherwise unused port 7000 + offset keeps other runs of this test away."""
        for offset in range(400, 2700, 400):  # The harness takes its ports from 10,000 on.
            with contextlib.suppress(OSError), contextlib.ExitStack() as probes:
                for port in (base + offset + node for base in (7000, 7100, 7200, 7300) for node in (1, 2, 3)):
                    probes.enter_context(socket.create_server(("", port)))
                self.enterContext(socket.create_server(("127.0.0.1", 7000 + offset)))
                return offset
        self.fail("no port offset is free")

    def test_a_taken_port_is_named_before_the_build(self):
        offset = self.free_offset()
        for address, port in ("127.0.0.1", 7001), ("0.0.0.0", 7102), ("127.0.0.1", 7203), ("127.0.0.1", 7303):
            with socket.create_server((address, port + offset)):
                output = self.command(f"cluster --etcd --port-offset {offset}", 1)
            self.assertRegex(output, f"port {port + offset}, .* pid {os.getpid()} .*--port-offset")
            self.assertNotIn("BUILDING", output)
            self.assertFalse((self.checkout / ".quorate").exists())

    def test_only_a_listener_that_covers_the_address_counts(self):
        offset = self.free_offset()
        self.enterContext(socket.create_server(("127.0.0.9", 7001 + offset)))
        if socket.has_dualstack_ipv6():
            with socket.create_server(("::", 7101 + offset), family=socket.AF_INET6, dualstack_ipv6=True):
                self.assertNotIn("BUILDING", self.command(f"cluster 1 --port-offset {offset}", 1))
            self.enterContext(socket.create_server(("::", 7101 + offset), family=socket.AF_INET6))
        self.command(f"cluster 1 --port-offset {offset}")
        self.command("stop")

    def test_two_checkouts_remember_their_offsets(self):
        second = shutil.copytree(self.checkout, self.home / "second", symlinks=True)
        offset, other = self.free_offset(), self.free_offset()
        self.command(f"cluster 1 --port-offset={other}", checkout=second)
        output = self.command(f"cluster --etcd --port-offset {offset}")
        for hint in f"--endpoints 127.0.0.1:{7001 + offset},", f":{7201 + offset}/metrics", f":{7303 + offset} put":
            self.assertIn(hint, output)
        self.assertIn("cannot move", self.command("cluster --port-offset 0", 1))
        for words in "node 3 remove", "node 3 add", "stop", "cluster", "stop --wipe":
            self.command(words)
        self.assertIn(f"127.0.0.1:{7001 + offset}", self.command("cluster 1"))
        with socket.create_server(("127.0.0.1", 7290 + offset)):
            self.assertIn(f"port {7290 + offset} is in use", self.command("observe", 1))
        self.assertIn("already running", self.command("cluster", checkout=second))

    def test_an_invalid_offset_is_rejected(self):
        for value in "", "-1", "x", "25001", "--etcd", "18446744073709551616":
            self.assertIn("--port-offset takes a number", self.command(f"cluster --port-offset {value}", 1))


if __name__ == "__main__":
    unittest.main()
