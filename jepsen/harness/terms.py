"""Finds terms with two leaders in the nodes' logs. Clients notice them only if both leaders commit their writes."""

import collections
import re
from collections.abc import Iterable

ELECTED = re.compile(r"^\S+ info +node=(\d+) term=(\d+) role role=leader\b", re.MULTILINE)


def with_several_leaders(logs: Iterable[str]) -> list[str]:
    """Returns a sentence for each such term."""
    leaders = collections.defaultdict(set)
    for log in logs:
        for node, term in ELECTED.findall(log):
            leaders[int(term)].add(node)
    return [
        f"nodes {' and '.join(sorted(nodes))} were each elected leader of term {term}"
        for term, nodes in sorted(leaders.items())
        if len(nodes) > 1
    ]
