"""Runs a fixed script for each streaming method in both stores, and compares the responses one by one.

A script awaits the responses to each step before the next one, so neither store can combine them.
RangeStream is missing because etcd 3.5 lacks it. The random calls check its chunks.
"""

import bisect
import contextlib
import itertools
import json
import random
from collections.abc import Callable, Iterator
from typing import Any

from differential.calls import Address, Fields, from_json
from differential.comparison import Difference
from differential.stores import start_stores
from etcd_client import GrpcClient, GrpcError, JsonClient, b64
from etcd_client.calls import MESSAGE_NAMES
from etcd_client.chunks import ChunkError, check_snapshot_chunks

Responses = Iterator[Fields]

ROUTES = {
    "Watch": "watch",
    "LeaseKeepAlive": "lease/keepalive",
    "Observe": "election/observe",
    "Snapshot": "maintenance/snapshot",
}
KEYS: Fields = {"key": b"k/", "range_end": b"k0"}


class Session:
    """One script's connections to one store."""

    def __init__(self, address: Address, as_json: bool, cleanup: contextlib.ExitStack) -> None:
        self.client = cleanup.enter_context(contextlib.closing(GrpcClient(address)))
        self._address, self._as_json, self._cleanup = address, as_json, cleanup
        self.revisions: list[int] = []  # of the script's changes
        self.change("Put", key=b"start")

    def change(self, method: str, **request: Any) -> Fields:
        """Makes a call that changes keys."""
        reply = self.client.call(method, **request)
        self.revisions.append(reply.header.revision)
        return reply

    def open(self, method: str, *requests: Fields) -> Responses:
        """Sends all requests of a stream."""
        if self._as_json:
            # Over HTTP/1.1, etcd sometimes loses the requests after the first 512 bytes, so the body must stay shorter.
            body = "".join(json.dumps(request, default=b64, separators=(",", ":")) for request in requests)
            lines = self._cleanup.enter_context(
                contextlib.closing(JsonClient(self._address).stream(ROUTES[method], body))
            )
            kind = f"{MESSAGE_NAMES.get(method, method)}Response"
            return (
                from_json(kind, line["result"]) if "result" in line else line
                for line in map(json.loads, lines.response)
            )
        stream = self.client.stream(method)
        for request in requests:
            stream.send(**request)
        stream.close_send()
        return iter(stream)

    def comparable(self, value: Any, name: str = "") -> Any:
        """Replaces each revision with the number of changes up to it. Of IDs and terms, only the presence counts."""
        if isinstance(value, list):
            return [self.comparable(item) for item in value]
        if isinstance(value, dict):
            return {field: self.comparable(item, field) for field, item in value.items()}
        if name in ("cluster_id", "member_id", "raft_term"):
            return bool(value)
        return bisect.bisect_right(self.revisions, value) if name.endswith("revision") else value


def create(**fields: Any) -> Fields:
    return {"create_request": {**KEYS, **fields}}


def cancel(watch_id: int) -> Fields:
    return {"cancel_request": {"watch_id": watch_id}}


def watch_requests(session: Session) -> Responses:
    """Only the cancellations of unknown watches and the empty request have no response."""
    requests: list[Fields] = [
        create(watch_id=1),
        create(),
        create(),
        create(watch_id=2),
        create(range_end=b"a"),
        create(key=b""),
        cancel(1),
        cancel(1),
        cancel(9),
        {},
        create(watch_id=1),
    ]
    yield from itertools.islice(session.open("Watch", *requests), len(requests) - 3)


def watch_events(session: Session) -> Responses:
    every, deletes = session.open("Watch", create(prev_kv=True)), session.open("Watch", create(filters=["NOPUT"]))
    yield from (next(every), next(deletes))
    for value in (b"old", b""):
        session.change("Txn", success=[{"request_put": {"key": key, "value": value}} for key in (b"k/b", b"k/a")])
        yield next(every)
    session.change("DeleteRange", **KEYS)
    yield from (next(every), next(deletes))
    yield from itertools.islice(session.open("Watch", create(start_revision=session.revisions[-1])), 2)


def watch_fragments(session: Session) -> Responses:
    """No two of these values fit into a fragment of either store."""
    for key in (b"k/a", b"k/b", b"k/c"):
        session.change("Put", key=key, value=bytes(1_100_000))
    whole, fragments = (session.open("Watch", create(prev_kv=True, fragment=allowed)) for allowed in (False, True))
    yield from (next(whole), next(fragments))
    session.change("DeleteRange", **KEYS)
    yield from (next(whole), *itertools.islice(fragments, 3))


def watch_compaction(session: Session) -> Responses:
    session.change("Put", key=b"floor")
    session.client.call("Compact", revision=session.revisions[-1])
    stream = session.client.stream("Watch")
    stream.send(**create(watch_id=7, start_revision=session.revisions[0]))
    yield stream.receive()
    compacted = stream.receive()
    compacted.header.pop("revision", None)  # a documented difference
    yield compacted
    for request in (cancel(7), cancel(7), create(watch_id=7)):
        stream.send(**request)
    yield stream.receive()
    yield stream.receive()
    session.change("Put", key=b"unwatched")
    stream.send(progress_request={})
    yield stream.receive()


def keep_alive(session: Session) -> Responses:
    session.client.call("LeaseGrant", ID=-5, TTL=600)
    session.change("Put", key=b"leased", lease=-5)
    yield from session.open("LeaseKeepAlive", {"ID": -5}, {"ID": 404}, {}, {"ID": -5})
    session.change("LeaseRevoke", ID=-5)
    yield from session.open("LeaseKeepAlive", {"ID": -5})


def observe(session: Session) -> Responses:
    session.client.call("LeaseGrant", ID=6, TTL=600)
    leader = session.change("Campaign", name=b"vote", lease=6, value=b"first")["leader"]
    session.change("Put", key=b"vote/next", value=b"waits")
    leaders = session.open("Observe", {"name": b"vote"})
    yield next(leaders)
    for _ in range(2):
        session.change("Proclaim", leader=leader, value=b"same")
        yield next(leaders)
    session.change("LeaseRevoke", ID=6)
    yield next(leaders)
    session.change("DeleteRange", key=b"vote/next")
    session.change("Put", key=b"vote/late", value=b"after a vacancy")
    yield next(leaders)
    session.change("DeleteRange", key=b"vote/late")


def snapshot(session: Session) -> Responses:
    """The files differ, so the chunks of both stores are held to the same rules instead."""
    session.change("Put", key=b"large", value=bytes(200_000))
    chunks = list(session.open("Snapshot", {}))
    check_snapshot_chunks(chunks)
    yield {"bytes after the last page": sum(len(chunk["blob"]) for chunk in chunks) % 4096}


def health(session: Session) -> Responses:
    for service in ("", "unknown"):
        yield next(session.open("/grpc.health.v1.Health/Watch", {"service": service}))


# Each script, and whether it uses JSON.
SCRIPTS = [
    *itertools.product((snapshot, keep_alive, observe, watch_requests, watch_events, watch_fragments), (False, True)),
    (health, False),
    (watch_compaction, False),
]


def compare_script(script: Callable[[Session], Responses], as_json: bool, quorate: Address, etcd: Address) -> int:
    title, count = f"{script.__name__} over {'JSON' if as_json else 'gRPC'}", 0
    try:
        with contextlib.ExitStack() as cleanup:
            sessions = [Session(address, as_json, cleanup) for address in (quorate, etcd)]
            for ours, theirs in itertools.zip_longest(
                *(map(session.comparable, script(session)) for session in sessions)
            ):
                count += 1
                if ours != theirs:
                    raise Difference(f"message {count} of {title} differs", quorate=ours, etcd=theirs)
    except (OSError, EOFError, GrpcError, ChunkError) as error:
        raise Difference(f"{title} fails after {count} messages: {error}") from error
    return count


def compare_transcripts() -> int:
    """Starts both stores. Returns the number of equal messages, or raises Difference."""
    with start_stores("etcd/", random.Random(), bug="", size=1) as stores:
        return sum(
            compare_script(script, as_json, stores.nodes[1].address, stores.etcd.address) for script, as_json in SCRIPTS
        )
