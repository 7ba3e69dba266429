"""Programs for etcd_relay_test.py: etcd_relay_programs.py NAME FILE. Each appends the effects of faults that it sees to FILE."""

import json
import os
import sys
import time
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from etcd_client import GrpcClient, GrpcError, JsonClient, b64

ENDPOINTS = [("127.0.0.1", int(address.split(":")[1])) for address in os.environ["ETCDCTL_ENDPOINTS"].split(",")]
LARGE = b"x" * 300_000  # many HTTP/2 frames, and several chunks of JSON
UNAVAILABLE = 14


def is_lost(call: Callable[[], object]) -> bool:
    try:
        call()
    except OSError:
        return True
    except GrpcError as error:
        return error.code == UNAVAILABLE
    return False


def first_response(method: str, **fields: Any) -> object:
    return GrpcClient(ENDPOINTS[0]).start(method, **fields).receive()


def json_over_http2(path: str, body: bytes) -> None:
    stream = GrpcClient(ENDPOINTS[0]).stream(path, {"content-type": "application/json"})
    stream.send_bytes(body, last=True)
    stream.finish()


def every_form() -> Iterator[str]:
    """Tries each form of call during the outage that follows its first write."""
    if not is_lost(partial(first_response, "Put", key="k", value=LARGE)):
        return
    calls: dict[str, Callable[[], object]] = {
        method: partial(first_response, method)
        for method in (
            "Range RangeStream DeleteRange Txn Compact LeaseGrant LeaseRevoke LeaseKeepAlive LeaseTimeToLive LeaseLeases "
            "Lock Unlock Campaign Proclaim Leader Observe Resign"
        ).split()
    }
    post = JsonClient(ENDPOINTS[0]).request
    calls |= {
        "watch": partial(first_response, "Watch", create_request={"key": "k"}),
        "nested": partial(
            first_response, "Txn", success=[{"request_txn": {"success": [{"request_put": {"key": "k"}}]}}]
        ),
        "chunked": partial(post, "kv/put", iter([b'{"key":', b'"aw=="}'])),
        "query": partial(post, "/v3beta/kv/put?a=b", {"key": "aw"}),
        "series": partial(post, "lease/keepalive", '{"ID":1} {"ID":2}'),
        "blank": partial(post, "lease/leases"),
        "http2": partial(json_over_http2, "/v3/kv/put", b'{"key":"aw=="}'),
    }
    yield f"escaped: {[name for name, call in calls.items() if not is_lost(call)]}"


def revisions_if_absent(form: str, key: str) -> set[int]:
    """Reads at the second endpoint. Returns the revisions of the response's headers if the key is absent."""
    client, read = GrpcClient(ENDPOINTS[1]), {"key": key, "serializable": True}
    if form == "json":
        ranges = [{"requestRange": {"key": b64(name), "serializable": True}} for name in (key, "large", key)]
        document = json.loads(JsonClient(ENDPOINTS[1]).request("kv/txn", {"success": ranges})[2])
        parts = [document, *(one["response_range"] for one in document["responses"])]
        return set() if "kvs" in parts[-1] else {int(part["header"]["revision"]) for part in parts}
    if form == "compare":
        reply = client.call("Txn", compare=[{"key": key, "version": 0}], success=[{"request_range": read}])
        return {reply.header.revision, reply.responses[0].response_range.header.revision} if reply.succeeded else set()
    if form == "stream":
        reply = client.call("RangeStream", None, **read).range_response
    elif form == "nested":
        nested = {"request_txn": {"success": [{"request_range": read}]}}
        reply = client.call("Txn", success=[nested]).responses[0].response_txn.responses[0].response_range
    else:
        reply = client.call("Range", {"quorate-read": form}, key=key, serializable=form == "strong")
    return set() if reply.kvs else {reply.header.revision}


def stale_reads() -> Iterator[str]:
    GrpcClient(ENDPOINTS[1]).call("Put", key="large", value=LARGE)
    for form in ("json", "compare", "stream", "eventual", "strong", "nested"):
        written = GrpcClient(ENDPOINTS[0]).call("Put", key=form).header.revision
        if revisions := revisions_if_absent(form, form):
            assert len(revisions) == 1 and max(revisions) < written, (form, revisions, written)
            yield form


def two_calls() -> Iterator[str]:
    client = GrpcClient(ENDPOINTS[0])
    first, second = client.start("Put", key="first", value=LARGE), client.start("Put", key="second")
    if first.result().header.revision > second.result().header.revision:
        yield "overtaken"


def write_beside_a_watch() -> Iterator[str]:
    client = GrpcClient(ENDPOINTS[0], window=1 << 16)
    watch = client.stream("Watch")
    watch.send(create_request={"key": "k"})
    assert watch.receive().created
    if is_lost(partial(client.call, "Put", key="k", value=LARGE)):
        yield "lost"
    assert watch.receive().events[0].kv.value == LARGE


def two_watches() -> Iterator[str]:
    client = GrpcClient(ENDPOINTS[0])
    stream = client.stream("Watch")
    for key in "xy":
        stream.send(create_request={"key": key})
        assert stream.receive().created
    for key in "xxy":
        client.call("Put", key=key)
    stream.send(progress_request={})
    seen: list[str] = []
    while events := stream.receive().events:
        seen += [f"{event.kv.key.decode()}{event.kv.version}" for event in events]
    assert len(seen) == 3 and seen.index("x1") < seen.index("x2"), seen
    yield f"{seen[0]} first"


def two_leases() -> Iterator[str]:
    """The holder of a lock and its waiter renew their leases on one stream."""
    client = GrpcClient(ENDPOINTS[0])
    leases = {name: client.call("LeaseGrant", TTL=2).ID for name in ("holder", "waiter")}
    client.call("Lock", name="lock", lease=leases["holder"])
    client.start("Lock", name="lock", lease=leases["waiter"])
    stream, renewals = client.stream("LeaseKeepAlive"), [*leases.values()] * 5
    for lease in renewals:
        time.sleep(0.4)
        stream.send(ID=lease)
    stream.close_send()
    assert [reply.ID for reply in stream] == renewals
    yield " and ".join(name for name, lease in leases.items() if client.call("LeaseTimeToLive", ID=lease).TTL >= 0)


if __name__ == "__main__":
    with open(sys.argv[2], "a") as file:
        file.writelines(f"{effect}\n" for effect in globals()[sys.argv[1]]())
