"""The steps of one seed. The seed determines the requests and the faults, but not their timing."""

import contextlib
import random

from differential.calls import ALL_KEYS
from differential.comparison import Difference
from differential.expiry import expire_lease
from differential.faults import Faults
from differential.first_revision import compare_first_revision
from differential.generator import BULK_KEYS, Generator
from differential.pair import Counts, Pair
from differential.stores import start_stores
from differential.watches import Watches
from differential.writers import write_concurrently
from etcd_client.chunks import ChunkError

ROUND = 100  # steps, of which these are special:
FAULT_BEGINS, LOG_OVERFLOWS, FAULT_ENDS, LEASE_EXPIRES, WRITERS_RUN = 20, 30, 50, 70, (10, 40, 90)
NOT_STREAMED = ("sort_", "min_", "max_")  # the fields of Range that RangeStream rejects


class Scenario:
    def __init__(self, pair: Pair, seed: int, prefix: str) -> None:
        self._pair, self._chance, self._bulk = pair, random.Random(seed), seed % 5 == 0
        self._generator = Generator(self._chance, pair.revisions, prefix, self._bulk)
        self._watches = Watches(pair, prefix)
        self._faults = Faults(pair, random.Random(f"faults {seed}"), first=seed - 1)

    def run(self, steps: int) -> None:
        self._watches.add({**ALL_KEYS, "prev_kv": True})
        for start in range(0, len(BULK_KEYS) if self._bulk else 0, 100):
            puts = [{"request_put": {"key": key, "value": key[-1:]}} for key in BULK_KEYS[start : start + 100]]
            self._pair.call("Txn", {"success": puts, "failure": []})
        for step in range(steps):
            try:
                self._special_step(step % ROUND)
                self._random_step()
            except (Difference, ChunkError) as difference:
                raise Difference(f"step {step}: {difference}") from difference
        self._faults.end()
        self._watches.compare()
        self._pair.call("Range", ALL_KEYS)
        self._pair.stores.cluster.check_alive()

    def close(self) -> None:
        self._faults.settle()
        self._watches.close()

    def _special_step(self, position: int) -> None:
        if position == FAULT_BEGINS:
            self._faults.begin()
        elif position == LOG_OVERFLOWS and self._chance.random() < 0.5:  # The faulty node will need a snapshot.
            for letter in b"abcdefgh":
                self._pair.call("Put", {"key": b"a/1", "value": bytes([letter]) * 60_000})
            self._pair.call("Put", {"key": b"a/1"})
        elif position == FAULT_ENDS:
            self._faults.end()
        elif position == LEASE_EXPIRES:
            expire_lease(self._pair, self._generator, meanwhile=self._begin_settled_fault)
            self._faults.end()
        elif position in WRITERS_RUN:
            self._faults.settle()
            write_concurrently(self._pair, self._generator)

    def _begin_settled_fault(self) -> None:
        self._faults.begin()
        self._faults.settle()

    def _random_step(self) -> None:
        choice, read = self._chance.random(), self._generator.range()
        method, request = self._generator.call()
        if choice < 0.06 or method == "Compact":
            self._faults.settle()  # A watch would wait at a node that has just been cut off.
        if choice < 0.04:
            self._watches.add(self._generator.watch())
        elif choice < 0.05:
            self._watches.cancel_one(self._chance)
        if 0.05 <= choice < 0.06 or method == "Compact":  # A compaction would cancel the watches that happen to lag.
            self._watches.compare()
        self._pair.call(method, request)
        if 0.6 < choice <= 0.8:
            self._pair.call(
                "RangeStream", {name: value for name, value in read.items() if not name.startswith(NOT_STREAMED)}
            )
        if choice > 0.8 and self._faults.isolated:
            self._pair.read_at_faulty_node(self._faults.isolated, read)


def run_seed(seed: int, steps: int, counts: Counts, bug: str = "") -> None:
    """Raises Difference or Inconclusive. Every third seed uses a history prefix, and every fifth many keys and large values.

    `bug` names an injected bug of quorated-controls.
    """
    prefix = "" if seed % 3 else "etcd/"
    timing = random.Random(f"timing {seed}")  # Retries draw from it, so that they do not change the later requests.
    with start_stores(prefix, timing, bug) as stores:
        compare_first_revision(stores)
        with contextlib.closing(Scenario(Pair(stores, timing, counts), seed, prefix)) as scenario:
            scenario.run(steps)
