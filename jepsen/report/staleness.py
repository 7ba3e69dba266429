"""How old each read was, measured from outside, beside what it promised.

A read of the state at index i was at least as old as the time since anyone was first *shown* an index above i, by an
acknowledged write or by another read: what has been shown was committed. The checker measures the same.
A strong-local read that its node answered alone vouches only for its own key, so only the writes of that key count.
"""

import math
from bisect import bisect_left, bisect_right
from itertools import accumulate

from report.evidence import NOT_WRITES
from report.history import LEVELS, count

BINS_PER_DECADE = 6
FIRST_US = 100  # below: one bin
DECADES = 6  # 100 us .. 100 s
BINS = DECADES * BINS_PER_DECADE + 2
NO_AGE, ANY_REPLY, LAGGING = "no age", "any reply", "lagging"  # why a read's age is not compared with a promise


def measure(history):
    """The measured age of each drawn operation, in us; None: not a read, or no index to tell by."""
    ops = history.ops
    order = sorted(range(len(history.shown[0])), key=history.shown[0].__getitem__)
    indices = [history.shown[0][i] for i in order]
    earliest = list(accumulate((history.shown[1][i] for i in reversed(order)), min))[::-1]
    read, ok = 0, 0  # numbers of "read" and "ok" in their tables
    ages, writes = [], _writes_by_key(history) if any(ops["c_keys_current"]) else {}
    for f, kind, index, invoked, key, local in zip(*(ops[name] for name in ("f", "type", "c_index", "invoked", "key", "c_keys_current"))):
        if f != read or kind != ok or index is None:
            ages.append(None)
            continue
        above = bisect_left(indices, _next_above(writes.get(key, ()), index) if local else index + 1)
        seen = earliest[above] if above < len(indices) else invoked
        ages.append(max(0, int(invoked - seen)))
    return ages


def _writes_by_key(history):
    """The sorted log indexes of each key's acknowledged writes."""
    ops, found = history.ops, {}
    others, ok = {history.tables["f"].numbers.get(name) for name in NOT_WRITES}, 0
    for f, kind, key, revision in zip(ops["f"], ops["type"], ops["key"], ops["revision"]):
        if f not in others and kind == ok and revision:
            found.setdefault(key, []).append(revision)
    return {key: sorted(indexes) for key, indexes in found.items()}


def _next_above(ordered, index):
    at = bisect_right(ordered, index)
    return ordered[at] if at < len(ordered) else math.inf


def lies(history, measured):
    """How many reads were measured older than their certificates claim. One that may lack entries (lag) claims less: not counted."""
    ops, read = history.ops, 0
    return sum(f == read and real is not None and age is not None and real > age and not lag
               for f, real, age, lag in zip(ops["f"], measured, ops["c_age_us"], ops["c_lag"]))


def by_level(history, measured, results):
    """Returns a dictionary for each level that was read at.

    "promised" and "measured" are the sorted ages of the same reads, and "broken" counts those that were older than promised.
    "apart" has the measured ages of the other successful reads, by the reason why they cannot be compared. "bounds" are the most
    common requested bounds, and "reads" counts the attempts that had to meet the level.
    """
    found = {level: {"pairs": [], "apart": {}, "bounds": {}, "reads": 0} for level in LEVELS}
    ops, serve = history.ops, history.tables["on_unmet"].numbers.get("serve")
    for level, age, lag, real, bound, unmet in zip(ops["level"], ops["c_age_us"], ops["c_lag"], measured, ops["max_age_us"], ops["on_unmet"]):
        if level is None or level >= len(LEVELS):
            continue
        row, binding = found[LEVELS[level]], unmet is None or unmet != serve
        row["reads"] += binding
        if bound and binding:
            row["bounds"][bound] = row["bounds"].get(bound, 0) + 1
        if real is None:
            continue
        promised = age if age is not None else 0 if LEVELS[level] == "strong" else bound
        if LEVELS[level] == "strong-local":  # the certificate's age and lag describe the other keys
            promised = lag = 0
        if why := ANY_REPLY if not binding else NO_AGE if promised is None else LAGGING if lag else None:
            row["apart"].setdefault(why, []).append(real)
        else:
            row["pairs"].append((promised, real))
    for level, row in found.items():
        pairs = row.pop("pairs") or ([] if row["apart"] else _sampled_pairs(results, level))
        row["promised"], row["measured"] = sorted(age for age, _ in pairs), sorted(real for _, real in pairs)
        row["broken"] = sum(real > age for age, real in pairs)
        row["apart"] = {why: sorted(ages) for why, ages in sorted(row["apart"].items())}
        row["bounds"] = sorted(sorted(row["bounds"], key=lambda b: -row["bounds"][b])[:3])
    return {level: row for level, row in found.items() if row["reads"] or row["measured"] or row["apart"]}


def _sampled_pairs(results, level):
    """The checker's sample of (promised, measured), for a level of which the history shows no age."""
    levels = results.get("staleness")
    figures = levels.get(level) if isinstance(levels, dict) else None
    columns = [figures.get(name) for name in ("promised_us", "measured_us")] if isinstance(figures, dict) else [None]
    if not all(isinstance(column, list) for column in columns):
        return []
    return [pair for pair in zip(*(map(count, column) for column in columns)) if None not in pair]


def quantile(ordered, share):
    """Of a sorted list; None if it is empty. Nearest rank, so that p99 is a value that occurred."""
    return ordered[min(len(ordered) - 1, math.ceil(share * len(ordered)) - 1)] if ordered else None


def edges():
    """Upper edges of the histogram's bins, in us; the last one is open."""
    return [FIRST_US * 10 ** (i / BINS_PER_DECADE) for i in range(BINS - 1)]


def histogram(ordered):
    """Shares per bin of a sorted list."""
    cuts = [0, *(bisect_left(ordered, edge) for edge in edges()), len(ordered)]
    return [(b - a) / len(ordered) if ordered else 0 for a, b in zip(cuts, cuts[1:])]


def position(us):
    """Where a time lies on the histogram's axis, 0..1."""
    if us < FIRST_US:
        return 0.5 / BINS
    return min(1 + math.log10(us / FIRST_US) * BINS_PER_DECADE, BINS - .1) / BINS
