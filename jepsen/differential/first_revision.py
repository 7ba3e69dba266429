"""Compares what two new stores say about revision 1, the only revision that means the same in both."""

from differential.calls import ALL_KEYS, Endpoint, Failure, Fields, revision_of
from differential.comparison import Difference
from differential.stores import Stores
from differential.watch_stream import WatchStream

KEY: Fields = {"key": b"first"}
READ: Fields = {**ALL_KEYS, "revision": 1}
NEGATIVE_READ = {"request_range": {**KEY, "revision": -2}}
CALLS: list[tuple[str, Fields]] = [
    ("Range", READ),
    ("Range", {**KEY, "revision": 1}),
    ("Txn", {"success": [NEGATIVE_READ]}),
    ("Txn", {"success": [{"request_put": KEY}, NEGATIVE_READ]}),
    ("Range", KEY),
    *(("Compact", {"revision": revision}) for revision in (-1, 0, 1, 1, 0)),
    ("Range", READ),
]


def observe(endpoint: Endpoint, is_quorate: bool) -> list[object]:
    """Leaves the keys as they were."""
    endpoint.call("Put", {**KEY, "value": b"v"})
    deleted = revision_of(endpoint.call("DeleteRange", KEY))
    replies = [endpoint.call(method, request) for method, request in CALLS]
    stream = WatchStream(lambda: endpoint.address, is_quorate)
    try:
        stream.add(1, {**KEY, "start_revision": 1})
        stream.catch_up(deleted)
    finally:
        stream.disconnect()
    return [
        *(reply if isinstance(reply, Failure) else reply.get("count", 0) for reply in replies),
        stream.watches[1].end,
        *((event.type, event.kv.key, event.kv.value) for event in stream.watches[1].events),
    ]


def compare_first_revision(stores: Stores) -> None:
    ours, theirs = observe(stores.nodes[stores.healthy_node()], True), observe(stores.etcd, False)
    if ours != theirs:
        raise Difference("new stores differ at revision 1", quorate=ours, etcd=theirs)
