"""When each fault begins and ends: a pure function of names, seed and length."""

import random
from dataclasses import dataclass


@dataclass(frozen=True)
class Event:
    at: float     # seconds since the beginning
    until: float
    name: str
    seed: str     # of this occurrence's own choices


GAP = (0.7, 3.0)


def schedule(names, seed, seconds, hold=0):
    """Events in the order in which they begin. Faults of the same kind (Nemesis.of) follow each other with a gap between them;
    those of different kinds overlap. Each name has its turn before any has a second one. Short tests get short faults; but with
    `hold` all of them last for so many seconds, for which the test must be long enough(). Beside an exclusive nemesis, faults
    of the network and of nodes count as one kind. Membership changes count as node faults, unless all of those only stop nodes.

    A quarter of the time is free of faults, in stretches a little longer than the cluster may take to recover, the last of them at
    the end: what is answered then shows whether it did."""
    from nemesis import REGISTRY, Nemesis  # pylint: disable=import-outside-toplevel
    passing = [name for name in names if not REGISTRY[name].always]
    quiet = min(seconds / 4, 2 + max([Nemesis.recovery, *(REGISTRY[name].recovery for name in passing)]))
    rounds = max(1, int(min(seconds / quiet / 4, seconds / (hold + GAP[1] + quiet))))
    busy = [(seconds * turn / rounds, seconds * (turn + 1) / rounds - quiet) for turn in range(rounds)]
    events = [Event(0.0, seconds, name, f"{seed}/{name}") for name in names if name not in passing]
    merged = {lane: "node" for name in passing if len(REGISTRY[name].lanes()) > 1 for lane in REGISTRY[name].lanes()}
    kinds = {name: merged.get(REGISTRY[name].of, REGISTRY[name].of) for name in passing}
    for kind in sorted(set(kinds.values())):
        members = sorted(name for name in passing if kinds[name] == kind)
        events += _lane(members, f"{seed}/{kind}", busy, hold)
    return sorted(events, key=lambda event: (event.at, event.name))


def long_enough(hold):
    """Seconds that a test must last for such a fault, whatever the seed."""
    return (hold + GAP[1]) * 4 / 3


def _lane(names, seed, busy, hold):
    """One fault after the other, within the stretches (begin, end) that are `busy`."""
    from nemesis import REGISTRY  # pylint: disable=import-outside-toplevel
    usual = sum((hold or sum(REGISTRY[name].hold) / 2) + sum(GAP) / 2 for name in names)
    pace = max(0.2, min(1.0, sum(end - begin for begin, end in busy) / (usual * 1.2)))
    chance, events, turn = random.Random(seed), [], []
    for begin, end in busy:
        at = begin + pace * chance.uniform(*GAP)
        while end - at >= (hold or 0.2):
            turn = turn or chance.sample(names, len(names))
            name = turn.pop()
            until = at + hold if hold else min(end, at + pace * chance.uniform(*REGISTRY[name].hold))
            if names == [name] and REGISTRY[name].repeats and not hold:
                until = end
            events.append(Event(round(at, 3), round(until, 3), name, f"{seed}/{len(events)}"))
            at = until + pace * chance.uniform(*GAP)
    return events
