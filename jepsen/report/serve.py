#!/usr/bin/env python3
"""Serve a directory of test runs, with an index of their verdicts, workloads, dates and files.

A run is a directory with history.jsonl, or with the summary.json of a search. The server is read-only, listens on 127.0.0.1 and serves only the files of runs.
"""

import argparse
import html
import http.server
import json
import sys
import time
import urllib.parse
from datetime import datetime, timezone
from pathlib import Path

if not __package__:  # run as a file
    sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from installation import COMMAND  # pylint: disable=wrong-import-position
from report import causes, injected, lead, words  # pylint: disable=wrong-import-position
from report.caveats import caveat_clause  # pylint: disable=wrong-import-position
from report.history import as_text, count, read_results  # pylint: disable=wrong-import-position
from report.parts import GLYPHS, total_violations, violations_of  # pylint: disable=wrong-import-position

DEPTH = 3  # directories below the given one in which runs are looked for
MAX_RUNS = 2000
HISTORY, SUMMARY = "history.jsonl", "summary.json"
MAX_HEADER = 64 << 10
STALE_SUMMARY = 60  # seconds. A running search rewrites its summary every 10 s.
STATES = GLYPHS | {"running": "…", "unfinished": "?"}
TYPES = {".html": "text/html; charset=utf-8", ".json": "application/json", ".jsonl": "text/plain; charset=utf-8",
         ".edn": "text/plain; charset=utf-8", ".log": "text/plain; charset=utf-8", ".sh": "text/plain; charset=utf-8",
         ".txt": "text/plain; charset=utf-8", ".history": "text/plain; charset=utf-8"}  # others are offered for download
POLICY = "default-src 'none'; style-src 'unsafe-inline'; img-src data:"
STYLE = """
:root { --paper: #fafaf8; --ink: #1b2330; --soft: #5b6675; --line: #e2e5ea; --good: #08785a; --bad: #c2410c; --unsure: #8a6100; --link: #0b6bb0; color-scheme: light dark; }
@media (prefers-color-scheme: dark) { :root { --paper: #0e1217; --ink: #e7ebf1; --soft: #96a1b0; --line: #29313b; --good: #3fc79c; --bad: #ff8552; --unsure: #e6bb4e; --link: #66b2f0; } }
body { margin: 0 auto; padding: 32px clamp(16px, 4vw, 64px); max-width: 1400px; background: var(--paper); color: var(--ink); font: 15px/1.5 system-ui, "Segoe UI", "Liberation Sans", sans-serif; font-variant-numeric: tabular-nums; }
h1 { font-size: 28px; letter-spacing: -.02em; margin: 0 0 4px; } p { color: var(--soft); margin: 0 0 20px; overflow-wrap: anywhere; } a { color: var(--link); text-underline-offset: 3px; }
ol { list-style: none; margin: 0; padding: 0; } li { display: grid; grid-template-columns: 110px minmax(0, 1fr); gap: 2px 12px; padding: 14px 0; border-top: 1px solid var(--line); overflow-wrap: anywhere; }
li > b { font-size: 16px; } li > div > a:first-child, li > div > span:first-child { font-size: 16px; font-weight: 600; } small { display: block; color: var(--soft); font-size: 13.5px; margin-top: 3px; } small a { margin-right: 12px; color: var(--soft); white-space: nowrap; }
.valid { color: var(--good); } .invalid { color: var(--bad); } .unknown, .running, .unfinished { color: var(--unsure); } .why { color: var(--bad); }
@media (max-width: 560px) { li { grid-template-columns: minmax(0, 1fr); } small a { display: inline-block; padding: 4px 0; } }
"""


def record_of(directory):
    """The file that makes the directory a run, or None."""
    return next((directory / name for name in (HISTORY, SUMMARY) if (directory / name).is_file()), None)


def find_runs(root):
    """Directories of tests and searches, newest first."""
    found, level = [], [Path(root)]
    for _ in range(DEPTH + 1):
        below = []
        for directory in level:
            if record_of(directory):
                found.append(directory)
            try:
                below += [entry for entry in directory.iterdir() if entry.is_dir() and not entry.is_symlink()]
            except OSError:
                continue  # not ours to read
        level = below
    return sorted(found, key=lambda run: record_of(run).stat().st_mtime, reverse=True)[:MAX_RUNS]


def header_of(run):
    try:
        with open(run / HISTORY, "rb") as file:
            header = json.loads(file.readline(MAX_HEADER))
    except (OSError, ValueError, RecursionError):
        return {}
    return header if isinstance(header, dict) else {}


def index(root):
    """The page that lists the runs."""
    runs = find_runs(root)
    rows = "".join(_row(Path(root), run) for run in runs)
    shown = f"<ol>{rows}</ol>" if rows else f"<p>No runs yet. Create one with <code>{COMMAND} test</code> or <code>{COMMAND} demo stale-read</code>.</p>"
    return (f'<!doctype html><html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">'
            f'<link rel="icon" href="data:,"><title>Runs – Quorate</title><style>{STYLE}</style></head><body><h1>Runs</h1>'
            f'<p>{words.plural(len(runs), "run")} in {html.escape(str(root))}, newest first</p>{shown}</body></html>')


def _row(root, run):
    header, place = header_of(run), run.relative_to(root)
    page, kind, title, found, limits = _test(run, header) if record_of(run).name == HISTORY else _search(run)
    link = lambda file: urllib.parse.quote("/" + str(place / file))
    files = "".join(f'<a href="{link(file.name)}">{html.escape(file.name)}</a>' for file in files_of(run) if file.name != page)
    name = html.escape(title)
    shown = f'<a href="{link(page)}">{name}</a>' if (run / page).is_file() else f"<span>{name} (no report)</span>"
    facts = [str(place) if str(place) != "." else run.resolve().name, _date(header, run)]
    facts += [f"{what} {as_text(header[key])}" for what, key in (("seed", "seed"), ("network", "backend")) if header.get(key) is not None]
    why = f'<small class="why">{html.escape(found)}</small>' if found else ""
    why += f'<small class="unknown">{kind.capitalize()}{html.escape(limits)}.</small>' if limits else ""
    return (f'<li><b class="{kind}">{STATES[kind]} {kind}</b><div>{shown}{why}<small>{html.escape(" · ".join(facts))}</small>'
            f"<small>{files}</small></div></li>")


def _test(run, header):
    """Its page, verdict, title, findings and caveats."""
    results, problem = read_results(run / "results.json")
    found = "not checked" if problem else _found(run, results)
    return "report.html", words.verdict_of(results), words.title_of(header, results), found, caveat_clause(results)


def _search(run):
    """The same of a search."""
    summary, _ = read_results(run / SUMMARY)
    kind = verdict if (verdict := as_text(summary.get("verdict"))) in GLYPHS else "unknown"
    found = summary["causes"] if isinstance(summary.get("causes"), dict) else {}
    bug = injected.outcome(as_text(summary.get("control", "")), found)
    title = f"search of {words.plural(count(summary.get('tests')) or 0, 'test')}" + (f". {bug[1]}" if bug else "")
    limits = caveat_clause(summary)
    if summary.get("running") is True:
        state = "running" if time.time() - (run / SUMMARY).stat().st_mtime < STALE_SUMMARY else "unfinished"
        kind, title, limits = (kind, f"{state} {title}", "") if kind == "invalid" else (state, title, "")
    return "summary.html", kind, title, "; ".join(map(causes.headline, found)), limits


def _found(run, results):
    """The violation that the report leads with, and how many more there are. Without a report, the ages of reads are unknown."""
    rows = violations_of(results)
    more = total_violations(results, rows) - 1
    first = lead.sentence(results, causes.worst_first(rows))
    return first and (lead.of_report(run / "report.html") or first) + (f" (and {more:,} more)" if more > 0 else "")


def _date(header, run):
    """A simulation's clock always starts on the same day."""
    started = None if header.get("simulated") else count(header.get("started_unix_us"))
    seconds = started / 1e6 if started is not None and started < 4e15 else record_of(run).stat().st_mtime
    return f"{datetime.fromtimestamp(seconds, timezone.utc):%Y-%m-%d %H:%M} UTC"


def files_of(run):
    """Files of a run that may be fetched."""
    try:
        return sorted(entry for entry in run.iterdir() if entry.is_file() and not entry.name.startswith("."))[:100]
    except OSError:
        return []


def file_for(root, path):
    """The file that an address names, or None: it must lie in the directory of a run, whatever the address says.
    A search also keeps the logs of a test that ended before it had a history."""
    name = urllib.parse.unquote(path).lstrip("/")
    if "\0" in name:
        return None
    root = Path(root).resolve()
    file = (root / name).resolve()
    search = file.parent.parent
    inside = (file.is_relative_to(root) and record_of(file.parent)
              or search.is_relative_to(root) and file.parent.name.startswith("seed-") and (search / SUMMARY).is_file())
    return file if inside and file.is_file() and not file.name.startswith(".") else None


class Handler(http.server.BaseHTTPRequestHandler):
    root = Path(".")
    timeout = 30

    def do_GET(self):  # pylint: disable=invalid-name
        # A page elsewhere may point a name of its own at 127.0.0.1 and read what is here: only our own names are answered.
        if self.headers.get("Host", "").rsplit(":", 1)[0] not in ("127.0.0.1", "localhost"):
            return self.answer(403, b"only for 127.0.0.1\n")
        path = urllib.parse.urlsplit(self.path).path
        if path == "/":
            return self.answer(200, index(self.root).encode(errors="replace"), "text/html; charset=utf-8", POLICY)
        file = file_for(self.root, path)
        if file is None:
            return self.answer(404, b"no such file of a run\n")
        return self.send(file)

    def answer(self, status, body, kind="text/plain; charset=utf-8", policy="default-src 'none'"):
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Content-Security-Policy", policy)
        self.end_headers()
        self.wfile.write(body)

    def send(self, file):
        try:
            with open(file, "rb") as source:
                length = file.stat().st_size
                self.send_response(200)
                self.send_header("Content-Type", TYPES.get(file.suffix, "application/octet-stream"))
                self.send_header("Content-Length", str(length))
                self.send_header("X-Content-Type-Options", "nosniff")
                self.end_headers()
                while length > 0 and (piece := source.read(min(1 << 20, length))):  # a run may still be growing
                    self.wfile.write(piece)
                    length -= len(piece)
        except OSError:
            self.close_connection = True

    def log_message(self, *_):
        pass


def server(root, port=0):
    """A server on 127.0.0.1, not yet running; port listen on this port, or 0 for any free port. Raises OSError if the port is in use."""
    return http.server.ThreadingHTTPServer(("127.0.0.1", port), type("RunsHandler", (Handler,), {"root": Path(root)}))


def serve(root, port=8080):
    """Serves until interrupted."""
    with server(root, port) as running:
        print(f"http://127.0.0.1:{running.server_port}/  (Ctrl-C to stop)", flush=True)
        try:
            running.serve_forever()
        except KeyboardInterrupt:
            pass


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--port", type=int, default=8080, help="listen on this port, or 0 for any free port")
    options = parser.parse_args()
    if not options.directory.is_dir():
        sys.exit(f"serve: {options.directory} is not a directory")
    try:
        serve(options.directory, options.port)
    except (OSError, OverflowError) as error:
        sys.exit(f"serve: port {options.port}: {error}")


if __name__ == "__main__":
    main()
