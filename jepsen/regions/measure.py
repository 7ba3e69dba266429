"""Runs every operation from every region. The regions run the same operation at the same time, to keep a run short."""

import contextlib
import random
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, Iterator

from cluster import Cluster
from net.profile import Placement
from regions.operations import GLOBAL_PUT, LOCAL_READS, LOCK, OWN_WRITE, PUT, READS, Operation
from regions.probe import Probe, Sample
from regions.results import Measurement, Round, summarize

MAX_ERRORS = 3  # ends the calls of one operation, because each may take a whole timeout
MAX_PAUSE = 0.04  # seconds between calls, random so that they do not fall in step with heartbeats


class Measurer:
    """Measures one round, with a new client in each region."""

    def __init__(self, cluster: Cluster, placement: Placement, leader: int, samples: int) -> None:
        self._cluster, self._placement, self._leader, self._samples = cluster, placement, leader, samples
        self._measurements: list[Measurement] = []
        self._errors: list[str] = []

    def run(self, progress: Callable[[str], None]) -> Round:
        regions, term = self._placement.profile.regions, self._cluster[self._leader].says("term")
        # The probes exit first, which ends the pool's work after Ctrl-C.
        with ThreadPoolExecutor(len(regions)) as pool, contextlib.ExitStack() as stack:
            probes = [stack.enter_context(Probe(self._cluster, region)) for region in regions]

            def everywhere(title: str, work: Callable[[Probe], None]) -> None:
                progress(title)
                list(pool.map(work, probes))

            everywhere("Connect", self._warm_up)
            for read in (*READS, *LOCAL_READS):
                if any(read.node_for(self._placement, region) is not None for region in regions):
                    with self._background_writes() if read.during_writes else contextlib.nullcontext():
                        everywhere(read.title, lambda probe: self._read(probe, read))
            everywhere(f"{PUT.title}, and {OWN_WRITE.title.lower()}", self._put_and_read)
            everywhere(LOCK.title, self._lock)
            everywhere(GLOBAL_PUT.title, self._put_global)
        problems = [
            f"{error} ({count} {'call' if count == 1 else 'calls'})" for error, count in Counter(self._errors).items()
        ]
        if self._cluster[self._leader].says("term") != term:
            problems.append(
                "The leader changed during the measurement, so the figures are unreliable. See the node logs"
            )
        self._measurements.sort(key=lambda one: regions.index(one.region))
        return Round(
            self._leader,
            self._placement.region_of(self._leader),
            {region: self._placement.round_trip_ms(region, self._leader) for region in regions},
            self._measurements,
            problems,
        )

    def _warm_up(self, probe: Probe) -> None:
        """Lets the client connect and find the leader. Only failures are reported."""
        key = probe.region
        self._note_errors(
            "Connect",
            probe,
            probe.call(
                f"put {GLOBAL_PUT.prefix}{key} 0", f"put {key} 0", f"get {key} eventual", *[f"get {key} strong"] * 2
            ),
        )

    def _read(self, probe: Probe, read: Operation) -> None:
        node = read.node_for(self._placement, probe.region)
        if node is not None:
            calls = self._repeat(lambda _: probe.call(f"get {read.prefix}{probe.region} {read.level} {node}"))
            self._record(read, probe, [got for got, in calls])

    def _put_and_read(self, probe: Probe) -> None:
        def once(number: int) -> list[Sample]:
            put, got = probe.call(f"put {probe.region} {number}", f"get {probe.region} session")
            if not put.error and not got.error and got.value != str(number):
                got = Sample(error=f"the read returned {got.value} after the client wrote {number}")
            return [put, got]

        calls = self._repeat(once)
        self._record(PUT, probe, [put for put, _ in calls])
        self._record(OWN_WRITE, probe, [got for _, got in calls])

    def _put_global(self, probe: Probe) -> None:
        calls = self._repeat(lambda number: probe.call(f"put {GLOBAL_PUT.prefix}{probe.region} {number}"))
        self._record(GLOBAL_PUT, probe, [put for put, in calls])

    def _lock(self, probe: Probe) -> None:
        calls = self._repeat(lambda number: probe.call(f"lock locks/{self._leader}/{probe.region}/{number}"))
        self._record(LOCK, probe, [lock for lock, in calls])

    def _repeat(self, once: Callable[[int], list[Sample]]) -> list[list[Sample]]:
        calls: list[list[Sample]] = []
        while len(calls) < self._samples and sum(any(one.error for one in call) for call in calls) < MAX_ERRORS:
            time.sleep(random.uniform(0, MAX_PAUSE))
            calls.append(once(len(calls) + 1))
        return calls

    @contextlib.contextmanager
    def _background_writes(self) -> Iterator[None]:
        """Keeps one write in flight at all times."""
        done = threading.Event()
        with ThreadPoolExecutor(1) as pool, Probe(self._cluster, self._placement.region_of(self._leader)) as probe:

            def write() -> None:
                self._note_errors("Background put", probe, probe.call("put background 0"))

            def keep_writing() -> None:
                while not done.is_set():
                    write()

            write()  # connects before the reads begin
            writer = pool.submit(keep_writing)
            try:
                yield
            finally:
                done.set()
            writer.result()

    def _record(self, operation: Operation, probe: Probe, samples: list[Sample]) -> None:
        self._note_errors(operation.title, probe, samples)
        limit_ms = operation.limit_ms(self._placement, probe.region)
        self._measurements.append(summarize(operation, probe.region, limit_ms, samples))

    def _note_errors(self, title: str, probe: Probe, samples: list[Sample]) -> None:
        self._errors.extend(
            [f"{title} from {probe.region} failed: {sample.error}" for sample in samples if sample.error]
        )
