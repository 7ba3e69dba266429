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


def choose(seed: int, node: int, with_buffers: bool) -> dict[str, str]:
    chance = random.Random(f"{seed}/settings/{node}")
    choices = {**PACES, **(BUFFERS if with_buffers else {})}
    return {flag: value for flag, values in choices.items() if (value := chance.choice(values))}
