"""Benchmarks watches: the delivery latency with 1,000 watchers, their cost in write throughput, and the memory of idle ones."""

import json
import statistics
from typing import Any

from cluster import ClusterError
from perf.command import peak_mib
from perf.state_rows import Row
from perf.systems import Quorate, run
from perf.verdict import Verdict, number

WATCHERS = 1000
RATE = 10_000  # all puts, per second
WATCHED_RATE = 100  # the part of RATE that goes to the watched key
IDLE_WATCHERS = 100_000
IDLE_SECONDS = 12  # each watch is answered and renewed every five seconds


def rate_of(result: Any) -> float:
    """Puts per second, up to the completion of the slowest one. An open loop counts every scheduled put, however late it is."""
    puts = result["ops"] + result.get("watchers", {}).get("puts", 0)
    return float(puts / (result["seconds"] + result["max_us"] / 1e6))


class Watch(Row):
    name = "watch"

    def measure(self, with_etcd: bool) -> None:
        with Quorate(self.options) as system:
            self.measure_idle(system)
            rounds = [self.one_round(system) for _ in range(self.options.runs)]
        self.figures |= {name: statistics.median(one[name] for one in rounds) for name in rounds[0]}

    def measure_idle(self, system: Quorate) -> None:
        node = system.cluster[system.cluster.leader_id()]
        self.bench(
            system,
            1 if self.options.quick else IDLE_SECONDS,
            100,
            ["--rate", 1, "--watchers", self.size(IDLE_WATCHERS), "--watched-rate", 0],
            before=["--node", node.id],
        )
        self.figures["idle_mib"] = peak_mib(node.process.pid)
        self.say(
            f"{self.size(IDLE_WATCHERS):,} idle watchers on one node, all woken at the end: "
            f"{self.figures['idle_mib']:.0f} MiB at most"
        )

    def one_round(self, system: Quorate) -> dict[str, float]:
        watchers = ["--watchers", WATCHERS, "--watched-rate", WATCHED_RATE]
        loads: list[list[Any]] = [["--rate", RATE], ["--rate", RATE - WATCHED_RATE, *watchers], [], watchers]
        alone, both, full_alone, full_both = (self.bench(system, self.options.seconds, 8, flags) for flags in loads)
        lag = both["watchers"]
        self.say(
            f"{WATCHERS:,} watchers: lag p50 {lag['p50_us'] / 1000:.1f} ms, p99 {lag['p99_us'] / 1000:.1f} ms. "
            f"Puts per second: {number(rate_of(both))} with watchers, {number(rate_of(alone))} without, "
            f"at full speed {number(rate_of(full_both))} and {number(rate_of(full_alone))}"
        )
        return {
            "p50_ms": lag["p50_us"] / 1000,
            "p99_ms": lag["p99_us"] / 1000,
            "kept_percent": 100 * rate_of(both) / rate_of(alone),
            "kept_at_full_speed_percent": 100 * rate_of(full_both) / rate_of(full_alone),
        }

    @staticmethod
    def bench(
        system: Quorate, seconds: float, connections: int, flags: list[Any], before: list[Any] | None = None
    ) -> Any:
        program, *words = system.command("put", 256, connections, seconds, warmup=1, flags=flags)
        result = json.loads(run([program, *(before or []), *words])[0])
        watchers = result.get("watchers")
        if watchers and (watchers["behind"] or watchers["error"]):
            raise ClusterError(f"some watchers missed changes: {json.dumps(watchers)}")
        return result

    def verdicts(self) -> list[Verdict]:
        figures = self.figures
        return [
            Verdict(self.name, f"{WATCHERS:,} watchers: p99 lag", figures["p99_ms"], 50, 25, True, " ms"),
            Verdict(self.name, f"throughput kept at {RATE:,} puts/s", figures["kept_percent"], 80, 95, unit=" %"),
            Verdict(
                self.name, "throughput kept at full speed", figures["kept_at_full_speed_percent"], None, 80, unit=" %"
            ),
            Verdict(
                self.name,
                f"memory with {self.size(IDLE_WATCHERS):,} idle watchers",
                figures["idle_mib"],
                200,
                100,
                True,
                " MiB",
            ),
        ]
