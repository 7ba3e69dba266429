"""The history and the read levels of the workloads of the etcd port."""

import quantity
from harness import HarnessError, USAGE

HISTORY_PREFIX = "etcd/"
RETENTION = "10s"  # Most watches can resume after a fault, and old versions are still removed during a test.
QUIET_RETENTION = "2s"  # of etcd-quiet, whose watches must outlast it
# Only a nemesis with small logs may make a node of etcd-quiet install a snapshot, because that excuses cancellations.
LARGE_LOGS = {"--log-retain": "256MiB", "--log-max": "1GiB"}


def parse_levels(text: str) -> list[tuple[str, int]]:
    """Returns each read level of --read as its name and its staleness bound in microseconds, or 0."""
    levels = []
    for word in text.split(","):
        name, _, bound = word.partition(":")
        try:
            if name != "bounded" and word not in ("strong", "session", "eventual"):
                raise ValueError("use strong, bounded:TIME, session or eventual")
            levels.append((name, round(quantity.seconds(bound) * 1e6) if name == "bounded" else 0))
        except ValueError as error:
            raise HarnessError(f"invalid read level '{word}': {error}", USAGE) from None
    return levels
