"""The stalls and delays that a seed chooses. Each test on virtual time imports this file, so its imports must stay cheap."""

import random
from dataclasses import dataclass, replace

# For a thread of each node, the share of its calls at which it stalls. The event loops make far more calls than the others.
SLOW_ONE_IN = {
    "": 0,
    "main": 300,
    "etcd": 300,
    "http": 100,
    "log": 8,
    "apply": 30,
    "read": 30,
    "flush": 30,
    "snapshot": 30,
    "prepare": 8,
    "verify": 30,
    "reclaim": 8,
}


@dataclass(frozen=True)
class Conditions:
    """jepsen/simulator/world/world.h explains the fields."""

    seed: int
    preempt_one_in: int
    stall_one_in: int
    slow_thread: str
    slow_one_in: int
    latency_us: int
    sync_us: int
    window: int
    late_one_in: int = 2_000

    def without_stalls(self) -> "Conditions":
        """For a test that judges latency, which the stalls would distort."""
        return replace(self, stall_one_in=0, slow_thread="", slow_one_in=0)

    def describe(self) -> str:
        stalls = f"one stall in {self.stall_one_in:,} calls" if self.stall_one_in else "no stalls"
        return (
            f"simulated with {self.latency_us} µs of latency, fsyncs of {self.sync_us} µs, TCP windows of "
            f"{self.window >> 10} KiB, {stalls}, and "
            + (f"a slow {self.slow_thread} thread" if self.slow_thread else "no slow thread")
        )


def of_seed(seed: int) -> Conditions:
    chance = random.Random(f"{seed}/conditions")
    slow = chance.choice(list(SLOW_ONE_IN))
    return Conditions(
        seed,
        preempt_one_in=4 << chance.randrange(6),
        stall_one_in=500 << chance.randrange(6),
        slow_thread=slow,
        slow_one_in=SLOW_ONE_IN[slow],
        latency_us=25 << chance.randrange(5),
        sync_us=100 << chance.randrange(6),
        window=32_768 << chance.randrange(6),
    )
