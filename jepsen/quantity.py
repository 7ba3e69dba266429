"""Parses and formats command-line durations, with the syntax of client/common/quantity.h."""

import re

UNITS = {
    name: seconds
    for names, seconds in (
        ("us usec usecs microsecond microseconds", 1e-6),
        ("ms msec msecs millisecond milliseconds", 1e-3),
        ("s sec secs second seconds", 1),
        ("m min mins minute minutes", 60),
        ("h hr hrs hour hours", 3600),
    )
    for name in names.split()
}
PART = re.compile(r"\s*(\d+\.?\d*|\.\d+)\s*([a-z]*)\s*", re.ASCII)


def seconds(text: str, bare: bool = False) -> float:
    """Parses "500ms", "1.5 s" or "1m30s". A number without a unit means seconds if `bare` is set, and is rejected otherwise.
    Raises ValueError with the reason."""
    total, at = 0.0, 0
    typed = text.lower().strip()
    while at < len(typed) or not typed:
        part = PART.match(typed, at)
        if part and not part[2] and part[0].strip() == typed:
            if not bare:
                raise ValueError(f"'{text}' has no unit: write {text.strip()}ms or {text.strip()}s")
            return float(typed)
        if not part or part[2] not in UNITS:
            raise ValueError(f"'{text}' is not a duration such as 500ms, 1.5s or 2m (us, ms, s, m, h)")
        total, at = total + float(part[1]) * UNITS[part[2]], part.end()
    return total


def show(duration: float) -> str:
    """Formats a number of seconds in a form that seconds() parses."""
    return f"{duration:.6f}".rstrip("0").rstrip(".") + "s"
