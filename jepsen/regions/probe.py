"""A client of the C++ library in one region. quorate-latency times its calls, so Python adds no latency."""

import contextlib
import subprocess
from dataclasses import dataclass

from cluster import Cluster, ClusterError
from processes import BIN, DIE_WITH_PARENT, spawn


@dataclass(frozen=True)
class Sample:
    error: str = ""
    latency_ms: float = 0
    node: int | None = None  # the node that answered
    age_ms: float | None = None  # from the freshness certificate
    value: str = ""


def parse_sample(line: str) -> Sample:
    outcome, _, rest = line.strip().partition(" ")
    if outcome != "ok":
        return Sample(error=rest)
    latency, node, age, value = rest.split(" ", 3)
    return Sample(
        latency_ms=int(latency) / 1000,
        node=None if node == "-" else int(node),
        age_ms=None if age == "-" else int(age) / 1000,
        value=value,
    )


class Probe:
    """A context manager. Only one thread may make calls."""

    def __init__(self, cluster: Cluster, region: str) -> None:
        self.region = region
        command = [
            *DIE_WITH_PARENT,
            str(BIN / "quorate-latency"),
            cluster.endpoints(),
            cluster.network.client_routes[region],
        ]
        self._process = spawn(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __enter__(self) -> "Probe":
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.wait()
        with contextlib.suppress(OSError):
            self._process.stdin.close()
        self._process.stdout.close()

    def call(self, *calls: str) -> list[Sample]:
        """Makes the calls one after the other, without a pause between them."""
        try:
            print(*calls, sep="\n", file=self._process.stdin, flush=True)
            lines = [self._process.stdout.readline() for _ in calls]
        except (OSError, ValueError):
            lines = [""]
        if not all(lines):
            raise ClusterError(f"the client in region {self.region} exited with code {self._process.wait()}")
        return [parse_sample(line) for line in lines]
