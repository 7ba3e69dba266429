#!/usr/bin/env python3
"""history.edn: the strong part of a history as Jepsen keeps it, two lines for each operation, for other people's checkers.

Weaker reads are left out, because those would take them for strong ones. Keys are independent
objects, as Jepsen prints them: [key value]. Nothing is written of locks and
elections, which end with their holders' sessions too and are no mutex, nor of keys with a time to live, nor
where there are watches or range transactions.
"""

import itertools
import json
import math
import sys


def convert(source, target):
    """Raises ValueError for a corrupt line, because a partial history could get another verdict."""
    events = []
    with open(source, "rb") as lines:
        for number, line in enumerate(lines, 1):
            try:
                op = json.loads(line) if line.strip() else None
            except ValueError:
                raise ValueError(f"line {number} of {source} is corrupt") from None
            if isinstance(op, dict) and op.get("model") in ("lock", "election", "expiry", "watch", "ranges"):
                return
            if not isinstance(op, dict) or "op" not in op or op.get("f") == "read" and op.get("level", "strong") != "strong":
                continue
            if op.get("on_unmet") == "serve":
                continue
            events.append((op["invoked"], op["client"], op["invoked"], op.get("returned", math.inf), op["op"], False,
                           _line(op, "invoke", op.get("value"), op["invoked"])))
            if "returned" in op:
                answer = op.get("result") if op["f"] == "read" else op.get("value")
                events.append((op["returned"], op["client"], op["invoked"], op["returned"], op["op"], True,
                               _line(op, op["type"], answer, op["returned"])))
    events.sort()
    with open(target, "w", encoding="utf-8") as out:
        for index, line in enumerate(_in_order(events)):
            out.write(f"{{:index {index}, {line}}}\n")


def _in_order(events):
    """Other checkers go by the order of the lines. At one time, invocations come first, because operations that touch are
    concurrent. Only the events of one client keep their order."""
    for _, simultaneous in itertools.groupby(events, key=lambda event: event[0]):
        completed, ranked = {}, []
        for _, client, *_, completes, line in simultaneous:
            ranked.append((completed.get(client, 0), completes, line))
            completed[client] = completed.get(client, 0) + completes
        yield from (line for _, _, line in sorted(ranked))


def _line(op, kind, value, at):
    value = edn(value)
    if "key" in op:
        value = f"[{edn(op['key'])} {value}]"
    function = "write" if op["f"] == "delete" else op["f"]  # of nil: other checkers know no other word for it
    return f":type :{kind}, :process {op['client']}, :f :{function}, :value {value}, :time {at * 1000}"


def edn(value):
    if value is None:
        return "nil"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, list):
        return "[" + " ".join(map(edn, value)) + "]"
    if isinstance(value, dict):
        return "{" + ", ".join(f"{edn(key)} {edn(item)}" for key, item in value.items()) + "}"
    return json.dumps(value, ensure_ascii=False)


if __name__ == "__main__":
    try:
        convert(*sys.argv[1:3])
    except OSError as error:
        sys.exit(f"history.edn: {error.strerror}")
    except ValueError as error:
        sys.exit(f"history.edn was not written: {error}")
