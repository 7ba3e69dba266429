"""A node runs, but a part of it does not work: a file, its log output, its descriptors or its data directory."""

import contextlib
import fcntl
import json
import os
import random
import resource
import shutil
import signal
import socket
import subprocess
import time
import unittest

import wire
from cluster import BIN, wait_until
from metrics_support import total
from nemesis import hangs
from support import OK, Cluster

PATIENCE = 40  # seconds
VALUE = random.Random(1).randbytes(200_000)


def doctor(cluster):
    return " ".join(cluster.quorate("doctor")[1].decode().split())


class Hangs(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3, flags=["--memtable-bytes", "256KiB", "--election-timeout", "1s"])
        hangs.prepare(self.cluster)
        self.enterContext(self.cluster).wait_ready()
        self.leader = self.cluster.leader()

    def put(self):
        return self.cluster.quorate("--deadline", "1s", "put", f"key{random.random()}", "--stdin", stdin=VALUE)[0] == OK

    def write_until(self, condition):
        wait_until(lambda: [self.put(), condition()][1], PATIENCE, self.cluster.logs)

    def test_a_leader_whose_flush_hangs_is_replaced_and_named(self):
        self.leader.hangs.begin("sync", "tables")
        self.write_until(lambda: self.cluster.leader_id() not in (None, self.leader.id))
        wait_until(self.put, PATIENCE, self.cluster.logs)
        self.assertEqual(self.leader.http("/readyz")[0], 503)
        self.assertIn("flush thread", self.leader.http("/readyz")[1])
        self.assertGreater(total(self.leader, "quorate_thread_stalled_seconds", thread="flush"), 0)
        finding = f"THREAD STALLED node {self.leader.id}"
        wait_until(lambda: finding in doctor(self.cluster), PATIENCE, lambda: doctor(self.cluster))

        backup = json.loads(
            self.cluster.quorate("--json", "--deadline", "20s", "backup", self.cluster.directory / "backup")[1]
        )
        self.assertNotEqual(backup["node"], self.leader.id)
        self.leader.hangs.end()
        self.cluster.wait_ready()

    def test_a_disk_that_all_members_share_causes_no_chain_of_elections(self):
        term = self.leader.says("term")
        for node in self.cluster:
            node.hangs.begin("sync", "tables")
        self.write_until(lambda: not any(node.ready() for node in self.cluster))
        time.sleep(5)
        self.assertLessEqual(max(node.says("term") for node in self.cluster), term + 1)
        for node in self.cluster:
            node.hangs.end()
        self.cluster.wait_ready()

    def test_a_backup_leaves_a_member_that_stops_making_progress(self):
        self.assertTrue(self.put())
        for node in self.cluster:
            if node is not self.leader:  # which a backup avoids
                node.hangs.begin("open", "snapshots")
        code, out, error = self.cluster.quorate(
            "--json", "backup", self.cluster.directory / "backup", timeout=2 * PATIENCE
        )
        self.assertEqual(code, OK, error)
        self.assertEqual(json.loads(out)["node"], self.leader.id)


class OneNode(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(1, flags=["--memtable-bytes", "256KiB"])
        self.addCleanup(self.cluster.stop)
        self.node = self.cluster[1]

    def put(self):
        return self.cluster.quorate("--deadline", "10s", "put", f"key{random.random()}", "--stdin", stdin=VALUE)

    def start(self, **options):
        self.node.process = subprocess.Popen(self.node.command("--bootstrap"), **options)
        self.cluster.wait_ready()

    def test_blocked_log_output_stops_neither_service_nor_reload_nor_shutdown(self):
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        self.addCleanup(os.close, writer)
        os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ)))
        self.start(stdout=subprocess.DEVNULL, stderr=writer)
        self.node.signal(signal.SIGHUP)
        self.cluster.quorate("doctor", "--bundle", self.cluster.directory / "bundle")
        self.assertEqual(self.put()[0], OK)
        self.assertEqual(self.node.terminate(PATIENCE), 0)

    def test_leaked_connections_leave_descriptors_for_files(self):
        with open(self.node.log_path, "wb") as log:
            self.start(
                stdout=log, stderr=log, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256))
            )
        with contextlib.ExitStack() as leaked:
            for _ in range(300):
                with contextlib.suppress(OSError):
                    connection = leaked.enter_context(
                        socket.create_connection((self.node.host, self.node.http_port), 5)
                    )
                    connection.sendall(b"GET /healthz HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
                    connection.recv(4096)
            for _ in range(10):
                self.assertEqual(self.put()[0], OK, self.cluster.logs())
            self.assertTrue(self.node.ready())

    def test_an_event_with_an_uncached_previous_value_does_not_wait_for_scans(self):
        """The thread of the scans also reloads the configuration, so a pipe in place of that file keeps it busy."""
        config = self.cluster.directory / "quorated.conf"
        config.touch()
        self.node.flags = [*self.node.flags, "--config", str(config)]
        self.cluster.__enter__().wait_ready()
        previous = b"v" * 10_000
        self.assertEqual(self.cluster.quorate("--deadline", "10s", "history", "on")[0], OK)
        written = json.loads(
            self.cluster.quorate("--json", "--deadline", "10s", "put", "key", "--stdin", stdin=previous)[1]
        )
        self.node.terminate(PATIENCE)
        self.node.start()
        self.cluster.wait_ready()
        self.assertEqual(self.cluster.quorate("--deadline", "10s", "put", "key", "new")[0], OK)
        config.unlink()
        os.mkfifo(config)
        self.node.signal(signal.SIGHUP)
        with open(config, "wb"):
            config.unlink()
            code, event, _ = self.cluster.quorate(
                "watch", "key", "--from", written["token"], "--previous", "--limit", "1"
            )
        self.assertEqual((code, event.split()[1:]), (OK, [b"put", b"key", b"new", previous]))

    def open_tables(self):
        descriptors = f"/proc/{self.node.process.pid}/fd"
        return sum(os.path.realpath(f"{descriptors}/{name}").endswith(".sst") for name in os.listdir(descriptors))

    def test_tables_borrow_descriptors_until_connections_need_them(self):
        """A limit of 256 guarantees 48 descriptors to tables, and each value here fills a table that is too large to merge."""
        self.node.flags = [*self.node.flags, "--cache-bytes", "1MiB"]  # A read of a cached block opens no table.
        with open(self.node.log_path, "wb") as log:
            self.start(
                stdout=log, stderr=log, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256))
            )
        for key in range(64):
            self.assertEqual(
                self.cluster.quorate("--deadline", "30s", "put", f"key{key}", "--stdin", stdin=bytes(1 << 20))[0], OK
            )

        def open_after_reads():
            self.assertEqual(self.cluster.quorate("--deadline", "30s", "verify")[0], OK, self.cluster.logs())
            return self.open_tables()

        self.assertGreater(open_after_reads(), 55)
        with contextlib.ExitStack() as connections:
            # The client port admits descriptors below 136. These 50 connections fit beside 48 tables, but not beside 64.
            for _ in range(15):
                connections.enter_context(socket.create_connection((self.node.host, self.node.http_port), 5))
            for _ in range(35):
                connections.enter_context(wire.Connection(self.node.address, PATIENCE))
            wait_until(lambda: open_after_reads() <= 48, PATIENCE, self.cluster.logs)
            wait_until(lambda: b"can stay open" in self.node.log_path.read_bytes(), PATIENCE, self.cluster.logs)
        wait_until(lambda: open_after_reads() > 55, PATIENCE, self.cluster.logs)

    def test_a_removed_directory_is_not_called_a_full_disk(self):
        self.cluster.__enter__().wait_ready()
        shutil.rmtree(self.node.data_dir)
        wait_until(lambda: "DIRECTORY LOST" in doctor(self.cluster), PATIENCE, lambda: doctor(self.cluster))
        code, _, error = self.put()
        self.assertNotEqual(code, OK)
        self.assertIn(b"data directory is missing", error)
        self.assertFalse(self.node.says("disk_full"))
        self.assertFalse(self.node.ready())

    def test_a_backup_waits_for_a_node_that_is_starting(self):
        command = [
            BIN / "quorate",
            "--endpoints",
            self.cluster.endpoints(),
            "--deadline",
            "1m",
            "backup",
            self.cluster.directory / "file",
        ]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as backup:
            time.sleep(2)
            self.cluster.__enter__()
            output = backup.communicate(timeout=2 * PATIENCE)[0]
        self.assertEqual(backup.returncode, OK, output)


if __name__ == "__main__":
    unittest.main()
