"""The neighbour's process. It runs one burst after another, until all are done or it is killed."""

import itertools
import random
import time

from harness.neighbours.bursts import Burst
from harness.neighbours.journal import Journal
from harness.neighbours.stock import Stock
from harness.neighbours.traffic import Traffic

RETRY_PAUSE = 0.3  # seconds
START_DELAY = 3.0  # seconds in which the bystanders acquire what they hold, and show their undisturbed throughput
OVERLAP_CHANCE = 0.2  # that a burst continues during the next one, unless the bursts were selected


def start(burst: Burst) -> str:
    """A burst waits for the end of an outage, so that faults do not skip it."""
    while True:
        try:
            return burst.start()
        except OSError:
            time.sleep(RETRY_PAUSE)


def finish(journal: Journal, number: int, traffic: Traffic) -> None:
    traffic.stop()
    journal.record("burst-end", number=number, sent=traffic.sent, replies=traffic.replies)
    if traffic.crashes:
        raise RuntimeError(traffic.crashes[0])


def main() -> None:
    journal = Journal("neighbour")
    settings = journal.settings
    running: list[tuple[int, Traffic]] = []
    time.sleep(START_DELAY)
    for number, name in enumerate(
        settings["bursts"] if settings["selected"] else itertools.cycle(settings["bursts"]), 1
    ):
        chance = random.Random(
            f"{settings['seed']}/{name}"
        )  # A burst makes the same choices when it is selected alone.
        overlaps = chance.random() < OVERLAP_CHANCE and not settings["selected"] and not running
        traffic = Traffic(settings["nodes"], settings["certs"], random.Random(chance.random()))
        running.append((number, traffic))
        journal.record("burst", number=number, name=name)
        detail = start(Burst(name, traffic, Stock(chance, settings["scale"], bool(settings["certs"]))))
        journal.record("burst-detail", number=number, detail=detail)
        time.sleep(0 if name.endswith("-operations") else settings["seconds"])
        while running and not overlaps:
            finish(journal, *running.pop())


if __name__ == "__main__":
    main()
