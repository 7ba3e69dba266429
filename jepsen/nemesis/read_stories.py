"""A story in which a deposed leader still believes that it leads, so that only the rules for reads prevent stale results."""

from cluster import Node
from nemesis._story import SERVING, Steps, Story
from net import Condition


class StaleLeader(Story):
    name = "stale-leader"
    help = "a majority's messages reach the leader so late that it still leads while its successor commits"
    DELAY_STEP = 0.6  # election timeouts. A longer silence would make the leader step down
    DELAY_STEPS = 4  # Together they outlast an election.

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        """The learners and the remaining voters stay close to the leader, and must not confirm its reads."""
        yield SERVING
        yield from self.variant(self._outvote, self._transfer)(leader, followers[: self.majority])

    def _delay(self, senders: list[Node], steps: int) -> None:
        late = Condition("slow", ms=round(1000 * steps * self.DELAY_STEP * self.election_timeout))
        self.network.set(
            {(node.id, other.id): late for node in senders for other in self.cluster if other not in senders}
        )

    def _outvote(self, leader: Node, majority: list[Node]) -> Steps:
        for step in range(self.DELAY_STEPS):
            self._delay(majority, step + 1)
            yield self.election_timeout / 2
        self.network.set({(leader.id, node.id): Condition("blackhole") for node in majority})
        yield from self.next_leader()
        yield self.DELAY_STEPS * self.DELAY_STEP * self.election_timeout

    def _transfer(self, leader: Node, majority: list[Node]) -> Steps:
        """A transfer overrides the voters' promises, so the successor commits within the old leader lease."""
        self._delay(majority, 1)
        yield from self.command("leader", "move", majority[0].id, at=leader, seconds=self.election_limit)
