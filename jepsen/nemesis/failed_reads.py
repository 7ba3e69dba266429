"""Reads of tables that fail with EIO, at one node at a time. A fault that no read has met counts as missed."""

import contextlib
from collections.abc import Generator

from cluster import Cluster, Node
from nemesis import Fault, Nemesis, _damage, _hook, _tables
from nemesis._story import SERVING, STATUS_POLL, Steps, run_command

COMMAND_TIMEOUT = 1.0  # seconds; the commands only cause reads, so their results do not matter


class _FailedReads(Nemesis):
    hold = (3.0, 6.0)
    RESTART_SHARE = 0.25  # of the faults also meet the reads of a start
    _work: Steps | None = None

    @classmethod
    def unavailable(cls, cluster: Cluster) -> str | None:
        if cls.needs_copies and len(cluster.nodes) - len(cluster.learners) < 3:
            return "it needs 3 voters or more"
        return _hook.unavailable()

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        _damage.prepare(cluster)

    def begin(self) -> Fault:
        node = self.leader() if self.random.random() < 0.5 else self.some(1)[0]
        self.fault = Fault([node.id], f"reads of tables fail with EIO at node {node.id}", missed=True)
        self._work = self.inject(node)
        return self.fault

    def step(self) -> float | None:
        return next(self._work, None) if self._work else None

    def end(self) -> None:
        if self._work:
            self._work.close()

    def inject(self, node: Node) -> Steps:
        """Runs until it is closed, and then heals the node."""
        raise NotImplementedError

    def snapshot(self, node: Node) -> Generator[float, None, int]:
        """The node flushes, and then reads all its tables."""
        return run_command(self.cluster, "snapshot", "--node", node.id, at=node, seconds=COMMAND_TIMEOUT)

    def await_failure(self, node: Node) -> Steps:
        """The clients get the first chance to meet the fault."""
        if self.random.random() < self.RESTART_SHARE:
            node.kill()
            node.start()
        yield SERVING
        while not node.read_faults.failed:
            yield from run_command(self.cluster, "verify", seconds=COMMAND_TIMEOUT)
            yield from self.snapshot(node)
            yield SERVING


class ReadGlitch(_FailedReads):
    name = "read-glitch"
    help = "single reads of tables fail with EIO at one node, often the leader. It must neither exit nor rebuild its database"
    MAX_NUMBER = 30  # about as many reads as a flush or a start makes
    NOTICE = 0.5  # seconds in which a running node records a failed read

    def inject(self, node: Node) -> Steps:
        failed = 0
        while True:
            yield from self._await_recovery(node)
            node.read_faults.fail_table_read(self.random.randint(1, self.random.choice((3, self.MAX_NUMBER))))
            try:
                yield from self.await_failure(node)
            finally:
                node.read_faults.heal()
                failed += node.read_faults.failed
                self.fault.missed = not failed
                self.fault.detail = f"single reads of tables failed with EIO at node {node.id}: {failed} in all"

    def _await_recovery(self, node: Node) -> Steps:
        """A second error while the node examines the first, or repeats the entry that met it, would justify a rebuild."""
        yield self.NOTICE
        while _damage.knows_of_damage(node) or not node.ready():
            yield STATUS_POLL


class BadSector(_FailedReads):
    name = "bad-sector"
    help = "one block of a table is unreadable at one node, often the leader"
    needs_copies = True

    def inject(self, node: Node) -> Steps:
        place, undo = yield from self._damage_table(node)
        try:
            yield from self.await_failure(node)
            while True:
                yield self.seconds
        finally:
            undo()
            self.fault.missed = not node.read_faults.failed
            self.fault.detail = f"reads of {place} failed with EIO at node {node.id}: {node.read_faults.failed} in all"

    def _damage_table(self, node: Node) -> Generator[float, None, tuple[_tables.Place, _damage.Undo]]:
        """Waits for earlier repairs, which a partition may delay, so that the last intact copy is never damaged."""
        while True:
            yield from self.snapshot(node)
            if not any(map(_damage.knows_of_damage, self.cluster)) and (
                place := _tables.choose_place(node.files, self.random)
            ):
                with contextlib.suppress(FileNotFoundError):
                    return place, _damage.bad_sector(node, place, self.random)
            yield SERVING
