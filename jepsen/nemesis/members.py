"""Nemeses that change the membership or transfer leadership under load, using the command line as an operator would."""

import os
import shutil
import subprocess
import time
from typing import Generator

from cluster import Cluster, Node
from nemesis import Fault, Nemesis, NemesisError
from nemesis._turns import advance_turn
from processes import BIN, spawn


class CliNemesis(Nemesis):
    """Runs a sequence of commands and retries each until it succeeds. step() never blocks, so other faults continue."""

    hold = (4.0, 10.0)
    needs_majority = True
    TIMEOUT = 60.0  # seconds for the remaining commands once all other faults are healed
    detail = "node {}"  # for the history, with the victim's ID
    last_stderr = b""

    def begin(self) -> Fault:
        node = self.victim()
        self.work = self.procedure(node)
        return Fault([node.id], self.detail.format(node.id))

    def victim(self) -> Node:
        return self.some(1)[0]

    def procedure(self, node: Node) -> Generator[float, None, None]:
        """Yields the seconds to wait before the next step."""
        raise NotImplementedError

    def step(self) -> float | None:
        return next(self.work, None)

    def end(self) -> None:
        deadline = time.monotonic() + self.TIMEOUT
        for pause in getattr(self, "work", ()):
            if self.network:
                self.network.heal()  # no other fault ends while this one waits
            advance_turn(self.cluster)
            if time.monotonic() > deadline:
                self.work.close()
                raise NemesisError(
                    f"timed out after {self.TIMEOUT:g} s: {self.last_stderr.decode(errors='replace').strip()}"
                )
            time.sleep(pause)

    def run_command(self, *words: str, endpoints: str = "") -> Generator[float, None, None]:
        while True:
            target = endpoints or self.cluster.endpoints()
            command: subprocess.Popen[bytes] = spawn(
                [str(BIN / "quorate"), "--endpoints", target, *words],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE,
                env={**os.environ, **self.cluster.operator},
            )
            try:
                while command.poll() is None:
                    yield 0.05
            finally:
                if command.poll() is None:
                    command.kill()
                self.last_stderr = command.communicate()[1]
            if command.returncode == 0:
                return
            yield 0.2

    def wipe_and_restart(self, node: Node) -> None:
        """Restarts the node with an empty data directory."""
        node.kill()
        shutil.rmtree(node.files, ignore_errors=True)
        node.joins = True
        node.start()


class Replace(CliNemesis):
    name = "replace"
    of = "members"
    help = "a node loses its disk, and `quorate member replace` brings it back with an empty one"
    detail = "node {} loses its disk and is replaced"

    def procedure(self, node: Node) -> Generator[float, None, None]:
        self.wipe_and_restart(node)
        yield from self.run_command("member", "replace", str(node.id))


class Members(CliNemesis):
    name = "members"
    of = "members"
    help = "a member is demoted, promoted, removed, and added again with an empty disk"
    detail = "node {} is demoted, promoted, removed and added again"

    def procedure(self, node: Node) -> Generator[float, None, None]:
        yield from self.run_command("member", "demote", str(node.id))
        yield from self.run_command("member", "promote", str(node.id))
        yield from self.run_command("member", "remove", str(node.id))
        self.wipe_and_restart(node)
        yield from self.run_command("member", "add", f"{node.id}={node.host}:{node.peer_port}")


class ReplaceAll(CliNemesis):
    """Adds each successor before it removes a member, so the fault names no nodes and must not reduce availability."""

    name = "replace-all"
    help = "every member is replaced in turn by a node with a new ID and new addresses, which clients must learn"
    always = True
    needs_spares = True
    BEGINS, ENDS = 0.1, 0.6  # shares of the test's duration
    OVERLAP = 1.0  # seconds for which a member and its successor both run, at least

    @classmethod
    def unavailable(cls, cluster: Cluster) -> str | None:
        return (
            None
            if len(cluster.all_nodes) >= 2 * cluster.initial_size
            else "it needs a cluster with one spare node per member"
        )

    def begin(self) -> Fault:
        pairs = list(zip(self.some(len(self.cluster.nodes)), self.cluster.spares))
        self.work = self.replace_in_turn(pairs)
        return Fault([], ", ".join(f"node {new.id} replaces {old.id}" for old, new in pairs))

    def replace_in_turn(self, pairs: list[tuple[Node, Node]]) -> Generator[float, None, None]:
        begun = time.monotonic()
        for turn, (old, new) in enumerate(pairs):
            due = begun + self.seconds * (self.BEGINS + (self.ENDS - self.BEGINS) * turn / len(pairs))
            while time.monotonic() < due:
                yield 0.1
            new.start()
            yield from self.run_command("member", "add", f"{new.id}={new.host}:{new.peer_port}")
            yield self.OVERLAP
            while self.other_fault_is_active():  # its nemesis has chosen among the present members
                yield 0.05
            self.cluster.exchange(old, new)
            yield from self.run_command("member", "remove", str(old.id))
            old.kill()

    def other_fault_is_active(self) -> bool:
        broken_link = self.network and any(state != "ok" for *_, state in self.network.links())
        return broken_link or any(node.paused or not node.running for node in self.cluster)


class Transfer(CliNemesis):
    name = "transfer"
    of = "members"
    help = "leadership is transferred to another member"
    detail = "node {} transfers leadership"
    hold = (0.5, 2.0)

    def victim(self) -> Node:
        return self.leader()

    def procedure(self, node: Node) -> Generator[float, None, None]:
        yield from self.run_command("leader", "move")
