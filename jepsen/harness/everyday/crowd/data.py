"""The crowd's data in the cluster. These functions use the etcd port, and need history for all keys."""

import contextlib
import threading

from etcd_client import GrpcClient, prefix_end
from harness.everyday.crowd.load import (
    DOCUMENT,
    FETCH,
    FOLDER,
    GET,
    LEASE,
    LEASE_KEYS,
    LIST,
    STREAM,
    TAKE,
    WRITES,
    Crowd,
    values_of,
)

LEASE_TTL = 3600  # seconds
MAX_OPERATIONS, MAX_BYTES = 128, 1_000_000  # of a transaction
COMPACTION_INTERVAL = 0.25  # seconds. Every reply takes longer to read


def store(crowd: Crowd, address: tuple[str, int]) -> None:
    replies, size = {reply for _, reply in crowd.cells}, crowd.reply_bytes
    with contextlib.closing(GrpcClient(address)) as client:
        documents = [DOCUMENT, *(request.key for request in crowd.requests() if request.reply == TAKE)]
        _put(client, [(key.encode(), values_of(GET, size)[0]) for key in documents])
        if replies & {LIST, STREAM}:
            _put(
                client, [(f"{FOLDER}{number:04}".encode(), value) for number, value in enumerate(values_of(LIST, size))]
            )
        if LEASE_KEYS in replies and client.call("LeaseTimeToLive", ID=LEASE).TTL < 0:
            client.call("LeaseGrant", ID=LEASE, TTL=LEASE_TTL)
            _put(client, [(key, b"") for key in values_of(LEASE_KEYS, size)], LEASE)


def _put(client: GrpcClient, records: list[tuple[bytes, bytes]], lease: int = 0) -> None:
    step = min(MAX_OPERATIONS, MAX_BYTES // sum(map(len, records[0]))) or 1
    for start in range(0, len(records), step):
        client.call(
            "Txn",
            success=[
                {"request_put": {"key": key, "value": value, "lease": lease}}
                for key, value in records[start : start + step]
            ],
        )


def compact(client: GrpcClient, stopping: threading.Event) -> None:
    while not stopping.wait(COMPACTION_INTERVAL):
        client.call("Compact", revision=client.call("Put", key="crowd/compacted").header.revision)


def executions(crowd: Crowd, address: tuple[str, int]) -> dict[str, int]:
    """Returns how often each write was executed, by its key."""
    with contextlib.closing(GrpcClient(address)) as client:
        records = client.call("Range", key=crowd.prefix, range_end=prefix_end(crowd.prefix), keys_only=True).kvs
    versions = {record.key.decode(): record.version for record in records}
    return {
        request.key: versions.get(request.key, 0) if request.reply == FETCH else int(request.key not in versions)
        for request in crowd.requests()
        if request.reply in WRITES
    }
