"""The client library and the bulk commands on slow and dead connections. The tests count bytes, writes and connections."""

import itertools
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
import unittest

import net
import wire
from cluster import BIN, free_ports, wait_until
from support import DEADLINE, INTERRUPTED, OK, Cluster
from tunnel import Tunnel

MEGABIT = 125_000
LARGE = 1_000_000
LOCK_TTL = 10
PING, FLAG_RECEIPTS = 14, 2


def records(*sizes):
    return b"".join(b"k/%05d\t%s\n" % (number, b"v" * size) for number, size in enumerate(sizes))


def receive_frame(client):
    """Returns the fields of the frame's header. A frame may arrive in parts."""
    data = b""
    while len(data) < 4 or len(data) < 4 + int.from_bytes(data[:4], "little"):
        byte = client.recv(1)
        assert byte, "the node closed the connection"
        data += byte
    return wire.FRAME.unpack_from(data)


class LinkTest(unittest.TestCase):
    def start(self, size=3, secure=False, network=None):
        self.cluster = Cluster(size, network=network)
        self.addCleanup(self.cluster.stop)
        if secure:
            self.cluster.secure("--clients", "client")
        self.cluster.__enter__().wait_ready()
        self.cluster.administer("put", "ready", "1", "--idempotency-key", "ready")
        self.environment = {**os.environ, **self.cluster.environment}
        self.environment.pop("QUORATE_DEADLINE", None)

    def tunnel(self, megabits=1, delay=0):
        tunnel = Tunnel(self.cluster, megabits * MEGABIT, delay)
        self.addCleanup(tunnel.close)
        return tunnel

    def command(self, *arguments, ids=()):
        return [BIN / "quorate", "--endpoints", self.cluster.endpoints(*ids), *arguments]

    def expect(self, code, *arguments, stdin=b"", ids=()):
        """Returns the output, or the errors of a failure. It uses files, because waiting for a pipe stops a simulation."""
        source, path = self.cluster.directory / "stdin", self.cluster.directory / "stdout"
        source.write_bytes(stdin)
        with source.open("rb") as given, path.open("wb") as output:
            done = subprocess.run(
                self.command(*arguments, ids=ids),
                stdin=given,
                stdout=output,
                stderr=subprocess.PIPE,
                env=self.environment,
                timeout=120,
                check=False,
            )
        self.assertEqual(done.returncode, code, done.stderr.decode())
        return path.read_bytes() if code == OK else done.stderr

    def load(self, data, *flags):
        report = json.loads(self.expect(OK, *flags, "--json", "import", "--format", "lines", "-", stdin=data))
        self.assertEqual(report["written"], data.count(b"\n"))
        return report

    def spawn(self, *arguments):
        """Returns the process, and the file with its output."""
        path = self.cluster.directory / f"output{time.monotonic_ns()}"
        with path.open("wb") as output:
            process = subprocess.Popen(
                self.command(*arguments), stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=self.environment
            )
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process, path

    def after(self, seconds, action):
        timer = threading.Timer(seconds, action)
        timer.start()
        self.addCleanup(timer.join)

    def during_upload(self, tunnel, action):
        """Acts while the first large record crosses a tunnel of 10 Mbit/s, which takes 0.8 s."""

        def act():
            wait_until(lambda: tunnel.up.offered > LARGE // 2, 60, "the record was not sent")
            time.sleep(0.3)
            action()

        self.after(0, act)


class DeadConnections(LinkTest):
    def check_lock_and_watch_survive(self, kill_connections, flags=()):
        _, changes = self.spawn(*flags, "watch", "w/")
        job = f"import time; print('locked', flush=True); time.sleep({LOCK_TTL + 2})"
        holder, output = self.spawn(*flags, "--deadline", "4s", "lock", "job", "--", sys.executable, "-c", job)
        wait_until(lambda: b"locked" in output.read_bytes(), 10, "the lock was not acquired")
        time.sleep(1)
        kill_connections()
        self.expect(OK, "put", "w/after", "1")
        self.assertEqual(holder.wait(30), OK, output.read_text())
        self.assertIn(b"w/after", changes.read_bytes())

    def test_a_proxy_that_still_acknowledges_forgets_them(self):
        for size, delay in (1, 0), (3, 0.17):
            with self.subTest(size=size):
                self.start(size, secure=size == 3)
                tunnel = self.tunnel(100, delay)
                self.check_lock_and_watch_survive(tunnel.forget, tunnel.flags)
                self.doCleanups()

    def test_a_firewall_forgets_them(self):
        self.start(1, network=net.make("proxy", clients=True))
        self.check_lock_and_watch_survive(lambda: self.cluster.network.silence(net.CLIENTS, 1))

    def test_an_import_continues_on_a_new_connection(self):
        self.start(1)
        tunnel = self.tunnel(10)
        self.during_upload(tunnel, tunnel.forget)
        self.assertGreater(self.load(records(LARGE, LARGE), *tunnel.flags)["resent"], 0)

    def test_a_paused_node_keeps_its_connection_and_gets_few_handshakes(self):
        self.start(1)
        tunnel = self.tunnel()
        self.after(1, self.cluster[1].pause)
        self.after(16, self.cluster[1].resume)
        # This write cannot be repeated, so it succeeds only on its first connection.
        self.expect(OK, *tunnel.flags, "--deadline", "30s", "put", "k", "--stdin", stdin=b"v" * 200_000)
        self.assertIn(tunnel.accepted[1], range(2, 6))


class SlowLinks(LinkTest):
    def test_bulk_commands_finish_and_transfer_everything_once(self):
        data = records(*[100] * 1000, LARGE, *[10_000] * 20)
        for secure in False, True:
            with self.subTest(secure=secure):
                self.start(secure=secure)
                tunnel = self.tunnel()
                self.assertEqual(self.load(data, *tunnel.flags)["resent"], 0)
                out = self.expect(OK, *tunnel.flags, "export" if secure else "scan", "k/")
                self.assertTrue(
                    out == (b"# quorate export: begin\n%b# quorate export: end\n" % data if secure else data)
                )
                self.assertLess(max(tunnel.up.offered, tunnel.down.offered), 1.1 * len(data))
                self.doCleanups()

    def test_doctor_reads_histories_that_wait_behind_each_other(self):
        self.start()
        time.sleep(20)
        tunnel = self.tunnel(0.1)
        _, _, errors = self.cluster.quorate(*tunnel.flags, "doctor", env=self.environment, timeout=120)
        self.assertEqual(errors, b"")
        self.assertGreater(tunnel.down.offered, 4 * tunnel.down.bytes_per_second)

    def test_a_repeatable_write_is_sent_once(self):
        self.start()
        tunnel = self.tunnel()
        self.expect(
            OK,
            *tunnel.flags,
            "--deadline",
            "12s",
            "put",
            "k",
            "--stdin",
            "--idempotency-key",
            "once",
            stdin=b"v" * LARGE,
        )
        self.assertLess(tunnel.up.offered, 1.1 * LARGE)

    def test_an_import_leaves_room_on_narrow_links_between_members(self):
        self.start(network="proxy")
        for pair in itertools.permutations(self.cluster.nodes, 2):
            self.cluster.network.narrow(*pair, MEGABIT)
        self.assertEqual(self.load(records(LARGE // 2))["resent"], 0)
        source = self.cluster.directory / "records"
        source.write_bytes(records(*[1000] * 1000))
        importer, output = self.spawn("--json", "import", "--format", "lines", source)
        while importer.poll() is None:
            self.expect(OK, "put", "other", "1")
            time.sleep(0.5)
        report = json.loads(output.read_text())
        self.assertEqual((report["written"], report["resent"]), (1000, 0))

    def test_an_explicit_deadline_or_a_dead_node_ends_a_transfer(self):
        self.start(1)
        self.load(records(LARGE))
        self.expect(DEADLINE, *self.tunnel().flags, "--deadline", "2s", "export")
        tunnel = self.tunnel()
        self.after(3, self.cluster[1].pause)
        self.load(records(LARGE // 2 + 30_000, LARGE))  # The second page is requested after 4 s.
        self.assertIn(b"stopped early", self.expect(DEADLINE, *tunnel.flags, "export"))
        self.cluster[1].resume()

    def test_an_import_leaves_a_paused_leader(self):
        self.start()
        tunnel = self.tunnel(10)
        self.during_upload(tunnel, self.cluster.leader().pause)
        self.assertEqual(self.load(records(LARGE, LARGE), *tunnel.flags)["resent"], 1)

    def test_a_slow_write_leaves_a_deposed_leader_that_still_answers(self):
        self.start(network="proxy")
        leader = self.cluster.leader().id
        self.after(0.6, lambda: self.cluster.network.partition([leader], set(self.cluster.nodes) - {leader}))
        self.expect(
            OK,
            *self.tunnel(10).flags,
            "--deadline",
            "10s",
            "put",
            "k",
            "--stdin",
            "--idempotency-key",
            "once",
            stdin=b"v" * LARGE,
        )

    def test_an_interrupted_import_does_not_wait_for_its_transfer(self):
        self.start(1)
        source = self.cluster.directory / "records"
        source.write_bytes(records(LARGE))
        tunnel = self.tunnel()
        importer, output = self.spawn(*tunnel.flags, "--json", "import", "--format", "lines", source)
        wait_until(lambda: tunnel.up.offered > LARGE, 10, "the record was not sent")
        importer.send_signal(signal.SIGINT)
        self.assertEqual(importer.wait(30), INTERRUPTED)
        self.assertEqual(json.loads(output.read_text())["unknown"], 1)

    def test_only_a_client_that_asks_gets_receipts(self):
        self.start(1)
        ping = wire.frame(PING, 7, b"")
        for flags, first_id in (0, 7), (FLAG_RECEIPTS, 0):
            with socket.create_connection(self.cluster[1].address, timeout=20) as client:
                client.sendall(wire.frame(wire.HELLO, 1, wire.encode((1, wire.VERSION)), flags=flags))
                self.assertEqual(receive_frame(client)[3], wire.FLAG_REPLY | flags)
                client.sendall(ping[:10])
                time.sleep(1)
                client.sendall(ping[10:])
                self.assertEqual(receive_frame(client)[2:5], (PING, wire.FLAG_REPLY, first_id))


class UnreachableLeader(LinkTest):
    def test_the_error_suggests_a_route(self):
        self.start()
        leader = self.cluster.leader()
        nowhere = f"{leader.endpoint}=127.0.0.1:{free_ports(1)[0]}"
        error = self.expect(DEADLINE, "--route", nowhere, "put", "k", "v", ids=[leader.id % 3 + 1])
        self.assertIn(f"--route {leader.endpoint}=HOST:PORT", error.decode())


if __name__ == "__main__":
    unittest.main()
