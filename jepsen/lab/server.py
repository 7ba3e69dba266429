"""The lab's HTTP server, on 127.0.0.1 only. It serves the page's files and the event stream, and accepts commands by POST.

Anyone who can open the page may inject faults, but other web sites must not. They can send a POST here (CSRF) and can point
their own name at 127.0.0.1 (DNS rebinding). So the Host header must be local, and a command needs the lab's origin and a token
that only the lab's page can read.
"""

import http.server
import json
import secrets
import sys
import urllib.parse
from pathlib import Path
from typing import Any

from harness import HarnessError
from lab.commands import BadCommand, Commands
from lab.stream import as_lines
from net import NetworkError

PAGE = Path(__file__).resolve().parent / "page"
SAVED = "/saved/"  # the newest report, and what belongs to it
TYPES = {
    ".html": "text/html; charset=utf-8",
    ".css": "text/css; charset=utf-8",
    ".js": "text/javascript; charset=utf-8",
}
HEADERS = {"Cache-Control": "no-store", "X-Content-Type-Options": "nosniff"}
POLICY = {
    "Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
    "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}
MAX_BODY = 4096


class HttpError(Exception):
    """Rejects the request with an HTTP status and a message."""

    def __init__(self, status: int, reason: str) -> None:
        super().__init__(reason)
        self.status = status


class Server(http.server.ThreadingHTTPServer):
    """Binds its port at once, so that a port conflict is detected before any node starts. `commands` must be set before it
    serves."""

    commands: Commands

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        self.token = secrets.token_urlsafe(16)
        self.files = {
            f"/{file.name}": (TYPES[file.suffix], file.read_bytes()) for file in PAGE.iterdir() if file.suffix in TYPES
        }
        kind, page = self.files["/page.html"]
        self.files["/"] = kind, page.replace(b"{token}", self.token.encode())

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignores browsers that disconnect."""
        if not isinstance(sys.exc_info()[1], OSError):
            super().handle_error(request, client_address)


def is_number(text: str) -> bool:
    return text.isascii() and text.isdigit() and len(text) < 20


def parse(body: bytes) -> dict[str, Any]:
    try:
        fields = json.loads(body)
    except (ValueError, RecursionError):
        raise BadCommand("the body is not JSON") from None
    if not isinstance(fields, dict):
        raise BadCommand("the body is not a JSON object")
    return fields


class Handler(http.server.BaseHTTPRequestHandler):
    """Handles one connection on its own thread."""

    server: Server
    timeout = 30

    def do_GET(self) -> None:  # pylint: disable=invalid-name
        try:
            self._require_local_host()
            address = urllib.parse.urlsplit(self.path)
            fields = {name: values[0] for name, values in urllib.parse.parse_qs(address.query).items()}
            if address.path == "/events":
                self._events(fields)
            elif address.path == "/past":
                self._require_query_token(fields)
                self._send_body(
                    200, "text/plain; charset=utf-8", as_lines(self.server.commands.session.stream.all()).encode()
                )
            elif address.path in self.server.files:
                self._send_body(200, *self.server.files[address.path])
            elif address.path.startswith(SAVED):
                self._saved(address.path.removeprefix(SAVED))
            else:
                raise HttpError(404, "page not found")
        except HttpError as rejection:
            self._send_error(rejection.status, str(rejection))

    def do_POST(self) -> None:  # pylint: disable=invalid-name
        try:
            body = self._body()
            self._require_local_host()
            self._require_origin_and_token()
            done = self.server.commands.do(self.path.removeprefix("/"), parse(body))
            self._send_body(200, "application/json", json.dumps(done).encode())
        except HttpError as rejection:
            self._send_error(rejection.status, str(rejection))
        except BadCommand as bad:
            self._send_error(400, str(bad))
        except (NetworkError, HarnessError) as error:
            self._send_error(500, str(error))

    def _require_local_host(self) -> None:
        if self.headers.get("Host", "").rsplit(":", 1)[0] not in ("127.0.0.1", "localhost"):
            raise HttpError(403, "the Host header must name 127.0.0.1 or localhost")

    def _require_origin_and_token(self) -> None:
        if self.headers.get("Origin") not in (None, f"http://{self.headers['Host']}"):
            raise HttpError(403, "requests must come from the lab's own page")
        if self.headers.get("X-Token") != self.server.token:
            raise HttpError(403, "the token is missing or belongs to another lab: reload the page")

    def _body(self) -> bytes:
        """Must be called before a rejection: a client that is still sending when the connection closes does not see the
        response."""
        length = self.headers.get("Content-Length", "")
        if not is_number(length):
            raise HttpError(411, "a valid Content-Length is required")
        body = self.rfile.read(min(int(length), 16 * MAX_BODY))
        if len(body) > MAX_BODY:
            raise HttpError(413, f"the body has more than {MAX_BODY} bytes")
        return body

    def _require_query_token(self, fields: dict[str, str]) -> None:
        if fields.get("token") != self.server.token:
            raise HttpError(403, "the lab has restarted: reload the page")

    def _events(self, fields: dict[str, str]) -> None:
        """Streams server-sent events, starting after the last one that the page received, until the lab or the page closes."""
        self._require_query_token(fields)
        last = self.headers.get("Last-Event-ID", fields.get("after", ""))
        number = int(last) if is_number(last) else 0
        self._send_headers(200, "text/event-stream", POLICY)
        while events := self.server.commands.session.stream.after(number):
            for number, kind, text in events:
                self.wfile.write(f"id: {number}\nevent: {kind}\ndata: {text}\n\n".encode())

    def _saved(self, name: str) -> None:
        """A saved report carries its own content security policy."""
        file = self.server.commands.saver.files().get(name)
        if not file:
            raise HttpError(404, "no saved file has that name")
        self._send_body(200, TYPES.get(file.suffix, "text/plain; charset=utf-8"), file.read_bytes(), {})

    def _send_error(self, status: int, reason: str) -> None:
        self._send_body(status, "application/json", json.dumps({"error": reason}).encode())

    def _send_body(self, status: int, kind: str, body: bytes, policy: dict[str, str] = POLICY) -> None:
        self._send_headers(status, kind, {"Content-Length": str(len(body)), **policy})
        self.wfile.write(body)

    def _send_headers(self, status: int, kind: str, more: dict[str, str]) -> None:
        self.send_response(status)
        for name, value in {"Content-Type": kind, **HEADERS, **more}.items():
            self.send_header(name, value)
        self.end_headers()

    def log_message(self, *_: Any) -> None:  # pylint: disable=arguments-differ
        pass
