"""Follows a connection to the native port. The numbers of fields are those of client/proto."""

import re
from collections.abc import Callable, Iterator
from typing import Any

import wire
from harness.program.tap.calls import SESSION, Call, HolderId, leases, write_with
from wire import decode, first

Fields = dict[int, list[Any]]
Put = tuple[bytes, bool, int]  # the key, whether it is attached to the session, and its lease

PING = 14
READS = (wire.GET, wire.SCAN, wire.MULTI_GET, wire.WATCH, wire.HISTORY, wire.LEASES)
# The fields of Command.
PUT, COMPARE_AND_SET, TRANSACTION, RANGE_TRANSACTION = 1, 3, 6, 21
KEY_WRITES = {PUT, 2, COMPARE_AND_SET, 4, 5, TRANSACTION, 7, 12, RANGE_TRANSACTION}
KEEP_SESSION, CLOSE_SESSION, IN_SESSION, OPENING, KEEP_LEASE, REVOKE_LEASE = 9, 10, 14, 20, 26, 27
# The paths from a reply's header to the addresses of nodes.
ERROR_HINT = (1, 3, 2)
ADDRESSES = {wire.HELLO: (ERROR_HINT, (6, 2), (8, 2)), PING: ((1, 2),)}
CLIENT_OF_REQUEST = re.compile(rb"(\w{5}-(?:\w+\.)?)\w+")  # see client/call/request_id_generator.h


class NativeDecoder:
    """Replaces the nodes' addresses in replies, because a client would otherwise follow them past the relay.

    `on_attached` gets the session, the log index and the keys of each executed write that may have attached keys.
    """

    def __init__(self, relays: dict[bytes, bytes], on_attached: Callable[[HolderId, int, list[bytes]], None]) -> None:
        self._relays, self._on_attached = relays, on_attached
        self._requests, self._replies = bytearray(), bytearray()
        self._attaching: dict[int, tuple[int, list[bytes]]] = {}  # by request. Session 0 is opened by that request.

    def requests(self, data: bytes) -> list[Call]:
        calls = []
        for kind, _, number, header, body in _frames(self._requests, data):
            if kind == wire.WRITE:
                call = self._write(number, decode(body))
            elif kind in READS:
                call, header = Call(), first(decode(header), 1, b"")
            else:
                continue
            if found := CLIENT_OF_REQUEST.fullmatch(first(decode(header), 2, b"")):
                call.client = found[1].decode()
            calls.append(call)
        return calls

    def replies(self, data: bytes) -> bytes:
        frames = []
        for kind, flags, number, header, body in _frames(self._replies, data):
            if (attaching := self._attaching.pop(number, None)) and 1 not in (reply := decode(header)):
                session, keys = attaching
                self._on_attached(HolderId(SESSION, session or first(reply, 3)), first(reply, 3), keys)
            if any(address in header for address in self._relays):
                for path in ADDRESSES.get(kind, (ERROR_HINT,)):
                    header = self._redirected(header, path)
            frames.append(wire.frame(kind, number, header, body, flags))
        return b"".join(frames)

    def _write(self, number: int, command: Fields) -> Call:
        for operation in (KEEP_SESSION, CLOSE_SESSION):
            if operation in command:
                named = _sessions(_id(command, operation))
                return Call(named, renews=operation == KEEP_SESSION, ends=operation == CLOSE_SESSION)
        for operation in (KEEP_LEASE, REVOKE_LEASE):
            if operation in command:
                named = leases(_id(command, operation))
                return Call(named, renews=operation == KEEP_LEASE, ends=operation == REVOKE_LEASE)
        session, puts = _id(command, IN_SESSION), list(_puts(command))
        call = write_with(leases(*(lease for _, _, lease in puts)))
        call.writes = not KEY_WRITES.isdisjoint(command) and OPENING not in command
        call.holders |= _sessions(session)
        if keys := [key for key, attached, _ in puts if attached]:
            call.claims |= _sessions(session)
            self._attaching[number] = (session, keys)
        return call

    def _redirected(self, message: bytes, path: tuple[int, ...]) -> bytes:
        if not path:
            return self._relays.get(message, message)
        for value in decode(message).get(path[0], []):
            old, new = (wire.encode((path[0], one)) for one in (value, self._redirected(value, path[1:])))
            message = message.replace(old, new)
        return message


def _frames(buffer: bytearray, data: bytes) -> Iterator[tuple[int, int, int, bytes, bytes]]:
    """Yields the type, flags, request number, header and body of each complete frame."""
    buffer += data
    while len(buffer) >= wire.FRAME.size:
        length, version, kind, flags, number, header_length = wire.FRAME.unpack_from(buffer)
        if version != wire.VERSION or length + 4 < wire.FRAME.size:
            raise ValueError("not a frame of the native protocol")
        if len(buffer) < length + 4:
            return
        rest = bytes(buffer[wire.FRAME.size : length + 4])
        del buffer[: length + 4]
        yield kind, flags, number, rest[:header_length], rest[header_length:]


def _id(command: Fields, field: int) -> int:
    return int(first(decode(first(command, field, b"")), 1))


def _sessions(number: int) -> set[HolderId]:
    return {HolderId(SESSION, number)} if number else set()


def _puts(command: Fields) -> Iterator[Put]:
    yield from _put(command, PUT, attach=4, lease=6)
    yield from _put(command, COMPARE_AND_SET, attach=5, lease=7)
    for operation in _operations(command, TRANSACTION):
        yield from _put(operation, 1, attach=4, lease=6)
    operations = _operations(command, RANGE_TRANSACTION)
    for operation in operations:
        yield from _put(operation, 1, attach=9, lease=4)
        operations += _operations(operation, 4)


def _put(message: Fields, field: int, attach: int, lease: int) -> Iterator[Put]:
    for put in map(decode, message.get(field, [])):
        yield first(put, 1, b""), bool(first(put, attach)), first(put, lease)


def _operations(message: Fields, field: int) -> list[Fields]:
    """Returns both branches of a transaction."""
    transaction = decode(first(message, field, b""))
    return [decode(operation) for branch in (2, 3) for operation in transaction.get(branch, [])]
