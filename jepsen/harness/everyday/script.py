"""Turns a scenario into the timed calls of each caller. The script depends on no reply, so every release gets the same load.

The load comes in rounds, each with a stream and one burst. A shorter test runs the beginning of a longer test's script.
"""

import collections
import itertools
import random
from dataclasses import dataclass, field
from typing import NamedTuple

from harness.everyday.scenario import ETCD, OPERATIONS, Scenario

START = 1            # seconds before the first round, in which the leases and locks are acquired
ROUND = 10           # seconds. The largest burst drains in half of that, despite the stream
CALL_OVERHEAD = 300  # bytes on a link besides the values: a key, headers and a certificate
PIPELINE_DEPTH = 8   # calls that a pipelined caller has in flight
FOLDER_KEYS = 8      # so few that calls meet on the same keys
MAX_FOLDER_BYTES = 3 << 20  # Its list fits into a burst on the narrowest link.
# These limits of each round bound a seed's CPU time. The stream keeps its rate, and ends early.
MAX_STREAM_BYTES, MAX_STREAM_CALLS, MAX_BURST_CALLS = 4_200_000, 200, 400


class Call(NamedTuple):
    due: float  # seconds after the start
    operation: str
    key: str    # or the prefix of a list
    size: int   # of the value that it sends
    cost: int   # the most bytes that it puts on one link


@dataclass
class Caller:
    port: str
    node: int      # to which it connects. The client library finds the others
    depth: int     # calls in flight
    session: bool  # whether its native writes use a session
    calls: list[Call] = field(default_factory=list)


def write(scenario: Scenario, seconds: float) -> list[Caller]:
    writer = _Writer(scenario)
    for start in range(START, int(seconds) + 1, ROUND):
        writer.add_round(start)
    for caller in writer.callers:
        caller.calls = sorted((call for call in caller.calls if call.due < seconds), key=lambda call: call.due)
    return writer.callers


class _Writer:
    """All values in a folder have one size, so the cost of a read is known in advance."""

    def __init__(self, scenario: Scenario) -> None:
        self._scenario = scenario
        self._chance = chance = random.Random(f"{scenario.seed}/script")
        self.callers = [Caller(port, chance.randint(1, scenario.members),
                               PIPELINE_DEPTH if chance.random() < scenario.pipelined_share else 1, chance.random() < 0.5)
                        for port in itertools.islice(itertools.cycle(scenario.ports), scenario.callers)]
        slots = [caller for caller in self.callers for _ in range(caller.depth)]
        self._turns = itertools.cycle(chance.sample(slots, len(slots)))
        self._puts: collections.Counter[str] = collections.Counter()  # by folder
        self._appends: collections.Counter[int] = collections.Counter()  # by size

    def add_round(self, start: float) -> None:
        end = self._add_stream(start)
        self._add_burst(start + self._chance.uniform(0, 0.3) * (end - start))

    def _add_stream(self, start: float) -> float:
        """Returns when it ends. Callers are idle half of the time, or late calls would add up to an unplanned burst."""
        scenario, due = self._scenario, start
        rate = scenario.stream_share * scenario.capacity
        pause = max(1 / scenario.stream_rate, 2 * scenario.write_latency / scenario.callers)
        left, largest = MAX_STREAM_BYTES, CALL_OVERHEAD + max(scenario.sizes)
        for _ in range(MAX_STREAM_CALLS):
            cost = self._add_call(next(self._turns), due, min(left, (start + ROUND - due) * rate, largest))
            if not cost:
                break
            left -= cost
            due += max(pause, cost / rate)
        return due

    def _add_burst(self, due: float) -> None:
        """Every caller gets a call, and then as many as fill its pipeline. Large puts make up for too few bytes."""
        left = self._scenario.burst_bytes
        turns = [*self.callers, *itertools.islice(self._turns, sum(caller.depth for caller in self.callers))][:MAX_BURST_CALLS]
        self._chance.shuffle(turns)
        for done, caller in enumerate(turns):
            left -= self._add_call(caller, due, left, large_put=left >= (len(turns) - done) * max(self._scenario.sizes))

    def _add_call(self, caller: Caller, due: float, max_cost: float, large_put: bool = False) -> int:
        """Falls back to a smaller size if necessary. Returns the cost, or 0 if nothing fits."""
        scenario, chance = self._scenario, self._chance
        name = chance.choice([name for name in scenario.operations if caller.port in OPERATIONS[name].ports])
        sizes = scenario.sizes if chance.random() < scenario.large_share else scenario.sizes[:chance.randint(1, 2)]
        if large_put:
            name, sizes = "put", scenario.sizes
        operation = OPERATIONS[name]
        for size in reversed(sizes):
            values = operation.sends + operation.returns * (_keys_of(size) if name == "list" else 1)
            cost = CALL_OVERHEAD + values * size
            if size <= operation.max_size and cost <= max_cost:
                caller.calls.append(Call(due, name, self._key(name, size, caller.port), size * operation.sends, cost))
                return cost
        return 0

    def _key(self, operation: str, size: int, port: str) -> str:
        """Puts fill a folder in turn, and other operations prefer the keys that have been put."""
        if operation == "increment":
            return f"counters/{self._chance.randrange(FOLDER_KEYS)}"
        if operation == "append":
            self._appends[size] += 1
            return f"logs/{size}/{self._appends[size] // (OPERATIONS[operation].max_size // size)}"
        # Keys of the etcd port lie under the history prefix, so the ports share their keys only if that is empty.
        folder = f"{ETCD if port == ETCD and self._scenario.history_prefix else 'values'}/{size}/"
        if operation == "list":
            return folder
        number = self._puts[folder] if operation == "put" else self._chance.randrange(self._puts[folder] or 1)
        self._puts[folder] += operation == "put"
        return f"{folder}{number % _keys_of(size)}"


def _keys_of(size: int) -> int:
    return min(FOLDER_KEYS, MAX_FOLDER_BYTES // size)
