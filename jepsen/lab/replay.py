"""Renders the page with a recorded session as one file that needs no server or network."""

import base64
import html
import json
import zlib
from pathlib import Path
from typing import Iterable

from lab.stream import Event, as_lines

PAGE = Path(__file__).resolve().parent / "page"
# Allows only the page's embedded modules.
POLICY = "default-src 'none'; script-src 'unsafe-inline' data:; style-src 'unsafe-inline'; img-src data:"


def module_url(name: str) -> str:
    """Returns a script as a data: URL. Such a module cannot resolve relative paths, so its imports become bare names."""
    script = (PAGE / name).read_text(encoding="utf-8").replace("from './", "from '")
    return "data:text/javascript;base64," + base64.b64encode(script.encode()).decode()


def pack(events: Iterable[Event]) -> str:
    return base64.b64encode(zlib.compress(as_lines(events).encode())).decode()


def render(events: Iterable[Event]) -> str:
    """Uses the modules of the live page, with recorded.js instead of server.js as the source of events."""
    modules = {file.name: module_url(file.name) for file in PAGE.glob("*.js")}
    modules["server.js"] = modules.pop("recorded.js")
    imports = json.dumps({"imports": modules})
    parts = {
        '<meta name="token" content="{token}">': f'<meta http-equiv="Content-Security-Policy" content="{html.escape(POLICY)}">',
        '<link rel="stylesheet" href="page.css">': f"<style>{(PAGE / 'page.css').read_text(encoding='utf-8')}</style>",
        '<script type="module" src="main.js"></script>': (
            f'<script type="importmap">{imports}</script>\n<script type="module">import "main.js";</script>'
        ),
        "</body>": f'<script type="text/plain" id="recorded">{pack(events)}</script>\n</body>',
    }
    page = (PAGE / "page.html").read_text(encoding="utf-8")
    for part, instead in parts.items():
        assert part in page, part
        page = page.replace(part, instead)
    return page
