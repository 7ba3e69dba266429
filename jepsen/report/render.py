#!/usr/bin/env python3
"""Render a test's history and results as one HTML file that needs no network and no server."""

import argparse
import base64
import hashlib
import html
import json
import os
import re
import sys
from pathlib import Path

if not __package__:  # run as a file
    sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from report import causes, coverage, external, lead, overview, parts, program, replay, staleness, tables, words  # pylint: disable=wrong-import-position
from report.history import LINK_STATES, MAX_NODES, MAX_OPS, as_text, count, read_history, read_results  # pylint: disable=wrong-import-position
from report.pack import pack  # pylint: disable=wrong-import-position

PAGE = Path(__file__).resolve().parent / "page"
# In this order in one scope: each uses only what stands before it, and main.js starts.
SCRIPTS = ("unpack.js", "format.js", "store.js", "theme.js", "canvas.js", "ages.js", "lanes.js", "faults.js", "nodes.js", "charts.js", "proof.js",
           "panel.js", "view.js", "input.js", "selftest.js", "main.js")
MAX_FAULT_LANES = 60
# How long a node's sample stands for its state, in us. The nodes of a running cluster are asked less often.
SAMPLE_LIFE, EXTERNAL_SAMPLE_LIFE = 500_000, 3_000_000


def render(history_path, results_path, out_path, max_ops=MAX_OPS):
    """Writes the report, whole or not at all. Raises OSError if a file cannot be read or written; a missing or damaged
    results file only makes the verdict unknown. Returns the history that was read."""
    results, problem = read_results(results_path) if results_path else ({}, "no checker has run")
    results = coverage.added(results, Path(history_path))
    violations = parts.violations_of(results)
    involved = {op for row in violations for op in row["ops"]}
    history = read_history(history_path, involved, max_ops)
    history.ops["measured"] = staleness.measure(history)
    violations = causes.worst_first(violations, history)
    figures = staleness.by_level(history, history.ops["measured"], results)
    drawn = program.with_operations(history, Path(history_path).parent, involved, max_ops)
    page = _assemble(history, drawn, results, violations, figures, problem, files_beside(out_path))
    partial = Path(f"{out_path}.partial")
    partial.write_text(page, encoding="utf-8", errors="replace")
    os.replace(partial, out_path)
    return history


def files_beside(page):
    """What else there is of the run, as `serve` shows it too."""
    names = {path.name for path in Path(page).resolve().parent.iterdir()}
    return [name for name in ("history.jsonl", "results.json", *program.FILES, *sorted(name for name in names if re.fullmatch(r"node\d+\.log", name)))
            if name in names]


def _assemble(history, drawn, results, violations, figures, problem, files):
    style = (PAGE / "page.css").read_text(encoding="utf-8")
    script = "(() => {\n'use strict';\n" + "".join((PAGE / name).read_text(encoding="utf-8") for name in SCRIPTS) + "})();"
    layout, packed = pack({"ops": drawn.ops, "samples": history.samples})
    unfolded = words.verdict_of(results) != "valid" or "story" in results
    fields = {
        "TITLE": html.escape(_title(history, results)),
        "LEAD": lead.tag(lead.sentence(results, violations)),
        "POLICY": f"default-src 'none'; img-src data:; script-src '{_sha256(script)}'; style-src '{_sha256(style)}'",
        "STYLE": style,
        "VERDICT": parts.verdict(history, results, violations, problem),
        "OVERVIEW": overview.draw(history, violations),
        "PROGRAM": program.section(history, results),
        "OBSERVED": external.section(history),
        "FACTS": parts.facts(history, files) + replay.shrunk(results),
        "STORY": parts.story(results),
        "NOTES": parts.notes(history, results),
        "PROPERTIES": tables.property_table(results),
        "CHECKED": parts.folded(parts.checked(results), unfolded),
        "VIOLATIONS": parts.violations(history, results, violations, parts.total_violations(results, violations)),
        "LEVELS": tables.level_table(history),
        "STALENESS": parts.folded(parts.staleness(figures), unfolded),
        "AVAILABILITY": parts.folded(tables.outage_table(history, results), unfolded),
        "MEANINGS": parts.meanings(history),
        "META": embed(_meta(drawn, violations, figures, layout)),
        "PACKED": packed,
        "SCRIPT": script,
    }
    template = (PAGE / "page.html").read_text(encoding="utf-8")
    return re.sub(r"\{\{([A-Z]+)\}\}", lambda found: fields[found[1]], template)


def embed(value):
    """JSON that may stand in a script element, whatever texts it holds."""
    packed = json.dumps(value, separators=(",", ":"))
    return packed.replace("<", "\\u003c").replace(">", "\\u003e").replace("&", "\\u0026")


def _meta(history, violations, figures, layout):
    return {
        "layout": layout,
        "tables": {name: table.texts for name, table in history.tables.items()},
        "linkStates": LINK_STATES,
        "links": history.links,
        "faultLanes": overview.fault_lanes(history, MAX_FAULT_LANES),
        "faults": history.faults,
        "violations": violations,
        "bounds": {level: row["bounds"] for level, row in figures.items()},
        "nodes": min(words.node_lanes(history), MAX_NODES),
        "sampleLife": EXTERNAL_SAMPLE_LIFE if history.header.get("external") else SAMPLE_LIFE,
        "clients": history.clients,
        "clock": as_text(history.header.get("clock", "us")),
        "stride": history.stride,
        "end": history.end,
        "started": count(history.header.get("started_unix_us")),
    }


def _title(history, results):
    return f"{words.verdict_of(results).capitalize()}: {words.title_of(history.header, results)} – Quorate"


def _sha256(content):
    return "sha256-" + base64.b64encode(hashlib.sha256(content.encode()).digest()).decode()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("history", type=Path, help="read this history.jsonl, or a directory with history.jsonl and results.json")
    parser.add_argument("results", type=Path, nargs="?", help="read these results (default: results.json next to the history)")
    parser.add_argument("-o", "--out", type=Path, help="write this file (default: report.html next to the history)")
    options = parser.parse_args()
    history = options.history / "history.jsonl" if options.history.is_dir() else options.history
    results = options.results or history.with_name("results.json")
    out = options.out or history.with_name("report.html")
    try:
        read = render(history, results, out)
    except OSError as error:
        sys.exit(f"report: {error.filename or history}: {error.strerror or error}")
    if read.problem_count:
        print(f"report: {read.problem_count} lines could not be used: {'; '.join(read.problems)}", file=sys.stderr)
    print(out)


if __name__ == "__main__":
    main()
