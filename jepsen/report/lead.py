"""The violation that a report leads with.

Choosing it takes the whole history. The report therefore repeats it in its <head>, where a list of runs can read it quickly.
"""

import html
import re
from pathlib import Path

from report import causes

HEAD_BYTES = 64 << 10
TAG = re.compile(r'<meta name="description" content="([^"]*)">')


def sentence(results: causes.Json, violations: list[causes.Json]) -> str:
    """`violations` are in the order of causes.worst_first(). The sentence is empty if no check failed."""
    cause = next(iter(causes.found(results)), None)
    return "" if cause is None else causes.evidence(results, violations, cause)


def tag(said: str) -> str:
    return said and f'<meta name="description" content="{html.escape(said)}">'


def of_report(page: Path) -> str:
    """Empty if the page is missing or has no violation."""
    try:
        with open(page, "rb") as file:
            found = TAG.search(file.read(HEAD_BYTES).decode(errors="replace"))
    except OSError:
        return ""
    return html.unescape(found[1]) if found else ""
