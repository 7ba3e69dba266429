"""A collector of traces: takes what OpenTelemetry exporters send over HTTP, and decodes it.

The field numbers are those of the OTLP specification, and the decoder is the harness's own, so that this rests on no message
definition of the server's.
"""

import threading
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from wire import decode, first

KINDS = {1: "internal", 2: "server", 3: "client"}


@dataclass
class Span:
    trace: str
    id: str
    parent: str
    name: str
    kind: str
    start: int  # nanoseconds since 1970
    end: int
    attributes: dict
    failed: bool
    resource: dict


def attributes(fields, number):
    """Each value is one of: 1 text, 2 flag, 3 integer."""
    found = {}
    for one in map(decode, fields.get(number, [])):
        ((kind, (value,)),) = decode(first(one, 2, b"")).items()
        found[first(one, 1).decode()] = value.decode() if kind == 1 else bool(value) if kind == 2 else value
    return found


def spans_of(body):
    """Of an ExportTraceServiceRequest: ResourceSpans (1), in them ScopeSpans (2), in them Span (2)."""
    for from_resource in map(decode, decode(body).get(1, [])):
        resource = attributes(decode(first(from_resource, 1, b"")), 1)
        for from_scope in map(decode, from_resource.get(2, [])):
            for span in map(decode, from_scope.get(2, [])):
                yield Span(
                    first(span, 1).hex(),
                    first(span, 2).hex(),
                    first(span, 4, b"").hex(),
                    first(span, 5).decode(),
                    KINDS[first(span, 6)],
                    first(span, 7),
                    first(span, 8),
                    attributes(span, 9),
                    first(decode(first(span, 15, b"")), 3) == 2,
                    resource,
                )


class Collector:
    """Listens on a free port of 127.0.0.1 while it is entered. `status` and `headers` are what it answers, once `open` is
    set."""

    def __init__(self, address=("127.0.0.1", 0)):
        self.spans = []
        self.requests = []  # (path, content type, body)
        self.status = 200
        self.headers = {}
        self.interim = ()  # 1xx statuses to send before each response
        self.open = threading.Event()
        self.open.set()
        outer = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):  # pylint: disable=invalid-name
                body = self.rfile.read(int(self.headers["Content-Length"]))
                outer.open.wait()
                outer.requests.append((self.path, self.headers["Content-Type"], body))
                if outer.status == 200:
                    outer.spans.extend(spans_of(body))
                for status in outer.interim:
                    self.send_response_only(status)
                    self.end_headers()
                self.send_response(outer.status)
                for name, value in outer.headers.items():
                    self.send_header(name, value)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, format, *args):  # pylint: disable=redefined-builtin
                pass

        self.server = ThreadingHTTPServer(address, Handler)
        self.url = f"http://{address[0]}:{self.server.server_address[1]}"

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.open.set()
        self.server.shutdown()
        self.server.server_close()

    def named(self, name, **having):
        """Spans of that name with these attributes; a double underscore stands for a dot."""
        wanted = {key.replace("__", "."): value for key, value in having.items()}
        return [span for span in list(self.spans) if span.name == name and wanted.items() <= span.attributes.items()]
