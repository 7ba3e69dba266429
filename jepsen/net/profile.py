"""Network profiles: regions with steady round trips between them, and the placement of nodes in those regions."""

import itertools
import re
from dataclasses import dataclass

import quantity
from names import unknown

NAMED = {"regions": "A-B=65ms,A-C=80ms,B-C=140ms"}
MAX_REGIONS = 5
MAX_ROUND_TRIP_MS = 500
DEFAULT_ELECTION_TIMEOUT_MS = 500  # of quorated
ELECTION_ROUND_TRIPS = 3  # the shortest election timeout, in longest round trips
LINK = re.compile(r"(\w{1,16})-(\w{1,16})=(.*)", re.ASCII)


@dataclass(frozen=True)
class Profile:
    text: str  # as the user wrote it
    regions: tuple[str, ...]  # in the order of their first mention
    links: dict[frozenset[str], float]  # round trips in milliseconds

    def round_trip_ms(self, one: str, other: str) -> float:
        return 0 if one == other else self.links[frozenset((one, other))]

    @property
    def longest_ms(self) -> float:
        return max(self.links.values())

    @property
    def election_timeout_ms(self) -> int:
        return max(DEFAULT_ELECTION_TIMEOUT_MS, round(ELECTION_ROUND_TRIPS * self.longest_ms))

    def describe(self) -> str:
        return ", ".join(f"{a}-{b} {self.round_trip_ms(a, b):g} ms" for a, b in itertools.combinations(self.regions, 2))


def parse(text: str) -> Profile:
    """Parses a profile's name, or a list such as "A-B=65ms,A-C=80ms,B-C=140ms". Raises ValueError with the reason."""
    if "=" not in text and text not in NAMED:
        raise ValueError(f"{unknown('profile', text, NAMED)}, or round trips such as {NAMED['regions']}")
    regions: dict[str, None] = {}
    links: dict[frozenset[str], float] = {}
    for item in NAMED.get(text, text).split(","):
        one, other, ms = _parse_link(item.strip())
        if frozenset((one, other)) in links:
            raise ValueError(f"the round trip {one}-{other} is given twice")
        links[frozenset((one, other))] = ms
        regions |= {one: None, other: None}
    if len(regions) > MAX_REGIONS:
        raise ValueError(f"a profile has at most {MAX_REGIONS} regions, not {len(regions)}")
    if missing := [f"{a}-{b}" for a, b in itertools.combinations(regions, 2) if frozenset((a, b)) not in links]:
        raise ValueError(f"every pair of regions needs a round trip: add {', '.join(missing)}")
    return Profile(text, tuple(regions), links)


def _parse_link(item: str) -> tuple[str, str, float]:
    link = LINK.fullmatch(item)
    if not link or link[1] == link[2]:
        raise ValueError(
            f"'{item}' is not a round trip between two regions, such as A-B=65ms. "
            "A region's name has 1 to 16 letters, digits or underscores"
        )
    ms = round(quantity.seconds(link[3]) * 1000, 3)
    if ms > MAX_ROUND_TRIP_MS:
        raise ValueError(f"'{item}' is out of range: a round trip is at most {MAX_ROUND_TRIP_MS}ms")
    return link[1], link[2], ms


@dataclass(frozen=True)
class Placement:
    """Nodes 1 to `voters` take the regions in turn. Learners follow, and start from the last region."""

    profile: Profile
    voters: int
    learners: int = 0
    prefer_first_region: bool = True  # its nodes have a higher leader priority

    @property
    def nodes(self) -> range:
        return range(1, self.voters + self.learners + 1)

    def is_learner(self, node: int) -> bool:
        return node > self.voters

    def region_of(self, node: int) -> str:
        regions = self.profile.regions
        return regions[(self.voters - node if self.is_learner(node) else node - 1) % len(regions)]

    def nodes_in(self, region: str) -> list[int]:
        return [node for node in self.nodes if self.region_of(node) == region]

    def round_trip_ms(self, region: str, node: int) -> float:
        return self.profile.round_trip_ms(region, self.region_of(node))

    def nearest_node_ms(self, region: str) -> float:
        return min(self.round_trip_ms(region, node) for node in self.nodes)

    def nearest_majority_ms(self, region: str) -> float:
        return sorted(self.round_trip_ms(region, node) for node in range(1, self.voters + 1))[self.voters // 2]

    def environment(self, node: int) -> dict[str, str]:
        """The node's settings."""
        region = self.region_of(node)
        settings = {"QUORATE_ZONE": region}
        if self.prefer_first_region and region == self.profile.regions[0]:
            settings["QUORATE_LEADER_PRIORITY"] = "1"
        if self.profile.election_timeout_ms > DEFAULT_ELECTION_TIMEOUT_MS:
            settings["QUORATE_ELECTION_TIMEOUT"] = f"{self.profile.election_timeout_ms}ms"
        return settings
