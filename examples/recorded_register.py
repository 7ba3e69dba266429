#!/usr/bin/env python3
"""Reads and writes one key through every node until SIGTERM, and records each call for the history checker.

    ./run jepsen test -n partitions,kill -- examples/recorded_register.py

With the argument `eventual`, it reads at a level that is not linearizable, and its history is invalid.
"""

import itertools
import json
import os
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPException
from urllib.error import HTTPError
from urllib.request import Request, urlopen

LEVEL = sys.argv[1] if len(sys.argv) > 1 else "strong"
NODES = os.environ["QUORATE_HTTP_ENDPOINTS"].split(",")
history = open(os.environ["QUORATE_HISTORY"], "w", buffering=1)
lock, stopping = threading.Lock(), threading.Event()
values = itertools.count(1)  # Unique values keep the check fast.


def record(process: int, kind: str, f: str, value: int | None) -> None:
    with lock:
        event = {"process": process, "type": kind, "f": f, "key": "x", "value": value, "time": time.time_ns()}
        print(json.dumps(event), file=history)


def call(node: str, value: int | None) -> tuple[str, int | None]:
    """Writes the value, or reads if it is None. Returns the outcome and the value."""
    url = f"http://{node}/v1/keys/examples/x?deadline=500ms"
    request = Request(f"{url}&read={LEVEL}") if value is None else Request(url, b"%d" % value, method="PUT")
    try:
        with urlopen(request, timeout=1) as reply:
            return "ok", int(reply.read()) if value is None else value
    except (OSError, HTTPException) as error:
        if value is None:
            return "ok" if isinstance(error, HTTPError) and error.code == 404 else "fail", None
        return "info", value  # The write may have been executed, or may still be.


def client(process: int) -> None:
    node = NODES[process]
    while not stopping.wait(0.02):
        for f, value in (("put", next(values)), ("get", None)):
            record(process, "invoke", f, value)
            outcome, value = call(node, value)
            record(process, outcome, f, value)
            if outcome == "info":
                print(f"{node}: the outcome of put {value} is unknown")
                process += len(NODES)  # That put may still be running, so the next call needs a new process.


signal.signal(signal.SIGTERM, lambda *_: stopping.set())
with ThreadPoolExecutor(len(NODES)) as pool:
    list(pool.map(client, range(len(NODES))))
