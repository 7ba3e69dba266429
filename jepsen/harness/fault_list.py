"""The syntax of --faults, an explicit schedule: NAME@FROM-UNTIL/TAG,... The tag and the seed determine a fault's victims."""

import re
from collections.abc import Iterable

from harness import HarnessError, USAGE
from names import unknown
from nemesis import Event, REGISTRY

NONE = "none"
FAULT = re.compile(r"([\w-]+)@(\d{1,7}(?:\.\d+)?)-(\d{1,7}(?:\.\d+)?)(?:/([\w/-]+))?", re.ASCII)


def parse(text: str, seed: int) -> list[Event]:
    events = []
    for number, word in enumerate([] if text == NONE else text.split(",")):
        match = FAULT.fullmatch(word.strip())
        if not match or float(match[2]) >= float(match[3]):
            raise HarnessError(
                f"invalid fault '{word}': give its start and end in seconds, as in kill-leader@2-3.5", USAGE
            )
        if match[1] not in REGISTRY:
            raise HarnessError(unknown("nemesis", match[1], REGISTRY), USAGE)
        events.append(Event(float(match[2]), float(match[3]), match[1], f"{seed}/{match[4] or number}"))
    return events


def show(events: Iterable[Event]) -> str:
    return ",".join(f"{one.name}@{one.at:.10g}-{one.until:.10g}/{one.seed.partition('/')[2]}" for one in events) or NONE


def check(events: list[Event], seconds: float) -> None:
    """Faults of one kind would undo each other if they overlapped."""
    latest: dict[str, Event] = {}
    for event in sorted(events, key=lambda one: one.at):
        kind = REGISTRY[event.name]
        if event.at >= seconds:
            raise HarnessError(f"{event.name} would start after the end of the test: increase --time", USAGE)
        for lane in sorted(kind.lanes()):
            if (other := latest.get(lane)) and other.until > event.at:
                raise HarnessError(
                    f"{other.name} and {event.name} are faults of one kind, so they must not overlap", USAGE
                )
            latest[lane] = event
