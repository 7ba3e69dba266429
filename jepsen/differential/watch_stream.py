"""One Watch stream. It collects the events of each watch, and resumes the watches after an error as etcd's Go client does."""

import contextlib
from collections.abc import Callable
from dataclasses import dataclass, field

from differential.calls import UNAVAILABLE, Address, Fields
from differential.comparison import Difference
from differential.stores import attempts
from etcd_client import GrpcClient, GrpcError, Message

ALL_WATCHES = -1  # the watch ID of a reply to a progress request


@dataclass
class Watch:
    request: Fields
    next_revision: int
    events: list[Message] = field(default_factory=list)
    end: Fields | None = None  # why the server rejected or cancelled it
    addresses: set[Address | None] = field(default_factory=set)  # at which it was created or resumed


class WatchStream:
    """`choose` returns the address for each new connection. Only Quorate's streams are checked for order and progress."""

    def __init__(self, choose: Callable[[], Address], is_quorate: bool) -> None:
        self._choose, self._is_quorate = choose, is_quorate
        self.watches: dict[int, Watch] = {}
        self.address: Address | None = None
        self._client: GrpcClient | None = None
        self._fragments: list[Message] = []

    def add(self, watch_id: int, request: Fields) -> None:
        self._retrying(lambda: self._create(watch_id, request))

    def cancel(self, watch_id: int) -> None:
        def step() -> None:
            if not self.watches[watch_id].end:
                self._stream.send(cancel_request={"watch_id": watch_id})
            while not self.watches[watch_id].end:
                self._receive()

        self._retrying(step)

    def catch_up(self, revision: int) -> None:
        """Receives all events up to a revision that has been acknowledged."""
        self._retrying(lambda: self._await_quorate(revision) if self._is_quorate else self._await_etcd(revision))

    def disconnect(self) -> None:
        if self._client:
            self._client.close()
        self._client = self.address = None

    def _retrying(self, step: Callable[[], None]) -> None:
        for _ in attempts("a watch stream cannot be resumed"):
            try:
                if not self._client:
                    self._connect()
                return step()
            except (OSError, GrpcError) as error:
                if isinstance(error, TimeoutError) or getattr(error, "code", UNAVAILABLE) != UNAVAILABLE:
                    raise Difference(
                        "a watch stream stalls or fails", of_quorate=self._is_quorate, error=str(error)
                    ) from error
                self.disconnect()

    def _connect(self) -> None:
        self.address = self._choose()
        self._client = GrpcClient(self.address)
        self._stream, self._fragments = self._client.stream("Watch"), []
        for watch_id, watch in self._open_watches().items():
            self._create(watch_id, {**watch.request, "start_revision": watch.next_revision})

    def _open_watches(self) -> dict[int, Watch]:
        return {watch_id: watch for watch_id, watch in self.watches.items() if not watch.end}

    def _create(self, watch_id: int, request: Fields) -> None:
        self._stream.send(create_request={**request, "watch_id": watch_id})
        while not (reply := self._receive()).created:
            pass
        watch = self.watches.setdefault(
            watch_id, Watch(request, request.get("start_revision") or reply.header.revision + 1)
        )
        watch.addresses.add(self.address)
        if reply.canceled:
            watch.end = {"rejected": reply.cancel_reason}

    def _progress(self, timeout: float | None = None) -> int:
        """Returns 0 if the last watch ends first."""
        self._stream.send(progress_request={})
        while self._open_watches():
            if (reply := self._receive(timeout)).watch_id == ALL_WATCHES:
                return reply.header.revision
        return 0

    def _await_quorate(self, revision: int) -> None:
        if not self._open_watches():
            return
        progress = self._progress()
        if not progress:
            self.disconnect()  # The reply may still arrive, and must not answer a later request.
        elif progress < revision:
            raise Difference("progress is older than an acknowledged write", progress=progress, write=revision)

    def _await_etcd(self, revision: int) -> None:
        """etcd ignores progress requests while a watch is catching up."""
        for _ in attempts("etcd reports no progress"):
            with contextlib.suppress(TimeoutError):
                if not self._open_watches() or self._progress(timeout=0.05) >= revision:
                    return

    def _receive(self, timeout: float | None = None) -> Message:
        reply = self._stream.receive(timeout)
        self._check(reply)
        if reply.fragment:
            self._fragments.append(reply)
        if reply.created or reply.fragment:
            return reply
        events, self._fragments = [event for part in (*self._fragments, reply) for event in part.events], []
        watches = [
            watch for watch_id, watch in self._open_watches().items() if reply.watch_id in (watch_id, ALL_WATCHES)
        ]
        if events and not watches:
            raise Difference("a watch has events after its end", of_quorate=self._is_quorate, reply=reply)
        for watch in watches:
            if not reply.canceled:
                self._advance(watch, events, reply.header.revision)
                continue
            watch.end = {"cancelled": reply.cancel_reason, "compact_revision": reply.compact_revision}
            if reply.compact_revision:  # etcd answers no progress request until the client cancels such a watch.
                self._stream.send(cancel_request={"watch_id": reply.watch_id})
        return reply

    def _check(self, reply: Message) -> None:
        """Checks one message of either store, before fragments are joined."""
        watch, first = self.watches.get(reply.watch_id), next(iter(self._fragments), reply)
        rules = {
            "has an incomplete header": reply.header.cluster_id and reply.header.member_id and reply.header.raft_term,
            "precedes the creation of its watch": watch or reply.created or reply.watch_id == ALL_WATCHES,
            "has events that clients ignore": not reply.events or (watch and not reply.created and not reply.canceled),
            "is an unexpected fragment": not reply.fragment
            or (reply.events and watch and watch.request.get("fragment")),
            "interrupts fragments": reply.watch_id == first.watch_id,
            "differs from its first fragment": reply.canceled or reply.header.revision == first.header.revision,
        }
        if broken := [fault for fault, holds in rules.items() if not holds]:
            raise Difference(f"a watch response {broken[0]}", of_quorate=self._is_quorate, reply=reply)

    def _advance(self, watch: Watch, events: list[Message], header: int) -> None:
        revisions = [event.kv.mod_revision for event in events]
        sequence = [watch.next_revision, *revisions, header] if events else [watch.next_revision, header + 1]
        if self._is_quorate and sequence != sorted(sequence):
            raise Difference(
                "events or progress are repeated or out of order",
                request=watch.request,
                expected_from=watch.next_revision,
                events=revisions,
                header=header,
            )
        watch.events += events
        watch.next_revision = max(watch.next_revision, (revisions[-1] if events else header) + 1)
