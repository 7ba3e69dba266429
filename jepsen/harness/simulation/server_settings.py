"""The settings of quorated that must make no difference to clients, beyond its storage sizes. The seed chooses them by node.

tests/whole/settings_test.py fails for a flag that is neither varied nor excused.
"""

import random

# None is the default. The values stay within the time that the checkers allow for recovery.
PACES = {
    "--heartbeat": (None, None, "20ms", "40ms"),
    "--snapshot-rate": (None, "8MiB", "1GiB"),
    "--verify-rate": (None, "16MiB"),
    "--slow-request": (None, None, "5ms", "1h"),
}
BUFFERS = {
    "--watch-bytes": (None, "4KiB", "16KiB", "256KiB"),  # A watcher overruns the smaller ones during one fault.
    "--memory": (None, "512MiB"),
    "--max-client-bytes": (None, "32MiB"),
    "--max-in-flight-bytes": (None, "4MiB"),
}
GATEWAY_THREADS = ("1", "2", "4", "4")  # A simulated machine has two cores, so its default is 1.
CHANGE_BYTES = 128  # about what a change with a short value takes of --watch-bytes
MAX_WATCH_KIBIBYTES = 16 << 10  # the default of the smallest --memory


def choose(seed: int, node: int, with_buffers: bool, value_bytes: int | None = None) -> dict[str, str]:
    chance = random.Random(f"{seed}/settings/{node}")
    choices = {**PACES, **(BUFFERS if with_buffers else {})}
    chosen = {flag: value for flag, values in choices.items() if (value := chance.choice(values))}
    if value_bytes and (size := chosen.get("--watch-bytes")):
        chosen["--watch-bytes"] = _scale_for_values(size, value_bytes)
    return chosen


def choose_gateway_threads(seed: int, node: int) -> dict[str, str]:
    return {"--gateway-threads": random.Random(f"{seed}/gateway-threads/{node}").choice(GATEWAY_THREADS)}


def _scale_for_values(size: str, value_bytes: int) -> str:
    """Keeps the number of changes. Watches of a buffer with only a few would rightly fail even without a fault."""
    kibibytes = int(size.removesuffix("KiB")) * (1 + value_bytes // CHANGE_BYTES)
    return f"{min(kibibytes, MAX_WATCH_KIBIBYTES)}KiB"
