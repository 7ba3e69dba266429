"""A story in which a deposed leader still believes that it leads, so that only the rules for reads prevent stale results."""

import itertools

from cluster import Node
from nemesis._story import SERVING, Steps, Story
from net import Condition

Links = list[tuple[int, int]]


class StaleLeader(Story):
    name = "stale-leader"
    help = "messages to the leader, from it or both arrive so late that it may still lead while its successor commits"
    DELAY_STEP = 0.6  # election timeouts. A longer silence would make the leader step down, or its followers campaign
    DELAY_STEPS = 4  # Together they outlast an election.

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        """The learners and the remaining voters stay close to the leader, and must not confirm its reads."""
        yield SERVING
        majority = followers[: self.majority]
        inward = [(node.id, other.id) for node in majority for other in self.cluster if other not in majority]
        outward = [(target, source) for source, target in inward]
        # Late messages to the leader find the most bugs, so they keep half of the few scenes of a test.
        play, only_inward = self.variant(*itertools.product((self._outvote, self._transfer), (True, False)))
        directions = [inward] if only_inward else self.random.choice(([outward], [inward, outward]))
        yield from play(leader, majority, directions)

    def _delay(self, directions: list[Links], steps: int) -> Steps:
        """Each direction has its own turn, because simultaneous steps would add up to one long silence."""
        late = Condition("slow", ms=round(1000 * steps * self.DELAY_STEP * self.election_timeout))
        for turn, links in enumerate(directions):
            if turn:
                yield self.election_timeout / 2
            self.network.set(dict.fromkeys(links, late))

    def _outvote(self, leader: Node, majority: list[Node], directions: list[Links]) -> Steps:
        """Messages in the first direction keep arriving late, while the opposite one falls silent."""
        for step in range(self.DELAY_STEPS):
            yield from self._delay(directions, step + 1)
            yield self.election_timeout / 2
        silence = Condition("blackhole" if "blackhole" in self.network.kinds else "cut")  # The proxy cannot parse TLS.
        self.network.set(
            {(target, source): silence for source, target in directions[0] if leader.id in (source, target)}
        )
        yield from self.next_leader()
        yield self.DELAY_STEPS * self.DELAY_STEP * self.election_timeout

    def _transfer(self, leader: Node, majority: list[Node], directions: list[Links]) -> Steps:
        """A transfer overrides the voters' promises, so the successor commits within the old leader lease."""
        yield from self._delay(directions, 1)
        yield from self.command("leader", "move", majority[0].id, at=leader, seconds=self.election_limit)
