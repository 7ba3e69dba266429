"""Turns a scenario into the timed calls of each caller. The script depends on no reply, so every release gets the same load.

The load comes in rounds, each with a stream and one burst. A shorter test runs the beginning of a longer test's script.
"""

import collections
import itertools
import random
from dataclasses import dataclass, field
from typing import NamedTuple

from harness.everyday import counts, recipes
from harness.everyday.hidden import KINDS, RANGE_KEYS, Stock
from harness.everyday.scenario import ALL_OPERATIONS, ETCD, GLOBAL_FOLDER, HTTP, NATIVE, OPERATIONS, Scenario

START = 1  # seconds before the first round, in which the leases and locks are acquired
ROUND = 10  # seconds. The largest burst drains in half of that, despite the stream
CALL_OVERHEAD = 300  # bytes on a link besides the values: a key, headers and a certificate
PIPELINE_DEPTH = 8  # calls that a pipelined caller has in flight
FOLDER_KEYS = 8  # so few that calls meet on the same keys
MAX_FOLDER_BYTES = 3 << 20  # Its list fits into a burst on the narrowest link.
# These limits of each round bound a seed's CPU time. The stream keeps its rate, and ends early.
MAX_STREAM_BYTES, MAX_BURST_CALLS = 4_200_000, 400
MAX_BURST_WORK = 2.0  # ceilings of hidden work
# The stock that a stream and a burst may consume, in ceilings. A service's burst can take over 8 MB.
CONSUMABLE, SERVICE_CONSUMABLE = (0.1, 0.1), (0.1, 0.7)


class Call(NamedTuple):
    due: float  # seconds after the start
    operation: str
    key: str  # or the prefix of a range
    size: int  # of the value that it sends
    idempotency_key: str = ""
    cost: int = 0  # the most bytes that it puts on one link
    work: float = 0  # the most that is hidden in the stored data, in ceilings
    stock: Stock | None = None  # what it expects at its key


@dataclass
class Caller:
    port: str
    node: int  # to which it connects. The client library finds the others
    depth: int  # calls in flight
    session: bool  # whether its native writes use a session
    calls: list[Call] = field(default_factory=list)


def write(scenario: Scenario, seconds: float) -> list[Caller]:
    writer = _Writer(scenario)
    for start in range(START, int(seconds) + 1, ROUND):
        writer.add_round(start)
    if scenario.counts:
        writer.callers += _puts_and_counts(scenario, scenario.counts)
    for caller in writer.callers:
        caller.calls = sorted((call for call in caller.calls if call.due < seconds), key=lambda call: call.due)
    return writer.callers


def stock_of(callers: list[Caller]) -> dict[str, Stock]:
    """What must be stored before the load, by key or prefix."""
    return {call.key: call.stock for caller in callers for call in caller.calls if call.stock}


def _choose_callers(scenario: Scenario, chance: random.Random) -> list[Caller]:
    callers = [
        Caller(
            port,
            chance.randint(1, scenario.members),
            PIPELINE_DEPTH if chance.random() < scenario.pipelined_share else 1,
            chance.random() < 0.5,
        )
        for port in itertools.islice(itertools.cycle(scenario.ports), scenario.callers)
    ]
    if not scenario.service_port:
        return callers
    # An HTTP connection executes one call at a time, so that service has a pool of them.
    node, depth = chance.randint(1, scenario.members), 1 if scenario.service_port == HTTP else scenario.service_depth
    return callers + [
        Caller(scenario.service_port, node, depth, chance.random() < 0.5)
        for _ in range(scenario.service_depth // depth)
    ]


def _puts_and_counts(scenario: Scenario, load: counts.Counts) -> list[Caller]:
    """One caller sends a steady stream of puts. All counts are due at once, so their callers keep them in flight."""
    chance = random.Random(f"{scenario.seed}/counts")
    node, session = chance.randint(1, scenario.members), chance.random() < 0.5
    puts = [
        Call(START + number / counts.PUT_RATE, "put", counts.PUT_KEY, 1, cost=CALL_OVERHEAD)
        for number in range((counts.SECONDS_ALONE + counts.SECONDS_BESIDE) * counts.PUT_RATE)
    ]
    count = Call(START + counts.SECONDS_ALONE, "count", counts.RANGE, 1, cost=CALL_OVERHEAD, stock=load.stock)
    depth = 1 if load.port == HTTP else load.depth
    connections = load.in_flight // depth
    return [
        Caller(NATIVE, node, counts.PUT_DEPTH, False, puts),
        *(Caller(load.port, node, depth, session, [count] * (load.total // connections)) for _ in range(connections)),
    ]


class _Budget(NamedTuple):
    """The limits of the next call."""

    cost: float
    work: float
    hidden_share: float  # the chance that it visits the stock
    large_put: bool = False  # It must be the largest put that fits.


class _Writer:
    """All values in a folder have one size, so the cost of a read is known in advance."""

    def __init__(self, scenario: Scenario) -> None:
        self._scenario = scenario
        self._chance = chance = random.Random(f"{scenario.seed}/script")
        self.callers = _choose_callers(scenario, chance)
        slots = [caller for caller in self.callers for _ in range(caller.depth)]
        self._turns = itertools.cycle(chance.sample(slots, len(slots)))
        self._puts: collections.Counter[str] = collections.Counter()  # by folder
        self._appends: collections.Counter[int] = collections.Counter()  # by size
        self._numbers = itertools.count()  # make keys unique
        self._consumable = 0.0  # the stock that the current stream or burst may still consume, in ceilings

    def add_round(self, start: float) -> None:
        for_stream, for_burst = SERVICE_CONSUMABLE if self._scenario.service_port else CONSUMABLE
        self._consumable = for_stream
        end = self._add_stream(start)
        self._consumable += for_burst
        self._add_burst(start + self._chance.uniform(0, 0.3) * (end - start))
        if self._scenario.main_recipe:
            self._add_clean_up(self._add_recipes(start, self._scenario.main_recipe))

    def _add_recipes(self, start: float, main: recipes.Recipe) -> float:
        """Returns when they end. They stay below the seed's share of the ceiling."""
        scenario, chance, due = self._scenario, self._chance, start
        while due < start + recipes.SECONDS:
            caller = next(self._turns)
            offered = [one for one in recipes.RECIPES if caller.port in ALL_OPERATIONS[one.operation].ports]
            recipe = main if main in offered and chance.random() < recipes.MAIN_SHARE else chance.choice(offered)
            cost = CALL_OVERHEAD + recipe.returns * (CALL_OVERHEAD + recipes.TASKS.size)
            caller.calls.append(
                Call(due, recipe.operation, recipe.key, size=1, cost=cost, work=recipe.work, stock=recipe.stock)
            )
            due += max(1 / recipes.MAX_RATE, recipe.work * scenario.commit_round_trip / scenario.ceiling_share)
        return due

    def _add_clean_up(self, due: float) -> None:
        """The service's small writes follow on the same connection."""
        calls, prefix = self.callers[-1].calls, f"cache/{next(self._numbers)}/"
        calls.append(Call(due, "clean-up", prefix, 1, cost=CALL_OVERHEAD, work=recipes.CACHE.work, stock=recipes.CACHE))
        for number in range(recipes.WRITES_AFTER_CLEAN_UP):
            calls.append(Call(due, "put", f"settings/{number}", 1, cost=CALL_OVERHEAD))

    def _add_stream(self, start: float) -> float:
        """Returns when it ends. Callers are idle half of the time, or late calls would add up to an unplanned burst."""
        scenario, due = self._scenario, start
        rate, work_rate = scenario.stream_share * scenario.capacity, scenario.ceiling_share / scenario.commit_round_trip
        latency = scenario.write_latency + scenario.global_share * scenario.global_delay
        pause = max(1 / scenario.stream_rate, 2 * latency / (scenario.service_depth or scenario.callers))
        left, largest = MAX_STREAM_BYTES, CALL_OVERHEAD + scenario.largest_value
        rested = start  # Each call with hidden work is followed by enough time without any.
        for _ in range(scenario.stream_calls):
            remaining = start + ROUND - due
            budget = _Budget(
                min(left, remaining * rate, largest),
                remaining * work_rate if due >= rested else 0,
                scenario.stream_hidden_share,
            )
            call = self._add_call(next(self._turns), due, budget)
            if not call:
                break
            left -= call.cost
            rested = max(rested, due + call.work / work_rate)
            due += max(pause, call.cost / rate)
        return due

    def _add_burst(self, due: float) -> None:
        """Every caller gets a call, and then as many as fill its pipeline. Large puts make up for too few bytes."""
        scenario = self._scenario
        left, work = scenario.burst_bytes, MAX_BURST_WORK
        turns = [*self.callers, *itertools.islice(self._turns, sum(caller.depth for caller in self.callers))][
            :MAX_BURST_CALLS
        ]
        self._chance.shuffle(turns)
        for done, caller in enumerate(turns):
            large_put = scenario.large_share > 0 and left >= (len(turns) - done) * max(scenario.sizes)
            budget = _Budget(left, work, 0 if large_put else scenario.burst_hidden_share, large_put)
            if call := self._add_call(caller, due, budget):
                left, work = left - call.cost, work - call.work

    def _add_call(self, caller: Caller, due: float, budget: _Budget) -> Call | None:
        """Returns None if nothing fits."""
        scenario, chance = self._scenario, self._chance
        prefix = scenario.root + GLOBAL_FOLDER if chance.random() < scenario.global_share else ""
        call = self._hidden_call(caller.port, due, prefix, budget) if chance.random() < budget.hidden_share else None
        call = call or self._plain_call(caller.port, due, prefix, budget)
        if not call:
            return None
        if OPERATIONS[call.operation].writes and caller.port != ETCD and chance.random() < scenario.idempotent_share:
            call = call._replace(idempotency_key=f"call-{next(self._numbers)}")
        caller.calls.append(call)
        return call

    def _hidden_call(self, port: str, due: float, global_prefix: str, budget: _Budget) -> Call | None:
        scenario = self._scenario
        kind = KINDS[self._chance.choice(scenario.hidden_kinds)]
        operation = OPERATIONS[kind.operation]
        stock = Stock(keys=self._chance.choice(RANGE_KEYS)) if kind.ranged else Stock(size=scenario.document_size)
        cost, consumed = CALL_OVERHEAD + operation.returns * stock.size, kind.consumes * stock.work
        if port not in operation.ports or cost > budget.cost or stock.work > budget.work or consumed > self._consumable:
            return None
        self._consumable -= consumed
        name = next(self._numbers) if kind.consumes else "shared"
        key = (global_prefix or scenario.root) + (
            f"ranges/{stock.keys}/{name}/" if kind.ranged else f"documents/{name}"
        )
        return Call(due, kind.operation, key, size=int(operation.sends), cost=cost, work=stock.work, stock=stock)

    def _plain_call(self, port: str, due: float, global_prefix: str, budget: _Budget) -> Call | None:
        """Falls back to a smaller size if necessary."""
        scenario, chance = self._scenario, self._chance
        names = (*scenario.operations, "local-get") if global_prefix else scenario.operations
        name = chance.choice([name for name in names if port in OPERATIONS[name].ports])
        sizes = scenario.sizes if chance.random() < scenario.large_share else scenario.sizes[: chance.randint(1, 2)]
        if budget.large_put:
            name, sizes = "put", scenario.sizes
        operation = OPERATIONS[name]
        for size in reversed(sizes):
            values = operation.sends + operation.returns * (_keys_of(size) if name == "list" else 1)
            cost = CALL_OVERHEAD + values * size
            work = Stock(size).work if name in ("delete", "take") else 0  # Other writes send as much as they find.
            if size <= operation.max_size and cost <= budget.cost and work <= budget.work:
                return Call(
                    due, name, self._key(name, size, port, global_prefix), size * operation.sends, cost=cost, work=work
                )
        return None

    def _key(self, operation: str, size: int, port: str, global_prefix: str) -> str:
        """Puts fill a folder in turn, and other operations prefer the keys that have been put."""
        if operation == "increment":
            return f"{global_prefix}counters/{self._chance.randrange(FOLDER_KEYS)}"
        if operation == "append":
            self._appends[size] += 1
            return f"{global_prefix}logs/{size}/{self._appends[size] // (OPERATIONS[operation].max_size // size)}"
        # Keys of the etcd port lie under the history prefix, so the ports share their keys only if that is empty.
        folder = f"{global_prefix}{ETCD if port == ETCD and self._scenario.history_prefix else 'values'}/{size}/"
        if operation == "list":
            return folder
        number = self._puts[folder] if operation == "put" else self._chance.randrange(self._puts[folder] or 1)
        self._puts[folder] += operation == "put"
        return f"{folder}{number % _keys_of(size)}"


def _keys_of(size: int) -> int:
    return min(FOLDER_KEYS, MAX_FOLDER_BYTES // size)
