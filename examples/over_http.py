#!/usr/bin/env python3
"""The C++ examples again, using only HTTP and Python's standard library.

    ./run cluster && python3 examples/over_http.py http://127.0.0.1:7201
"""

import base64
import json
import os
import sys
import time
import uuid
from email.message import Message
from http.client import HTTPException
from typing import Any
from urllib.error import HTTPError
from urllib.parse import quote
from urllib.request import Request, urlopen

NODE = sys.argv[1] if len(sys.argv) > 1 else f"http://{os.environ.get('QUORATE_HTTP', '127.0.0.1:7201')}"
ATTEMPTS = 5
GAVE_UP = 75  # the exit code that tells `quorate test` of a permitted error


def send(request: Request) -> tuple[int | None, Message, bytes]:
    """Returns the status, the headers and the body. The status is None if the connection broke."""
    try:
        with urlopen(request, timeout=10) as reply:
            return reply.status, reply.headers, reply.read()
    except HTTPError as error:
        return error.code, error.headers, error.read()
    except (OSError, HTTPException) as error:
        return None, Message(), str(error).encode()


def call(
    method: str, path: str, body: bytes | None = None, *, or_absent: bool = False, **fields: str
) -> tuple[Message, bytes]:
    """Returns the response's headers and body, and exits on an unexpected status. After a 504 or a broken connection a write
    may have been applied, or may still be. Every attempt has the same Idempotency-Key, so the write is executed once.
    """
    headers = {name.replace("_", "-"): value for name, value in fields.items()}
    if method != "GET":
        headers.setdefault("Idempotency-Key", str(uuid.uuid4()))
    for attempt in range(ATTEMPTS):
        status, header, answer = send(Request(f"{NODE}/v1/{path}", body, headers, method=method))
        if status == 200 or (status == 404 and or_absent):
            return header, answer if status == 200 else b"(not found)"
        if status not in (None, 502, 503, 504):
            sys.exit(f"{method} {path}: {status}: {answer.decode()}")
        time.sleep(0.05 * 2**attempt)
    print(f"{method} {path}: no success in {ATTEMPTS} attempts: {answer.decode()}", file=sys.stderr)
    sys.exit(GAVE_UP)


def execute(transaction: dict[str, Any]) -> bool:
    """Runs a transaction and returns whether its comparisons held."""
    _, answer = call("POST", "txn", json.dumps(transaction).encode(), Content_Type="application/json")
    return bool(json.loads(answer)["succeeded"])


def hello() -> None:
    """Reads at each consistency level. The response reports how fresh it is. Without a token, a weak read may miss the write."""
    call("PUT", "keys/examples/hello", b"world")
    for level in ("strong", "bounded:200ms", "eventual"):
        header, value = call("GET", f"keys/examples/hello?read={level}", or_absent=True)
        print(
            f"{level}: {value.decode()}, index {header['Quorate-Applied-Index']}, "
            f"at most {header['Quorate-Age-Ms']} ms old ({header['Quorate-Basis']})"
        )


def tokens() -> None:
    """Read-your-writes: a read with a write's token sees that write on any node, without a quorum round."""
    header, _ = call("PUT", "keys/examples/cart", b"3 apples")
    header, value = call("GET", f"keys/examples/cart?read=session:{header['Quorate-Token']}")
    print(f"reader: {value.decode()}, from node {header['Quorate-Node']}")


def ranges() -> None:
    """Reads a range in pages. A proxy can hide a broken connection, so only the end marker proves a page complete."""
    for name in ("ann", "bob", "cleo"):
        call("PUT", f"keys/examples/users/{name}", b"")
    start = b""
    while True:
        _, page = call("GET", f"keys?prefix=examples/users/&from={quote(start)}&limit=2&end-marker")
        *items, end = [json.loads(line) for line in page.splitlines()] or [{}]
        if not end.get("end"):
            sys.exit(f"the range is truncated after {end}")
        print("page:", *(item["key"] for item in items))
        if not end["more"]:
            return
        start = end["next"].encode() if "next" in end else base64.b64decode(end["next_base64"])


def sla() -> None:
    """An SLA lists the preferred consistency level and its fallbacks."""
    header, _ = call(
        "GET", f"keys/examples/hello?sla={quote('strong@1s > bounded:1s@100ms > eventual')}", or_absent=True
    )
    print(f"sla: from node {header['Quorate-Node']} ({header['Quorate-Basis']})")


def lock() -> None:
    """The lock's ETag is the fencing token: the protected write succeeds only while this holder still has the lock."""
    header, _ = call("PUT", "keys/examples/door", b"me", If_None_Match="*")
    held = {"key": "examples/door", "index": int(header["ETag"].strip('"'))}
    write = {"if": [held], "then": [{"operation": "append", "key": "examples/room", "value": "me\n"}]}
    print("write while held:", "done" if execute(write) else "rejected")
    call("DELETE", "keys/examples/door", If_Match=header["ETag"])
    print("write after release:", "done" if execute(write) else "rejected")


def once() -> None:
    """An order that any process may repeat for an hour, because its name is the idempotency key."""
    call("PUT", "keys/examples/stock", b"10")
    order = f"order-{uuid.uuid4()}"
    # As if two answers had been lost. A repeat receives the index of the first execution.
    answers = [call("PATCH", "keys/examples/stock?incr=-1", Idempotency_Key=order)[1] for _ in range(3)]
    executed = {json.loads(answer)["index"] for answer in answers}
    _, stock = call("GET", "keys/examples/stock")
    print(f"sent {len(answers)} times, executed {len(executed)}: {stock.decode()} left")


if __name__ == "__main__":
    for example in (hello, tokens, ranges, sla, lock, once):
        example()
