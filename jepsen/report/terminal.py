"""The report's verdict as plain text: the properties, the exceptions, the violations and the headline."""

from report import causes, coverage, external, parts, properties, recovery, replay, words
from report.causes import Json
from report.caveats import caveat_clause
from report.history import History

MAX_EXCEPTIONS = 5
MAX_VIOLATIONS = 5


def summary(results: Json, history: History | None = None) -> str:
    """Without the history, long outages are not explained."""
    judged = properties.of(results)
    width = max(len(one.name) for one in judged)
    lines = [f"  {'property':<{width}}  {'result':<11}  checked"]
    for one in judged:
        result = one.result if one.result == properties.HOLDS else one.result.upper()
        note = f" ({one.note})" if one.note and one.result != properties.VIOLATED else ""
        lines.append(f"  {one.name:<{width}}  {result:<11}  {one.amount if one.checked else '-'}{note}")
    outages = [one for one in recovery.of(history, results) if one.explanation and one.outage] if history else []
    lines += [
        f"  Strong reads resumed {words.duration(one.outage)} after {one.fault} at {words.duration(one.at)}. "
        f"{one.explanation}"
        for one in outages[:MAX_EXCEPTIONS]
    ]
    lines += external.lines(history) if history else []
    listed = parts.violations_of(results)
    listed = causes.worst_first(listed, history) if history else listed
    commands = replay.lines(history, results, listed) if history else []
    return "\n".join(
        [
            "",
            *lines,
            "",
            *_violations(results, listed),
            *commands,
            *coverage.lines(results),
            *_headlines(results, judged),
        ]
    )


def _violations(results: Json, listed: list[Json]) -> list[str]:
    """Some checkers list no violations, and describe them in their row instead."""
    lines, shown = [], listed[:MAX_VIOLATIONS]
    for one in shown:
        lines.append(f"  {one['checker']}: {one['sentence']}")
        lines += ["    operations " + " ".join(f"#{number}" for number in one["ops"])] if one["ops"] else []
    if shown and (total := parts.total_violations(results, listed)) > len(shown):
        lines.append(f"  and {total - len(shown):,} more, of {total:,} in total")
    listing = {one["checker"] for one in listed}
    rows = {
        str(row.get("name")): f"  {row.get('name')}: {row['detail']}"
        for row in causes.objects(results, "checkers")
        if row.get("valid") is not True and row.get("detail") and row.get("name") not in listing
    }
    of_headline = [rows.pop(checker) for checker in next(iter(causes.found(results).values()), {}) if checker in rows]
    lines = [*of_headline, *lines, *rows.values()]
    return [*lines, ""] if lines else []


def _headlines(results: Json, judged: list[properties.Result]) -> list[str]:
    if found := causes.found(results):
        return [
            f"{'Also: ' if i else ''}{causes.headline(cause)} ({words.tally(checkers)}){'' if i else caveat_clause(results)}."
            for i, (cause, checkers) in enumerate(found.items())
        ]
    if results.get("valid") is True:
        return [f"{properties.lead(judged)}{caveat_clause(results)}."]
    return [words.inconclusive(results)]
