"""The requests for history, range transactions and leases, encoded directly, so that tests see what a node sends."""

from dataclasses import dataclass

import wire
from wire import Code, Token, decode, encode, first

HISTORY, LEASES = 15, 16
DEADLINE_MS = 20_000
HEADER = encode((1, DEADLINE_MS))
STRONG, EVENTUAL = wire.STRONG.encode(), b""
AS_OF_BASIS = 5
HOUR_US = 3_600_000_000


def as_of(position, refuse=False):
    """A Freshness for a token or an index."""
    token = position if isinstance(position, Token) else Token(index=position)
    return encode((4, int(refuse)), (6, token.encode()))


def history_on(prefix, retention_us=None, max_bytes=None):
    return encode((22, encode((1, prefix), (3, retention_us), (4, max_bytes))))


def history_off():
    return encode((22, encode((2, 1))))


def compact(index=0, incarnation=0):
    return encode((23, encode((1, index)) + wire.fixed64(2, incarnation)))


def grant(lease=0, ttl_us=HOUR_US):
    return encode((25, encode((1, lease), (2, ttl_us))))


def keep(lease):
    return encode((26, encode((1, lease))))


def revoke(lease):
    return encode((27, encode((1, lease))))


def put(key, value, lease=None):
    return encode((1, encode((1, key), (2, value), (6, lease))))


def transaction(*operations):
    return encode((21, encode(*((2, operation) for operation in operations))))


def put_operation(key, value=b"", keep_value=False):
    return encode((1, encode((1, key), (2, value), (6, int(keep_value)))))


def delete_operation(begin, end):
    return encode((2, encode((1, encode((1, begin), (2, end))))))


def read_operation(begin, end=None, index=0):
    return encode((3, encode((1, encode((1, begin), (2, end))), (11, index))))


@dataclass
class Reply:
    header: dict
    body: bytes

    def part(self, number):
        return decode(first(self.header, number, b""))

    @property
    def code(self):
        return Code(first(self.part(1), 1))

    @property
    def message(self):
        return first(self.part(1), 2, b"").decode()

    @property
    def have_and_want(self):
        return first(self.part(1), 4), first(self.part(1), 5)

    @property
    def index(self):
        """The index that the certificate names."""
        return first(self.part(2), 3)

    @property
    def record(self):
        """Of a get: the value, create_index, version and lease, or None."""
        return (self.body, *(first(self.header, number) for number in (8, 9, 10))) if first(self.header, 4) else None

    @property
    def records(self):
        """Of a scan page or a multi-get: each key's record."""
        items = map(decode, decode(self.body).get(1, []))
        return {first(item, 1): (first(item, 2, b""), *(first(item, number) for number in (6, 7, 8))) for item in items}


class Client(wire.Connection):
    def __init__(self, node, tls=None):
        super().__init__(node.address, timeout=30, tls=tls)

    def call(self, kind, header, body=b""):
        self._send([(kind, header, body)])
        _, reply_header, reply_body = self._read_frame()
        assert len(reply_header) + len(reply_body) + 16 <= 2 << 20, "the client library would reject this frame"
        return Reply(decode(reply_header), reply_body)

    def attempt(self, command):
        return self.call(wire.WRITE, HEADER, command)

    def commit(self, command):
        """Returns the index of a write that must succeed."""
        reply = self.attempt(command)
        assert reply.code == Code.OK, reply.message
        return reply.index

    def read(self, key, level=STRONG):
        return self.call(wire.GET, encode((1, HEADER), (2, level)), key)

    def read_keys(self, keys, level=STRONG):
        return self.call(wire.MULTI_GET, encode((1, HEADER), (2, level), *((3, key) for key in keys)))

    def pages(self, begin, end, level=STRONG, max_items=0):
        reply = self.call(wire.SCAN, encode((1, HEADER), (2, level), (3, begin), (4, end), (5, max_items)))
        yield reply
        while cursor := first(decode(reply.body), 3):
            reply = self.call(wire.SCAN, encode((1, HEADER), (7, cursor)))
            yield reply

    def scan(self, *arguments, **options):
        records = {}
        for page in self.pages(*arguments, **options):
            assert page.code == Code.OK, page.message
            records |= page.records
        return records

    def start_watch(self, begin, end, index):
        """Does not wait for the reply."""
        self._send([(wire.WATCH, encode((1, HEADER), (2, Token(index=index).encode()), (3, begin), (4, end)), b"")])

    def history(self, key=b"", level=STRONG, after=0, max_versions=0):
        return self.call(HISTORY, encode((1, HEADER), (2, level), (3, key), (4, after), (5, max_versions)))

    def floor(self):
        return first(decode(first(decode(self.history().body), 1, b"")), 3)

    def versions(self, key, max_versions=0):
        """The index and value of each version over all pages. A deletion has the value None."""
        versions, more = [], True
        while more:
            page = decode(self.history(key, after=versions[-1][0] if versions else 0, max_versions=max_versions).body)
            versions += [
                (first(one, 2), None if first(one, 3) else first(one, 4, b"")) for one in map(decode, page.get(2, []))
            ]
            more = first(page, 3)
        return versions

    def leases(self, lease=0, level=STRONG):
        return self.call(LEASES, encode((1, HEADER), (2, level), (3, lease), (5, int(lease != 0))))

    def lease_ids(self):
        return [first(decode(lease), 1) for lease in decode(self.leases().body).get(1, [])]
