"""The verdict in words, for people who see a report for the first time."""

import shlex
from collections import Counter
from pathlib import Path

from installation import COMMAND
from report import causes, coverage, injected
from report.history import as_sentence, as_text, count, is_from_harness

VERDICTS = {True: "valid", False: "invalid"}  # anything else: unknown

MEANINGS = (  # level, what it promises, in a sentence
    ("strong", "linearizable: includes every write acknowledged before the read began."),
    ("strong-local", "linearizable for the keys that it reads. It may lack writes to other keys, so its age is measured by its own key."),
    ("bounded", "includes every write acknowledged longer ago than the staleness bound."),
    ("session", "includes everything that this session has written or read: read-your-writes and monotonic reads."),
    ("eventual", "a consistent prefix of the log with no staleness bound, never older than this node's earlier answers."),
)


def verdict_of(results):
    valid = results.get("valid")
    return VERDICTS[valid] if isinstance(valid, bool) else "unknown"


def title_of(header, results):
    """What a demo calls itself; else the workload and the faults that ran."""
    story = results.get("story")
    if isinstance(story, dict) and story.get("title"):
        return as_text(story["title"])
    faults, ran = header.get("faults"), coverage.counted(results, "faults")
    if isinstance(faults, list) and ran is not None:
        faults = [name for name in faults if as_text(name) in ran]
    faults = ", ".join(map(as_text, faults[:6])) + (" and more" if len(faults) > 6 else "") if isinstance(faults, list) else ""
    source = f", {Path(as_text(header['source'])).name}" if header.get("source") else ""
    return as_text(header.get("workload") or "a run") + source + (f" under {faults}" if faults else "")


def duration(us):
    """Short, with a unit that suits it."""
    if us is None:
        return "–"
    for limit, unit, name in ((1_000, 1, "µs"), (1_000_000, 1_000, "ms"), (float("inf"), 1_000_000, "s")):
        if us < limit:
            value = us / unit
            return f"{value:.0f} {name}" if value >= 100 or unit == 1 else f"{value:.3g} {name}"
    return "–"


def moment(history, us):
    """When something was; where nobody kept the time, how many events were before it."""
    return f"event {round(us / 1000):,}" if history.header.get("clock") == "events" else duration(us)


def length(history, us):
    return plural(round(us / 1000), "event") if history.header.get("clock") == "events" else duration(us)


def number(n):
    return f"{n:,}"


def plural(n, noun):
    return f"{n:,} {noun}" if n == 1 else f"{n:,} {noun}s"


def node_count(history):
    """How many nodes the test had; 0: not known."""
    given = history.header.get("nodes")
    if isinstance(given, int) and not isinstance(given, bool) and 0 < given <= 1000:
        return given
    seen = {n for n in (*history.samples["node"], *history.ops["node"]) if n}
    seen.update(n for _, states in history.links for link in states for n in link[:2])
    return len(seen)


def node_lanes(history):
    """The highest node ID, which includes the nodes that replaced members."""
    if history.header.get("external"):
        return max(history.samples["node"], default=0)
    return node_count(history) + (count(history.header.get("spares")) or 0)


def paragraph(history, results, problem):
    """Sentences: what ran, what was done to it, what was promised and kept."""
    said, verdict = [], verdict_of(results)
    if verdict == "invalid":
        said.append(_broken(results))
    elif problem:
        said.append(problem[0].upper() + problem[1:] + ".")
    elif verdict == "unknown":
        said.append(inconclusive(results))
    said += [_what_ran(history), _bug(history), _faults(history), _not_done(history)]
    if history.header.get("clock") == "events":
        said.append("The history has no timestamps, so events are evenly spaced.")
    if is_from_harness(history.header) and not history.finished and (history.total or history.faults):
        said.append("The test did not finish. The report covers the part that was recorded.")
    return " ".join(sentence for sentence in said if sentence)


def inconclusive(results):
    rows = [f"{as_text(row.get('name', '?'))}, {as_sentence(row.get('detail') or 'no details')}"
            for row in causes.objects(results, "checkers") if not isinstance(row.get("valid"), bool)]
    return f"No violations were found, but some checks were inconclusive: {'; '.join(rows[:3]) or 'no checker gave a reason'}."


def tally(checkers):
    """ "strong ×80, certificates ×3" """
    return ", ".join(f"{checker} ×{n:,}" for checker, n in checkers.items())


def _what_ran(history):
    if not history.total:
        return "No operations were recorded."
    who = plural(history.lanes, "client")
    nodes = node_count(history)
    where = f" on {plural(nodes, 'node')}" if nodes else ""
    return f"{plural(history.total, 'operation')} by {who}{where} in {length(history, history.end)}."


def _bug(history):
    control = history.header.get("control")
    if control in injected.HARMLESS:
        return f"The test ran with {control}, which is not a bug."
    return f"The test ran with an injected bug: {as_text(control)}." if control else ""


def planted(history, results):
    """Of servers with a known bug: (whether something was found, in words); or None."""
    control = history.header.get("control") or ("lock-unfenced" if history.header.get("workload") == "lock-unfenced" else "")
    return injected.outcome(as_text(control), causes.found(results))


def _faults(history):
    if history.header.get("external"):
        return "The faults of a running cluster are unknown, so only safety was judged."
    kinds = Counter(fault["fault"] for fault in history.attempted_faults)
    if not kinds:
        return "No faults were injected." if is_from_harness(history.header) else ""
    named = [name if n == 1 else f"{name} ×{n}" for name, n in kinds.most_common(8)]
    if len(kinds) > 8:
        named.append(f"{len(kinds) - 8} other kinds")
    listed = f"{plural(kinds.total(), 'fault')}: {', '.join(named)}"
    if not (missed := [fault for fault in history.attempted_faults if not fault["injected"]]):
        return f"The test injected {listed}."
    effects = [fault["fault"] + (fault["detail"] and f" ({fault['detail']})") for fault in missed]
    more = f" and {len(effects) - 3:,} more" if len(effects) > 3 else ""
    return f"The test attempted {listed}. Of these, {len(missed):,} missed: {', '.join(effects[:3])}{more}."


def _broken(results):
    names = Counter()
    for row in results.get("violations") if isinstance(results.get("violations"), list) else ():
        names[as_text(row.get("checker", "?")) if isinstance(row, dict) else "?"] += 1
    for row in results.get("checkers") if isinstance(results.get("checkers"), list) else ():
        if isinstance(row, dict) and count(row.get("violations")):  # more than are listed
            names[as_text(row.get("name", "?"))] = count(row["violations"])
    total = sum(names.values())
    if not total:
        return "A guarantee was violated."
    what = ", ".join(f"{name} ×{n:,}" if n > 1 else name for name, n in names.most_common(6))
    return f"{plural(total, 'violation')} {'was' if total == 1 else 'were'} found ({what})."


def _not_done(history):
    fail, info, declined = history.counts["fail"], history.counts["info"], history.counts["declined"]
    if not fail and not info and not declined:
        return "Every operation was answered." if history.total else ""
    parts = []
    if declined:
        parts.append(f"{number(declined)} {'was' if declined == 1 else 'were'} declined by a precondition")
    if fail:
        parts.append(f"{number(fail)} {'was' if fail == 1 else 'were'} rejected or definitely failed")
    if info:
        parts.append(f"{number(info)} {'has' if info == 1 else 'have'} an unknown outcome")
    return f"Of the operations, {', '.join(parts[:-1])}{' and ' if parts[1:] else ''}{parts[-1]}."


def repro(history):
    """The command that runs the same seed again, or None."""
    args = history.header.get("args")
    if not isinstance(args, list) or not args:
        return None
    args = [as_text(a) for a in args]
    if args[0] == "test" and "--seed" not in args and history.header.get("seed") is not None:
        args += ["--seed", as_text(history.header["seed"])]
    return shlex.join([COMMAND, *args])
