"""Disks that fill up, and bytes that change: real processes on small file systems of their own (needs root for the mounts)."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile
import time
import unittest

from cluster import wait_until
from support import NOT_FOUND, OK, REFUSED, Cluster, ClusterTest
from wire import Code, Connection

SMALL = ("--memtable-bytes", "4MiB", "--segment-bytes", "1MiB", "--log-retain", "4MiB", "--log-max", "8MiB", "--min-free-bytes", "8MiB",
         "--cache-bytes", "64KiB")  # reads look at the disk


def can_mount():
    if os.geteuid() != 0:
        return False
    probe = pathlib.Path("/tmp") / f"quorate-mount-{os.getpid()}"
    probe.mkdir()
    try:
        done = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1M", "tmpfs", probe], capture_output=True, check=False)
        if done.returncode == 0:
            subprocess.run(["umount", probe], check=True)
        return done.returncode == 0
    finally:
        probe.rmdir()


@unittest.skipUnless(can_mount(), "SKIPPED: small file systems need root and mount()")
class FullDisks(unittest.TestCase):
    size = "96M"

    def setUp(self):
        self.cluster = Cluster(3, flags=SMALL)
        self.addCleanup(self.unmount)
        for node in self.cluster:
            node.data_dir.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={self.size}", "tmpfs", node.data_dir], check=True)
        self.cluster.__enter__()
        self.cluster.wait_ready()
        self.written = 0

    def unmount(self):
        for node in self.cluster:
            node.kill()
            subprocess.run(["umount", "-l", node.data_dir], check=False, stderr=subprocess.DEVNULL)
        self.cluster.stop()

    def fill(self, node, leave=1 << 20):
        """A stranger's file takes all but a little of the node's disk."""
        free = shutil.disk_usage(node.data_dir).free
        with open(node.data_dir / "filler", "wb") as filler:
            filler.write(b"x" * max(free - leave, 0))

    def empty(self, node):
        (node.data_dir / "filler").unlink()

    def put(self):
        """One write; its exit code and message. Acknowledged ones are counted."""
        code, _, err = self.cluster.quorate("put", f"key{self.written:06d}", "v" * 1000, "--deadline", "5s")
        if code == OK:
            self.written += 1
        return code, err.decode()

    def count(self, node):
        """What that node has itself; it may still be getting over a full disk, and refuse for a while."""
        return int(wait_until(lambda: self.cluster.quorate("--node", node.id, "scan", "--count")[1], 60, self.cluster.logs))

    def check_all_there(self):
        self.assertEqual([self.count(node) for node in self.cluster], [self.written] * len(self.cluster.nodes))

    def wait_full(self, node, full):
        wait_until(lambda: node.says("disk_full") == full, 20, lambda: f"{node.status()}\n{node.log_tail()}")

    def test_a_lack_of_inodes_is_named(self):
        for node in self.cluster:
            subprocess.run(["mount", "-o", "remount,nr_inodes=100", node.data_dir], check=True)

        def rejection():
            for node in self.cluster:
                with contextlib.suppress(OSError):
                    while True:
                        os.close(tempfile.mkstemp(prefix="filler", dir=node.data_dir)[0])
            return self.cluster.quorate("put", "k", "v" * 100_000, "--deadline", "1s")[2]
        wait_until(lambda: b"no free inodes" in rejection(), 60, self.cluster.logs)
        self.cluster.leader().wait_logged("no free inodes")
        wait_until(lambda: b"(df -i)" in b" ".join(self.cluster.quorate("doctor")[1].split()), 20, "doctor's advice")
        for node in self.cluster:
            for filler in node.data_dir.glob("filler*"):
                filler.unlink()
        wait_until(lambda: self.put()[0] == OK, 20, self.cluster.logs)
        self.cluster.check_alive()

    def test_a_full_leader_hands_over_and_writes_go_on(self):
        self.assertEqual(self.put()[0], OK)
        leader = self.cluster.leader()
        self.fill(leader)
        self.wait_full(leader, True)
        wait_until(lambda: self.cluster.leader_id() not in (None, leader.id), 10, self.cluster.logs)
        for _ in range(20):
            self.assertEqual(self.put()[0], OK)
        self.empty(leader)
        self.wait_full(leader, False)
        self.cluster.wait_ready()
        self.check_all_there()
        leader.wait_logged("is full")
        leader.wait_logged("disk space recovered")

    def test_without_a_quorum_of_disks_writes_are_refused_reads_go_on_and_it_recovers_by_itself(self):
        self.assertEqual(self.put()[0], OK)
        for node in self.cluster:
            self.fill(node)
            self.wait_full(node, True)
        begun = time.monotonic()
        code, message = wait_until(lambda: (lambda answer: answer[0] != OK and answer)(self.put()), 10, "writes go on")
        self.assertEqual(code, REFUSED, message)
        self.assertRegex(message, "disk|room|full")
        self.assertLess(time.monotonic() - begun, 10, "refused, not left waiting")
        self.assertEqual(self.cluster.quorate("get", "key000000", "--read", "strong")[0], OK)
        for node in self.cluster:
            self.empty(node)
        wait_until(lambda: self.put()[0] == OK, 20, self.cluster.logs)
        self.cluster.check_alive()
        self.cluster.wait_ready()
        self.check_all_there()

    def test_filled_up_by_its_own_writes(self):
        """Nobody else's file: the data itself outgrows the disk. No node may end, no acknowledged write be lost."""
        self.fill_up()
        self.cluster.check_alive()
        for node in self.cluster:  # and a restart on the full disk works
            node.kill()
        for node in self.cluster:
            node.start()
        time.sleep(2)
        self.cluster.check_alive()
        for node in self.cluster:  # an operator makes room
            subprocess.run(["mount", "-o", "remount,size=512M", node.data_dir], check=True)
        self.cluster.wait_ready(60)
        wait_until(lambda: self.put()[0] == OK, 20, self.cluster.logs)
        counts = {self.count(node) for node in self.cluster}
        self.assertEqual(len(counts), 1, counts)

    def fill_up(self):
        """By writes of its own: the data itself outgrows the disk."""
        for _ in range(30):
            code, _, err = self.cluster.quorate("bench", "--workload", "put", "--value-size", "16384", "--keys", "100000",
                                                "--no-preload", "--clients", "32", "--duration", "4s", "--warmup", "0s",
                                                "--seed", str(time.monotonic_ns() % 10**6), timeout=60)
            if any(node.says("disk_full") for node in self.cluster):
                return
        self.fail(f"the disks never filled up: {code} {err}")

    def test_kill_9_on_full_disks(self):
        for node in self.cluster:
            self.fill(node, leave=300_000)
        for node in self.cluster:
            self.wait_full(node, True)
        for node in self.cluster:
            node.kill()
        for node in self.cluster:
            node.start()
        self.cluster.wait_ready(60)
        self.assertEqual(self.cluster.quorate("scan", "--count", "--read", "strong")[0], OK)


    def test_a_node_starts_once_there_is_room(self):
        node = next(node for node in self.cluster if node is not self.cluster.leader())
        node.kill()
        for spare in set((node.data_dir / "log").iterdir()) - set((node.data_dir / "log").glob("*.log")):
            spare.unlink()  # would be given up for the database
        self.fill(node, leave=0)
        node.start()
        wait_until(lambda: "waiting for free space before starting" in node.log_text(), 20, node.log_tail)
        self.assertTrue(node.running)
        self.empty(node)
        self.cluster.wait_ready()
        self.assertEqual(self.put()[0], OK)
        self.check_all_there()


def can_make_btrfs():
    systems = pathlib.Path("/proc/filesystems").read_text(encoding="ascii").split()
    return "btrfs" in systems and shutil.which("mkfs.btrfs") and can_mount()


@unittest.skipUnless(can_make_btrfs(), "SKIPPED: btrfs needs root, mount() and mkfs.btrfs (btrfs-progs)")
class CopyOnWrite(unittest.TestCase):
    """btrfs writes elsewhere whatever changes: a file full of zeros does not keep the room for what is written over them."""

    def setUp(self):
        self.cluster = Cluster(1, flags=SMALL)
        self.addCleanup(self.unmount)
        self.node = self.cluster[1]
        self.node.data_dir.mkdir()
        image = self.cluster.directory / "disk"
        with open(image, "wb") as file:
            file.truncate(400 << 20)
        subprocess.run(["mkfs.btrfs", "-q", image], check=True, capture_output=True)
        subprocess.run(["mount", "-o", "loop", image, self.node.data_dir], check=True)
        self.cluster.__enter__()
        self.cluster.wait_ready()
        self.written = 0

    def unmount(self):
        self.node.kill()
        subprocess.run(["umount", self.node.data_dir], check=False, stderr=subprocess.DEVNULL)
        self.cluster.stop()

    def write_until_refused(self):
        with Connection(self.node.address, timeout=30) as connection:
            for _ in range(100_000):
                reply = connection.put(b"%06d" % self.written, os.urandom(16_000))
                if not reply.ok:
                    self.assertIn(reply.code, (Code.DISK_FULL, Code.DEADLINE))
                    return
                self.written += 1
        self.fail("there is always room")

    def check_reads_go_on(self, level):
        self.assertEqual(self.cluster.quorate("get", "first", "--read", level)[0], OK, self.cluster.logs())

    def check_recovers(self):
        wait_until(lambda: self.cluster.quorate("put", "last", "v", "--deadline", "2s")[0] == OK, 60, self.cluster.logs)
        self.cluster.check_alive()
        self.assertGreaterEqual(int(self.cluster.quorate("scan", "--count")[1]), self.written + 2)

    def test_a_disk_that_fills_up_in_a_moment(self):
        self.assertEqual(self.cluster.quorate("put", "first", "v")[0], OK)
        filler = self.node.data_dir / "filler"
        with open(filler, "wb", buffering=0) as file:
            for size in (1 << 20, 4096):
                with contextlib.suppress(OSError):  # it is full
                    while True:
                        file.write(os.urandom(size))
        self.write_until_refused()
        self.check_reads_go_on("strong")
        filler.unlink()
        subprocess.run(["sync", "-f", self.node.data_dir], check=True)  # else btrfs gives the room back after half a minute
        self.check_recovers()

    def test_a_quota_that_is_used_up(self):
        def limit(size):
            subprocess.run(["btrfs", "qgroup", "limit", size, self.node.data_dir], check=True, capture_output=True)
        self.assertEqual(self.cluster.quorate("put", "first", "v")[0], OK)
        subprocess.run(["btrfs", "quota", "enable", self.node.data_dir], check=True)
        limit("24M")
        self.write_until_refused()
        self.check_reads_go_on("eventual")  # what is committed may find no room in the database
        limit("none")
        self.check_recovers()


class Limit(ClusterTest):
    flags = ("--max-database-bytes", "8MiB", "--memtable-bytes", "1MiB")

    def test_over_it_only_deletes_pass_and_make_room(self):
        with Connection(self.cluster.leader().address) as connection:
            for number in range(20_000):
                reply = connection.put(b"big%04d" % number, os.urandom(12_000))
                if not reply.ok:
                    break
        self.assertEqual(reply.code, Code.DISK_FULL, reply)
        self.assertRegex(reply.message, rf"database has \d+ bytes, and the limit is {8 << 20} .--max-database-bytes")
        leader = self.cluster.leader()
        self.assertTrue(leader.says("database_full"))
        self.assertEqual(leader.says("max_database_bytes"), 8 << 20)
        self.assertIn("\nquorate_database_full 1\n", leader.http("/metrics")[1])
        self.expect(OK, "get", "big0000")
        self.expect(OK, "del", "--prefix", "big", "--step", 1000)
        wait_until(lambda: self.quorate("put", "k", "v", "--deadline", "1s")[0] == OK, 60, self.cluster.logs)
        self.assertFalse(self.cluster.leader().says("database_full"))


class Damage(ClusterTest):
    @classmethod
    def setUpClass(cls):
        pass  # a cluster for each test: damage lasts

    def setUp(self):
        self.cluster = Cluster(3)
        self.addCleanup(self.cluster.stop)
        self.cluster.__enter__()
        self.cluster.wait_ready()

    def restart_damaged(self, victim, path, offset):
        """Flips one bit of a stopped node's file and starts the node again."""
        victim.kill()
        with open(path, "r+b") as damaged:
            damaged.seek(offset)
            byte = damaged.read(1)
            damaged.seek(offset)
            damaged.write(bytes([byte[0] ^ 0x10]))
        victim.start()

    def test_a_flipped_bit_of_the_log_keeps_the_node_out(self):
        for number in range(50):
            index = self.json("put", f"a{number}", "x" * 100)["index"]
            if number in (25, 49):  # Damage counts as a torn write unless a record follows its fsync.
                wait_until(lambda: all((node.says("durable_index") or 0) >= index for node in self.cluster), 30,
                           self.cluster.logs)
        leader = self.cluster.leader()
        victim = next(node for node in self.cluster if node.id != leader.id)
        segment = sorted((victim.data_dir / "log").glob("*.log"))[0]
        self.restart_damaged(victim, segment, 1000)
        code = wait_until(lambda: victim.process.poll(), 20, "the node runs on a damaged log")
        self.assertNotEqual(code, 0)
        self.assertIn("the log is corrupt", victim.log_text())
        self.expect(OK, "put", "b", "others go on")
        # Repaired: it takes part again.
        self.restart_damaged(victim, segment, 1000)
        self.cluster.wait_ready()

    def test_a_flipped_bit_of_the_database_is_never_served_and_is_repaired(self):
        self.expect(OK, "import", "-", "--format", "lines",
                    stdin="".join(f"d{number:06d}\t{'y' * 200}\n" for number in range(5000)).encode())
        leader = self.cluster.leader()
        victim = next(node for node in self.cluster if node.id != leader.id)
        commit = wait_until(leader.status, 30, self.cluster.logs)["commit"]
        wait_until(lambda: (victim.says("applied") or 0) >= commit, 30, self.cluster.logs)
        self.assertEqual(victim.terminate(), 0)  # flushes
        tables = sorted(victim.data_dir.glob("db-*/*.sst"), key=lambda path: path.stat().st_size)
        self.restart_damaged(victim, tables[-1], tables[-1].stat().st_size // 3)

        def repaired():
            self.assertTrue(victim.running, victim.log_text())
            code, out, _ = self.quorate("--node", victim.id, "scan", "d", "--read", "eventual")
            self.assertTrue(code != OK or set(line.split(b"\t")[1] for line in out.splitlines()) == {b"y" * 200}, "damage was served")
            return code == OK and "replaced the corrupt database" in victim.log_text()
        wait_until(repaired, 60, "the damage is not noticed, or not repaired")
        self.cluster.wait_ready()
        self.assertEqual(len(self.expect(OK, "--node", victim.id, "scan", "d").splitlines()), 5000)


if __name__ == "__main__":
    unittest.main(verbosity=2)
