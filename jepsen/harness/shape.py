"""The options of a test that shape its cluster and its values. `search --for` chooses them by the seed."""

import argparse
import dataclasses
import re
from collections.abc import Callable
from dataclasses import dataclass

import quantity
from cluster import Cluster
from harness import workloads

MAX_BYTES = 256 << 10  # A compare-and-set carries two values, which must fit into one request.
# A follower's window and the leader's cache follow the size of a batch. They must still carry the load of a test.
WINDOW_BATCHES, WINDOW_VALUES, MIN_WINDOW = 16, 4, 1024
CACHED_BATCHES = 4
# These promise a majority that a learner would break, or turn the learner into a voter.
NEED_ONLY_VOTERS = ("bridge", "star", "members", "replace-all")


@dataclass(frozen=True)
class Shape:
    """Each field is an option of the same name. None leaves the default."""

    learners: int | None = None
    lease_reads: str | None = None
    election_timeout: float | None = None
    value_bytes: int | None = None
    batch_bytes: int | None = None

    @classmethod
    def of(cls, options: argparse.Namespace) -> "Shape":
        return cls(**{field.name: getattr(options, field.name) for field in dataclasses.fields(cls)})

    @property
    def changes_nodes(self) -> bool:
        return dataclasses.replace(self, value_bytes=None) != Shape()

    def arguments(self) -> list[str]:
        values = dataclasses.asdict(self) | {
            "election_timeout": self.election_timeout and quantity.show(self.election_timeout)
        }
        return [word for name, value in values.items() if value for word in (f"--{name.replace('_', '-')}", str(value))]

    def configure(self, cluster: Cluster, distant: bool) -> None:
        """Call this before the nodes start. `distant` nodes need their whole window to keep up."""
        variables: dict[str, object] = {"QUORATE_LEASE_READS": self.lease_reads}
        if self.election_timeout:
            variables["QUORATE_ELECTION_TIMEOUT"] = quantity.show(self.election_timeout)
        if self.batch_bytes:
            window = max(MIN_WINDOW, WINDOW_BATCHES * self.batch_bytes, WINDOW_VALUES * (self.value_bytes or 0))
            variables |= {
                "JEPSEN_APPEND_BYTES": self.batch_bytes,
                "JEPSEN_CACHED_BYTES": CACHED_BATCHES * self.batch_bytes,
                "JEPSEN_WINDOW_BYTES": None if distant else window,
            }
        for node in cluster:
            node.environment |= {name: str(value) for name, value in variables.items() if value}
        cluster.learners = set(sorted(cluster.nodes, reverse=True)[: self.learners or 0])


def demote_learners(cluster: Cluster) -> None:
    for node in sorted(cluster.learners):
        cluster.administer("member", "demote", str(node))
    cluster.wait_ready()


def parse_size(text: str) -> int:
    match = re.fullmatch(r"(\d{1,9})(KiB)?", text, re.ASCII)
    if not match or (size := int(match[1]) << (10 if match[2] else 0)) > MAX_BYTES:
        raise argparse.ArgumentTypeError(
            f"'{text}' is not a size such as 100 or 16KiB, of at most {MAX_BYTES >> 10}KiB"
        )
    return size


def add_options(parser: argparse.ArgumentParser, parse_timeout: Callable[[str], float]) -> None:
    parser.add_argument(
        "--learners", type=int, choices=range(3), metavar="N", help="add this many learners, 0 to 2 (default: 0)"
    )
    parser.add_argument(
        "--lease-reads", choices=("on", "off"), help="serve strong reads under a leader lease (default: off)"
    )
    parser.add_argument(
        "--election-timeout",
        type=parse_timeout,
        metavar="TIME",
        help="set the nodes' election timeout, 200ms to 1s (default: 500ms)",
    )
    parser.add_argument(
        "--value-bytes",
        type=parse_size,
        metavar="SIZE",
        help=f"pad the values of {', '.join(workloads.accepting('--value-bytes'))} "
        "to at most this size (default: 0)",
    )
    parser.add_argument(
        "--batch-bytes",
        type=parse_size,
        metavar="SIZE",
        help="limit Raft's appends to this size, and shrink its "
        "window and cache with them. 1 sends single entries (default: 0, the server's limits)",
    )
