"""The steps of docs/guides/moving-from-etcd.md with three members of a real etcd, while clients write."""

import contextlib
import itertools
import shutil
import subprocess
import sys
import unittest
from collections.abc import Callable, Iterator
from pathlib import Path

from cluster import wait_until
from etcd_client import GrpcClient, GrpcError
from processes import BIN, ROOT

sys.path.append(str(ROOT / "tests/etcd/judges"))

import faults  # noqa: E402
import moves  # noqa: E402


@unittest.skipUnless(shutil.which("etcd") and shutil.which("etcdctl"), "SKIPPED: needs etcd (./run setup peers)")
class Move(unittest.TestCase):
    def setUp(self) -> None:
        self.store = self.enterContext(contextlib.closing(moves.Store()))
        for member in self.store.members:
            member.flags.append("--election-timeout=3000")  # A busy machine must not change the leader.
        self.store.start_etcd()
        # The first election may be tied, and its loser's log looks like a leader's. A transfer has one candidate.
        leader, followers = self.store.etcd_roles()
        successor = self.store.status(followers[0])["header"]["member_id"]
        self.store.etcdctl("move-leader", f"{successor:x}", url=leader.url)
        self.numbers = itertools.count()
        self.acknowledged: list[bytes] = []

    def write(self, address: tuple[str, int]) -> None:
        keys = [b"orders/%d" % next(self.numbers) for _ in range(8)]
        with contextlib.suppress(OSError, GrpcError), contextlib.closing(GrpcClient(address, timeout=2)) as client:
            for key, put in [(key, client.start("Put", key=key)) for key in keys]:
                put.result()
                self.acknowledged.append(key)

    @contextlib.contextmanager
    def writing(self) -> Iterator[None]:
        """One client writes through each member."""
        with contextlib.ExitStack() as stack:
            for member in self.store.members:
                stack.enter_context(faults.repeating(lambda address=member.address: self.write(address), 0.01))
            self.await_writes()
            yield

    def await_writes(self) -> None:
        count = len(self.acknowledged) + 100
        wait_until(lambda: len(self.acknowledged) > count, faults.TIMEOUT, "no writes are acknowledged")

    def check_move(self, end_etcd: Callable[[], list[object]]) -> None:
        with self.writing():
            self.store.move_to_quorate(end_etcd)
            self.await_writes()
        with contextlib.closing(self.store.client()) as client:
            stored = {pair.key for pair in client.call("Range", key="orders/", range_end="orders0").kvs}
        self.assertEqual(set(self.acknowledged) - stored, set())

    def check_rejected(self, source: Path, reason: str) -> None:
        backup = self.store.directory / "rejected.backup"
        done = subprocess.run([BIN / "quorate-convert", source, backup], capture_output=True, text=True, timeout=120)
        self.assertEqual((done.returncode, backup.exists()), (1, False), done.stderr)
        self.assertRegex(done.stderr, f"may lack acknowledged writes: .*{reason}.*the leader's")

    def test_the_leader_stops_last(self) -> None:
        def stop() -> list[object]:
            leader, followers = self.store.etcd_roles()
            for member in (*followers, leader):
                moves.stop([member])
            for follower in followers:
                self.check_rejected(follower.data_dir, "was a follower")
                copy = shutil.copy(follower.data_dir / "member/snap/db", self.store.directory / "copy.db")
                self.check_rejected(copy, "without the log")
            return [leader.data_dir]

        self.check_move(stop)

    def test_the_shorter_pause(self) -> None:
        self.check_move(self.store.kill_etcd)

    def test_the_advice_after_a_leader_stopped_first(self) -> None:
        def stop() -> list[object]:
            leader = self.store.etcd_roles()[0]
            moves.stop([leader])
            self.await_writes()
            self.check_rejected(leader.data_dir, "was a follower")
            moves.stop([member for member in self.store.members if member is not leader])
            self.store.start_etcd()
            self.await_writes()
            return self.store.stop_etcd()

        self.check_move(stop)

    def test_a_leader_that_crashed_while_it_was_idle(self) -> None:
        leader = self.store.etcd_roles()[0]
        leader.kill()
        with self.writing():
            self.check_rejected(leader.data_dir, "crash")


if __name__ == "__main__":
    unittest.main(verbosity=2)
