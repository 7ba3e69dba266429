"""Rewrites a request into a transaction with the same effect, so that the seed can choose the form of each call."""

import random
from collections.abc import Callable

from etcd_client import Message
from harness.thread_driver import Json

OPERATIONS = {"Range": "range", "Put": "put", "DeleteRange": "delete_range", "Txn": "txn"}
DEPTHS = (0, 0, 0, 1, 1, 2)  # of the transactions around a request. A repeated value is more likely.


def choose(chance: random.Random, method: str, request: Json) -> tuple[str, Json, Callable[[Message], Message]]:
    """Returns the method and the request to send, and a function that turns their reply into that of the original."""
    key = request.get("key", "absent")
    if method in ("Range", "DeleteRange") and "range_end" not in request and chance.random() < 0.3:
        request = request | {"range_end": key + "\0"}
    wrapped: list[str] = []
    for _ in range(chance.choice(DEPTHS)):
        branch, relation = chance.choice((("success", "NOT_EQUAL"), ("failure", "EQUAL")))
        comparison = {
            "key": key,
            "target": "MOD",
            "result": relation,
            "mod_revision": 2**62,
        }  # No key has this revision.
        wrapped.append(OPERATIONS[method])
        method, request = "Txn", {"compare": [comparison], branch: [{f"request_{wrapped[-1]}": request}]}

    def unwrap(reply: Message) -> Message:
        inner = reply
        for name in reversed(wrapped):
            inner = getattr(inner.responses[0], f"response_{name}")
        inner["header"] = reply.header
        return inner

    return method, request, unwrap
