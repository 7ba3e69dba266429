"""Members that go and come back while clients read and write, as an operator would have it: by the command line."""

import os
import shutil
import subprocess
import time
from typing import Generator

from cluster import Node
from nemesis import Fault, Nemesis, NemesisError
from processes import BIN, spawn


class Operator(Nemesis):
    """Types one command after the other, each again until it is done. Never waits: other faults go on meanwhile."""

    hold = (4.0, 10.0)
    needs_majority = True
    PATIENCE = 60.0  # seconds that the commands may take once nothing else is broken
    said = b""

    def begin(self) -> Fault:
        node = self.victim()
        self.work = self.orders(node)
        return Fault([node.id], self.help)

    def victim(self) -> Node:
        return self.some(1)[0]

    def orders(self, node: Node) -> Generator[float, None, None]:
        """Yields the seconds after which to go on."""
        raise NotImplementedError

    def step(self) -> float | None:
        return next(self.work, None)

    def end(self) -> None:
        deadline = time.monotonic() + self.PATIENCE
        for pause in getattr(self, "work", ()):
            if self.network:
                self.network.heal()  # no other fault ends while this one waits
            if time.monotonic() > deadline:
                self.work.close()
                raise NemesisError(f"not done within {self.PATIENCE:g} s: {self.said.decode(errors='replace').strip()}")
            time.sleep(pause)

    def order(self, *words: str) -> Generator[float, None, None]:
        while True:
            command: subprocess.Popen[bytes] = spawn([str(BIN / "quorate"), "--endpoints", self.cluster.endpoints(), *words],
                                                     stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                                                     env={**os.environ, **self.cluster.operator})
            try:
                while command.poll() is None:
                    yield 0.05
            finally:
                if command.poll() is None:
                    command.kill()
                self.said = command.communicate()[1]
            if command.returncode == 0:
                return
            yield 0.2

    def lose_data(self, node: Node) -> None:
        """It starts anew with an empty disk."""
        node.kill()
        shutil.rmtree(node.files, ignore_errors=True)
        node.joins = True
        node.start()


class Replace(Operator):
    name = "replace"
    help = "a node loses its disk, and `quorate member replace` brings it back with an empty one"

    def orders(self, node: Node) -> Generator[float, None, None]:
        self.lose_data(node)
        yield from self.order("member", "replace", str(node.id))


class Members(Operator):
    name = "members"
    help = "a member is demoted, promoted, removed, and added again with an empty disk"

    def orders(self, node: Node) -> Generator[float, None, None]:
        yield from self.order("member", "demote", str(node.id))
        yield from self.order("member", "promote", str(node.id))
        yield from self.order("member", "remove", str(node.id))
        self.lose_data(node)
        yield from self.order("member", "add", f"{node.id}={node.host}:{node.peer_port}")


class Transfer(Operator):
    name = "transfer"
    help = "the leader hands over to another member"
    hold = (0.5, 2.0)

    def victim(self) -> Node:
        return self.leader()

    def orders(self, node: Node) -> Generator[float, None, None]:
        yield from self.order("leader", "move")
