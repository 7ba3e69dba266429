"""The parts of the page that need no script: verdict, checkers, violations, staleness, legend. All text is escaped here."""

import datetime
import html
import re
from pathlib import Path

from report import staleness as ages
from report import causes, coverage, properties, replay, tables, words
from report.caveats import caveat_clause
from report.history import LEVELS, as_sentence, as_text, count

GLYPHS = {"valid": "✓", "invalid": "✕", "unknown": "?"}
MAX_VIOLATIONS = 500
SHOWN = 2  # of each cause, before one asks for more
WIDTH, HEIGHT, TOP = 340, 150, 18  # of a histogram, in its own units


def text(value):
    return html.escape(as_text(value), quote=True)


def verdict(history, results, violations, problem):
    kind = words.verdict_of(results)
    said = html.escape(words.paragraph(history, results, problem))
    limits = "".join(f'<p class="limits">{html.escape(line)}</p>' for line in coverage.lines(results))
    return (f'<div class="verdict {kind}"><p class="word"><span class="glyph" aria-hidden="true">{GLYPHS[kind]}</span> '
            f'{kind.capitalize()}{_planted(history, results)}</p>{_headline(results, violations)}<p class="said">{said}</p>{limits}</div>')


def _planted(history, results):
    if not (told := words.planted(history, results)):
        return ""
    found, said = told
    return f' <span class="planted {"found" if found else "missed"}">{GLYPHS["valid" if found else "unknown"]} {html.escape(said)}</span>'


def _headline(results, violations):
    """The most specific cause with its evidence, and then the other causes. For a valid run, the main property."""
    if not (found := causes.found(results)):
        valid = words.verdict_of(results) == "valid"
        return f'<p id="headline" class="kept">{html.escape(properties.lead(properties.of(results)) + caveat_clause(results))}.</p>' if valid else ""
    first, *others = found
    also = "".join(f"<li>{html.escape(causes.headline(cause))} <small>{html.escape(words.tally(found[cause]))}</small></li>" for cause in others)
    return (f'<p id="headline" class="worst"><b>{html.escape(causes.headline(first))}:</b> {linked(causes.evidence(results, violations, first))}{html.escape(caveat_clause(results))}.</p>'
            + (f'<div class="also">Also found:<ul>{also}</ul></div>' if others else ""))


def linked(said):
    """Escaped, and every "#812" or "line 812" leads to that operation in the timeline."""
    return re.sub(r"(?<![&\w])(#|line )(\d{1,15})\b", r'<a href="#op-\2">\1\2</a>', html.escape(said))


def story(results):
    """What a demo says about its run: {"title", "text": [sentence], "table": {"head": [..], "rows": [[..]]}, "then": [sentence]}."""
    told = results.get("story")
    if not isinstance(told, dict):
        return ""
    rows = lambda given: [row for row in given if isinstance(row, list)] if isinstance(given, list) else []
    sentences = lambda name: "".join(f"<p>{linked(as_text(said))}</p>" for said in (told.get(name) if isinstance(told.get(name), list) else ()))
    table = told.get("table") if isinstance(told.get("table"), dict) else {}
    head = "".join(f'<th scope="col">{text(cell)}</th>' for cell in (table.get("head") if isinstance(table.get("head"), list) else ()))
    body = "".join("<tr>" + "".join(f"<td>{_level_swatch(cell)}{linked(as_text(cell))}</td>" for cell in row) + "</tr>" for row in rows(table.get("rows")))
    shown = f'<div class="scroll"><table><thead><tr>{head}</tr></thead><tbody>{body}</tbody></table></div>' if body else ""
    return (f'<section class="story" aria-labelledby="story-title"><h2 id="story-title">{text(told.get("title", "What this run shows"))}</h2>'
            f'{sentences("text")}<div class="told">{shown}<div>{sentences("then")}</div></div></section>')


def _level_swatch(cell):
    return f'<span class="swatch {cell}"></span> ' if cell in LEVELS else ""


def facts(history, files=()):
    header, rows = history.header, []
    for name, key in (("Database", "database"), ("Workload", "workload"), ("Seed", "seed"), ("Network", "backend"), ("Nodes", "nodes"), ("Prefix", "prefix")):
        if header.get(key) is not None:
            rows.append((name, text(header[key])))
    if header.get("database") and header.get("read"):
        rows.append(("Reads", text(header["read"])))
    if header.get("source"):
        rows.append(("File", text(Path(as_text(header["source"])).name)))
    started = count(header.get("started_unix_us"))
    if replay.is_simulated(history):
        rows.append(("Time", "simulated"))
    elif started is not None and started < 4_000_000_000_000_000:
        when = datetime.datetime.fromtimestamp(started / 1e6, datetime.timezone.utc)
        rows.append(("Started", f"{when:%Y-%m-%d %H:%M:%S} UTC"))
    rows.append(("Length", words.length(history, history.end)))
    if files:
        links = " ".join(f'<a href="{html.escape(name, quote=True)}">{html.escape(name)}</a>' for name in files)
        rows.append(("Files", links))
    wide = lambda name: ' class="wide"' if name == "Files" else ""
    shown = "".join(f"<div{wide(name)}><dt>{name}</dt><dd>{value}</dd></div>" for name, value in rows)
    again = words.repro(history)
    invitation = replay.invitation(history)
    command = (f'<p class="again"><span>{invitation}</span> <code id="again">{html.escape(again)}</code> '
               f'<button id="copy" class="copy" type="button">Copy</button></p>' if again else "")
    return f"<dl>{shown}</dl>{command}"


def notes(history, results):
    """What the reader must know about the data: damage, thinning."""
    said = []
    if history.stride > 1:
        said.append(f"{history.total:,} operations are too many to draw. The timeline shows one in {history.stride}, plus those in "
                    f"violations. The tables of read levels and ages cover those operations. Other counts and verdicts cover all of them.")
    lies = ages.lies(history, history.ops["measured"])
    if lies and words.verdict_of(results) == "valid":
        said.append(f"{words.plural(lies, 'read')} measured older here than the certificate claims, although the checkers found no "
                    f"violation. Either the report or a checker is wrong. Colour by measured age to find them.")
    noted, settings = (found[:40] if isinstance(found := results.get(name), list) else [] for name in ("notes", "settings"))
    said += [f"Checker note: {as_sentence(note)}." for note in noted if note not in settings][:20]
    if history.problem_count:
        said.append(f"{words.plural(history.problem_count, 'line')} of the history could not be used: "
                    + "; ".join(history.problems) + ("; …" if history.problem_count > len(history.problems) else "") + ".")
    listed = "".join(f"<li>{html.escape(as_text(setting))}</li>" for setting in settings)
    return ("".join(f'<p class="note">{html.escape(note)}</p>' for note in said)
            + (listed and f'<details class="settings"><summary>Settings</summary><ul>{listed}</ul></details>'))


def folded(section, is_open):
    """Puts all of a section except its heading into a <details> element."""
    start = "<details open>" if is_open else "<details>"
    return (section.replace("<h2 ", f"{start}<summary><h2 ", 1).replace("</h2>", "</h2></summary>", 1)
            .replace("</section>", "</details></section>"))


def checked(results):
    """What each checker examined. The verdicts are in the table of properties."""
    number = lambda row, name, unit: f"{count(row[name]):,}{unit}" if count(row.get(name)) is not None else "–"
    rows = "".join(f'<tr><th scope="row">{text(row.get("name", "?"))}</th>'
                   f'<td>{number(row, "checked", "")}</td><td>{number(row, "took_ms", " ms")}</td><td class="words">{html.escape(as_sentence(row.get("detail") or ""))}</td></tr>'
                   for row in causes.objects(results, "checkers"))
    return (f'<section class="staleness" aria-labelledby="checked-title"><h2 id="checked-title">What each checker examined</h2>'
            f'<div class="scroll"><table class="plain"><thead><tr><th scope="col">checker</th><th scope="col">checked</th>'
            f'<th scope="col">took</th><th scope="col">details</th></tr></thead><tbody>{rows}</tbody></table></div></section>') if rows else ""


def violations_of(results):
    """Violations in a safe shape, for the page's script: [{checker, sentence, ops, at, key}]."""
    rows = results.get("violations")
    safe = []
    for row in rows if isinstance(rows, list) else ():
        if isinstance(row, dict) and len(safe) < MAX_VIOLATIONS:
            ops = row.get("ops")
            safe.append({"checker": as_text(row.get("checker", "?")), "sentence": as_sentence(row.get("sentence", "")),
                         "ops": [n for n in map(count, ops) if n is not None][:100] if isinstance(ops, list) else [],
                         "cause": as_text(row.get("cause", "")), "attempts": _attempts(row),
                         "cycle": [as_text(part) for part in row["cycle"][:100]] if isinstance(row.get("cycle"), list) else [],
                         "at": count(row.get("at")), "key": as_text(row["key"]) if row.get("key") is not None else None})
    return safe


def _attempts(violation):
    return [{"error": as_sentence(one.get("error", "")), **{name: count(one.get(name)) or 0 for name in ("count", "at", "until")}}
            for one in causes.objects(violation, "attempts")[:100]]


def violations(history, results, safe, total):
    """In groups by cause, the worst first; of each a few, and the rest on demand."""
    if not safe:
        return replay.offer(history, None) if results.get("valid") is False else ""
    counts, shown, number = causes.found(results), [], 0
    for cause, members in causes.groups(safe):
        items = [_violation(history, number + i, row) for i, row in enumerate(members)]
        number += len(members)
        by = words.tally(counts.get(cause, {}))
        rest = (f"<details><summary>{words.plural(len(items) - SHOWN, 'more violation')}</summary><ol>{''.join(items[SHOWN:])}</ol></details>"
                if len(items) > SHOWN else "")
        shown.append(f"<h3>{html.escape(causes.headline(cause))} <small>{html.escape(by)}</small></h3><ol>{''.join(items[:SHOWN])}</ol>{rest}")
    more = f"<p>{total - len(safe):,} more were counted. Each checker lists only its first violations.</p>" if total > len(safe) else ""
    return (f'<section class="violations" aria-labelledby="violations-title"><h2 id="violations-title">'
            f'{words.plural(total, "violation")}</h2>{"".join(shown)}{more}</section>')


def _violation(history, number, row):
    at = f'<time>{words.moment(history, row["at"])}</time>' if row["at"] is not None else ""
    return (f'<li><button type="button" data-violation="{number}"><b>{html.escape(row["checker"])}</b>'
            f'<span>{html.escape(row["sentence"])}</span>{at}</button>{replay.offer(history, row["at"])}</li>')


def total_violations(results, listed):
    """All that were found: the checkers list the first ones only."""
    rows = results.get("checkers")
    found = [count(row.get("violations")) or 0 for row in rows if isinstance(row, dict)] if isinstance(rows, list) else []
    return max(len(listed), sum(found))


def staleness(figures):
    if not (shown := tables.age_tables(figures)):
        return ""
    cards = "".join(_card(level, row) for level, row in figures.items() if row["promised"])
    return (f'<section class="staleness" aria-labelledby="staleness-title"><h2 id="staleness-title">Read staleness</h2>'
            f'<p class="lead">The promised age is the upper bound in a read’s freshness certificate. The measured age is '
            f'the time since any client first saw a write that the read missed. The charts compare both for the same reads.</p>'
            f'<p class="key"><span>above the line: <b>measured</b></span> <span>below it, paler: <b>promised</b></span> '
            f'<span>dashed: the requested bound</span> <span>heights: square-root scale, to keep outliers visible</span></p>'
            f'<div class="cards">{cards}</div>{shown}</section>')


def _card(level, row):
    """Measured above the line, promised mirrored below it, on one log axis; heights are square roots, so that tails show."""
    half = (HEIGHT - 2 * TOP) / 2
    middle, width = TOP + half, WIDTH / ages.BINS
    bars = []
    for name, sign in (("measured", -1), ("promised", 1)):
        shares = ages.histogram(row[name])
        top = max(shares, default=0) or 1
        for i, share in enumerate(shares):
            if share:
                tall = max(1.5, half * (share / top) ** .5)
                y = middle - tall if sign < 0 else middle
                bars.append(f'<rect class="{name}" x="{i * width + .7:.1f}" y="{y:.1f}" width="{width - 1.4:.1f}" height="{tall:.1f}"/>')
    ticks = "".join(f'<text class="tick" x="{ages.position(us) * WIDTH:.1f}" y="{HEIGHT - 3}">{words.duration(us) if us else "0"}</text>'
                    for us in (0, 1_000, 10_000, 100_000, 1_000_000, 10_000_000))
    marks = "".join(_mark(bound) for bound in row["bounds"])
    figures = [f'{name} p99 {words.duration(ages.quantile(row[name], .99))}' for name in ("measured", "promised") if row[name]]
    label = html.escape(f"{level}: {', '.join(figures) or 'no figures'}")
    return (f'<figure><figcaption><span class="swatch {level}"></span> <b>{level}</b> <small>{html.escape(" · ".join(figures))}</small>'
            f'</figcaption><svg class="{level}" viewBox="0 0 {WIDTH} {HEIGHT}" role="img" aria-label="{label}">'
            f'<line class="base" x1="0" x2="{WIDTH}" y1="{middle}" y2="{middle}"/>{"".join(bars)}{marks}{ticks}</svg></figure>')


def _mark(bound):
    x = ages.position(bound) * WIDTH
    anchor, shift = ("end", -5) if x > WIDTH * .8 else ("start", 5)
    return (f'<line class="bound" x1="{x:.1f}" x2="{x:.1f}" y1="4" y2="{HEIGHT - TOP}"/>'
            f'<text class="bound" x="{x + shift:.1f}" y="13" text-anchor="{anchor}">bound {words.duration(bound)}</text>')


def meanings(history):
    if history.header.get("source") or history.header.get("database"):
        return ('<p class="lead">Linearizability: one order of all operations must explain every result, with each operation placed between its '
                "start and its end.</p><dl>")
    return ('<p class="lead">The log puts all writes in one order. A read returns the state after a prefix of the log. '
            'The read level sets how recent that prefix must be.</p><dl>') + "".join(f'<div><dt><span class="swatch {level}"></span> {level}</dt><dd>{html.escape(said)}</dd></div>'
                   for level, said in words.MEANINGS)
