"""How a node starts, refuses to start, stops and comes back."""

import os
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile
import time
import unittest

from cluster import BIN, free_ports, wait_until
from support import OK, Cluster, ClusterTest
from wire import Connection

FAILED, USAGE, TRY_AGAIN = 1, 2, 75


def run(command, timeout=20):
    """A node that must refuse to start: (exit code, output)."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=timeout, check=False,
                          stdin=subprocess.DEVNULL)
    return done.returncode, done.stdout.decode()


class Refusals(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3)
        self.addCleanup(self.cluster.stop)
        self.node = self.cluster[1]

    def refuses(self, code, pattern, command):
        got, output = run(command)
        self.assertEqual(got, code, output)
        self.assertRegex(output, pattern)

    def test_an_empty_directory_needs_bootstrap(self):
        self.refuses(FAILED, "--bootstrap", self.node.command())

    def test_a_read_only_directory_names_the_systemd_setting(self):
        with tempfile.TemporaryDirectory() as directory:
            read_only = ["unshare", "--map-root-user", "--mount", "sh", "-c", 'mount -t tmpfs -o ro none "$0" && exec "$@"',
                         directory]
            if run([*read_only, "true"])[0] != 0:
                self.skipTest("SKIPPED: this user cannot create a mount namespace")
            for data in (directory, f"{directory}/new"):
                self.node.data_dir = pathlib.Path(data)
                self.refuses(FAILED, "Read-only file system.*ReadWritePaths=.*deployment.md",
                             [*read_only, *self.node.command("--bootstrap")])

    def test_a_node_is_open_to_others_only_on_purpose(self):
        everywhere = ["--peer-addr", f"0.0.0.0:{self.node.peer_port}"]
        self.node.flags = everywhere
        self.refuses(FAILED, "quorate certs create.*--insecure", self.node.command("--bootstrap"))
        self.node.flags = [*everywhere, "--insecure"]
        self.node.start(bootstrap=True)
        wait_until(self.node.status, 10, self.node.log_tail)
        self.node.kill()
        self.node.flags = everywhere
        self.refuses(FAILED, "`insecure = true`", self.node.command())
        self.node.flags = [*everywhere, "--insecure"]
        self.node.start()
        self.assertTrue(wait_until(self.node.status, 10, self.node.log_tail)["open_to_all"])
        wait_until(lambda: "can read and write all keys" in self.node.log_text(), 10, self.node.log_tail)

    def test_the_directory_of_another_node(self):
        self.node.start(bootstrap=True)
        wait_until(self.node.status, 10, "node 1 did not start")
        self.node.kill()
        other = self.cluster[2]
        other.data_dir = self.node.data_dir
        self.refuses(FAILED, "(?i)node 1", other.command())

    def test_another_cluster_name_is_said_and_changes_nothing(self):
        """Names and addresses change; which cluster it is of, the directory knows."""
        self.node.start(bootstrap=True)
        wait_until(self.node.status, 10, "node 1 did not start")
        self.node.kill()
        self.node.flags = [*self.node.flags, "--cluster-name", "another"]
        self.node.start()
        wait_until(self.node.status, 10, "node 1 did not start again")
        self.node.wait_logged("--cluster-name differs from the value at bootstrap")

    def test_a_directory_that_a_running_node_uses(self):
        self.node.start(bootstrap=True)
        wait_until(self.node.status, 10, "node 1 did not start")
        command, ports = self.node.command(), free_ports(3)
        for old, new in zip((self.node.client_port, self.node.peer_port, self.node.http_port), ports):
            command = [argument.replace(f":{old}", f":{new}") if "=" not in argument else argument for argument in command]
        self.refuses(TRY_AGAIN, "(?i)lock|use", [*command, "--peer-addr", f"127.0.0.1:{ports[1]}"])

    def test_a_port_in_use(self):
        for port in (self.node.client_port, self.node.peer_port, self.node.http_port):
            with self.subTest(port=port), socket.socket() as taken:
                taken.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                taken.bind(("127.0.0.1", port))
                taken.listen()
                bootstrap = [] if self.node.data_dir.exists() else ["--bootstrap"]
                self.refuses(TRY_AGAIN, str(port), self.node.command(*bootstrap))

    def test_a_file_in_place_of_the_directory(self):
        self.node.data_dir.write_text("not a directory", encoding="ascii")
        self.refuses(FAILED, "(?i)not a directory", self.node.command("--bootstrap"))

    def test_a_node_that_restarts_itself_keeps_its_name(self):
        """It executes /proc/self/exe, from which the kernel takes the name "exe"."""
        link = self.cluster.directory / "exe"
        link.symlink_to(self.node.binary)
        self.node.process = subprocess.Popen(self.node.command("--bootstrap"), executable=link, stderr=subprocess.DEVNULL)
        wait_until(self.node.status, 10, "node 1 did not start")
        name = pathlib.Path(f"/proc/{self.node.process.pid}/comm").read_text(encoding="ascii")
        self.assertEqual(name, "quorated\n")

    def test_bad_flags(self):
        good = self.node.command("--bootstrap")
        self.refuses(USAGE, "--frobnicate", [*good, "--frobnicate"])
        self.refuses(USAGE, "(?i)cluster", [argument.replace("1=", "x=") for argument in good])
        self.refuses(USAGE, "(?i)id", [argument if argument != "1" else "7" for argument in good])
        for route, message in (("9=127.0.0.1:1", "9 is not another member"), ("1=127.0.0.1:1", "1 is not another member"),
                               ("2=nowhere", "--peer-route.*the port is missing"), ("2:3", "--peer-route.*ID=HOST:PORT")):
            self.refuses(USAGE, message, [*good, "--peer-route", route])
        self.refuses(USAGE, "(?i)required|--id", [str(BIN / "quorated")])

    def test_bad_config_file(self):
        with tempfile.NamedTemporaryFile("w", suffix=".toml") as config:
            config.write("no-such-option = 3\n")
            config.flush()
            self.refuses(USAGE, "no-such-option", self.node.command("--bootstrap", "--config", config.name))
        self.refuses(USAGE, "/nonexistent", self.node.command("--bootstrap", "--config", "/nonexistent"))

    def test_a_damaged_log_is_quarantined(self):
        for node in self.cluster:
            node.start(bootstrap=True)
        self.cluster.wait_ready()
        leader = self.cluster.leader()
        with Connection(leader.address) as connection:
            for n in range(200):
                reply = connection.put(b"key%d" % n, b"v" * 100)
                self.assertTrue(reply.ok)
                if n in (100, 199):  # Damage counts as a torn write unless a record follows its fsync.
                    index = reply.certificate.applied_index
                    wait_until(lambda: (self.node.says("durable_index") or 0) >= index, 30, self.cluster.logs)
        self.assertEqual(self.node.terminate(), 0)
        segment = sorted((self.node.data_dir / "log").iterdir())[0]
        data = bytearray(segment.read_bytes())
        at = data.find(b"key100")
        self.assertGreater(at, 0, f"no entry in {segment}")
        data[at] ^= 1
        segment.write_bytes(data)
        self.refuses(FAILED, r"(?i)corrupt|damage|quarantine", self.node.command())


    def test_a_long_restore_answers_probes(self):
        backup = self.cluster.directory / "backup"
        os.mkfifo(backup)  # whoever reads it waits for somebody who writes
        self.node.flags = ["--restore", str(backup)]
        self.node.start(bootstrap=True)
        wait_until(lambda: self.node.http("/healthz")[0] == 200, 10, "a supervisor would take it for dead")
        wait_until(lambda: "restoring" in self.node.http("/readyz")[1], 10, "not ready must say why")
        self.assertEqual(self.node.http("/readyz")[0], 503)
        self.assertIsNone(self.node.status(), "nothing is known yet")


class Restarts(ClusterTest):
    def test_sigterm_is_clean_and_restart_replays(self):
        lines = "".join(f"restart/{n}\tvalue {n}\n" for n in range(500)).encode()
        self.expect(OK, "import", "--format", "lines", "-", stdin=lines)
        began = time.monotonic()
        for node in self.cluster:
            self.assertEqual(node.terminate(), 0, node.log_tail())
        self.assertLess(time.monotonic() - began, 30)
        for node in self.cluster:
            node.start()
        self.cluster.wait_ready()
        for node in self.cluster:
            count = self.expect(OK, "--node", node.id, "scan", "restart/", "--count")
            self.assertEqual(int(re.search(rb"\d+", count)[0]), 500)
        self.assertEqual(self.expect(OK, "get", "restart/499").rstrip(b"\n"), b"value 499")

    def test_bootstrap_leaves_a_directory_with_data_alone(self):
        self.expect(OK, "put", "before", "restart")
        node = self.cluster[1]
        identity = (node.data_dir / "IDENTITY").read_bytes()
        self.assertEqual(node.terminate(), 0)
        node.start(bootstrap=True)
        self.cluster.wait_ready()
        self.assertEqual((node.data_dir / "IDENTITY").read_bytes(), identity)
        self.assertEqual(self.expect(OK, "--node", 1, "get", "before").rstrip(b"\n"), b"restart")


class Wiped(ClusterTest):
    def test_a_wiped_node_under_its_old_id_has_no_vote(self):
        """With one node down and one wiped, what is left is one voter of three: it must not lead."""
        self.expect(OK, "put", "kept", "safe")
        wiped, down, left = (self.cluster[1], self.cluster[2], self.cluster[3])
        wiped.kill()
        down.kill()
        shutil.rmtree(wiped.data_dir)
        self.assertRegex(run(wiped.command())[1], "--bootstrap")
        wiped.start(bootstrap=True)
        until = time.monotonic() + 6
        while time.monotonic() < until:
            for node in (wiped, left):
                state = node.status() if node.running else None
                self.assertFalse(state and state["role"] == "leader" and state["commit"] > 0 and self.took_a_write(node),
                                 f"node {node.id} leads with the vote of a wiped node")
            time.sleep(0.1)
        down.start()
        wait_until(lambda: self.quorate("get", "kept")[1].rstrip(b"\n") == b"safe", 20,
                   lambda: f"the two true members did not recover: {self.quorate('get', 'kept')}\n{self.cluster.logs()}")

    def took_a_write(self, node):
        # Not to the key that is checked in the end: an old leader may take this into its log and commit it much later.
        with Connection(node.address) as connection:
            return connection.put(b"probe", b"committed by a wrong quorum", deadline_ms=500).ok


if __name__ == "__main__":
    unittest.main(verbosity=2)
