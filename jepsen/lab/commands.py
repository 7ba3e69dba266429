"""The commands that the page may send. Each is a small JSON object. An invalid one raises BadCommand with a message."""

import contextlib
import threading
from typing import Any, Callable, Iterator, Sequence, TypeVar

import wire
from cluster import Node
from lab import bugs, global_key, lock
from lab.machines import STATES
from lab.reader import BOUNDS_US, ERRORS, KEY, LEVELS, Operation, read, state_of
from lab.session import Session
from lab.session_saver import SessionSaver
from lab.writer import write
from net import Condition

SLOW = Condition("slow", ms=2000)  # older than the bounded reads allow
NARROW = Condition("narrow", bytes_per_second=1000)  # less than the counter and its readers need
BYTES_PER_SECOND = (100, 125_000_000)  # the range for a narrow link
MAX_DELAY_US = 10_000_000
MAX_INCREMENT = 1_000_000  # the most that one write may add
PUT_DEADLINE_MS = 1500  # enough for a busy machine or a slow disk
MAX_TEXT = 60  # characters of a key or a value

T = TypeVar("T")
Json = dict[str, Any]


class BadCommand(Exception):
    """The command was rejected. The message gives the reason."""


def one_of(known: Sequence[T], request: Json, name: str) -> T:
    value = request.get(name)
    for one in known:
        if type(one) is type(value) and one == value:  # True must not match 1
            return one
    raise BadCommand(f"'{name}' must be one of {', '.join(map(str, known))}, not {str(value)[:40]!r}")


def integer_field(minimum: int, maximum: int, request: Json, name: str) -> int:
    value = request.get(name)
    if type(value) is not int or not minimum <= value <= maximum:  # pylint: disable=unidiomatic-typecheck
        raise BadCommand(f"'{name}' must be a whole number from {minimum} to {maximum}, not {str(value)[:40]!r}")
    return value


def text_field(request: Json, name: str) -> str:
    value = request.get(name)
    if not isinstance(value, str) or not 0 < len(value) <= MAX_TEXT or not value.isprintable():
        raise BadCommand(f"'{name}' must be text of 1 to {MAX_TEXT} printable characters")
    return value


def display_value(value: bytes) -> str:
    """Truncates and decodes a value, because data copied from another cluster may be long or binary."""
    decoded = value.decode(errors="replace")
    return decoded if len(decoded) <= MAX_TEXT else f"{decoded[:MAX_TEXT]}…"


class Commands:
    """Validates and executes commands. Thread-safe: changes to the cluster run one at a time."""

    def __init__(self, session: Session, saver: SessionSaver) -> None:
        self.session, self.cluster, self.saver = session, session.cluster, saver
        self.nodes = list(self.cluster.nodes)
        self._changing = threading.Lock()
        self._ending = False
        self._handlers: dict[str, tuple[Callable[[Json], Json], set[str]]] = {  # with their allowed fields
            "link": (self._link, {"from", "to", "state", "both", "delay_us", "bytes_per_second"}),
            "node": (self._node, {"node", "do"}),
            "machine": (self._machine, {"node", "part", "state"}),
            "heal": (self._heal, set()),
            "add": (self._add, {"node", "add", "redirect"}),
            "write": (self._write, {"node", "key", "value", "redirect"}),
            "read": (self._read, {"node", "key", "level"}),
            "lock": (self._lock, {"node"}),
            "global": (self._global_key, {"leader", "node"}),
            "bound": (self._bound, {"max_age_us"}),
            "bug": (self._bug, {"name"}),
            "save": (self._save, set()),
        }

    def __enter__(self) -> "Commands":
        return self

    def __exit__(self, *_: object) -> None:
        """Waits for the change in progress and rejects later ones, so that no node starts while the cluster is being
        stopped."""
        with self._changing:
            self._ending = True

    def do(self, command: str, request: Json) -> Json:
        """Returns the command's result, with the number of the frame that shows its effect as "id"."""
        if command not in self._handlers:
            raise BadCommand(f"unknown command '{command[:40]}'. Available: {', '.join(self._handlers)}")
        act, fields = self._handlers[command]
        for name in request:
            if name not in fields:
                raise BadCommand(f"unknown field '{name[:40]}'. Available: {', '.join(sorted(fields)) or 'no fields'}")
        return {**act(request), "id": self.session.publish_frame()}

    @contextlib.contextmanager
    def _change(self) -> Iterator[None]:
        """Serialises changes to the cluster."""
        with self._changing:
            if self._ending:
                raise BadCommand("the lab is shutting down")
            yield

    def _link(self, request: Json) -> Json:
        one, other = one_of(self.nodes, request, "from"), one_of(self.nodes, request, "to")
        if one == other:
            raise BadCommand("a node has no link to itself")
        state = one_of(("ok", "cut", "slow", "narrow"), request, "state")
        both = one_of((False, True), {"both": False, **request}, "both")
        if state != "slow" and "delay_us" in request:
            raise BadCommand("'delay_us' applies only to slow links")
        if state != "narrow" and "bytes_per_second" in request:
            raise BadCommand("'bytes_per_second' applies only to narrow links")
        rate = integer_field(*BYTES_PER_SECOND, request, "bytes_per_second") if state == "narrow" else 0
        delay = integer_field(1000, MAX_DELAY_US, request, "delay_us") if state == "slow" else 0
        pairs = ((one, other), (other, one))[: 1 + both]
        with self._change():
            self.session.links.set(pairs, Condition(state, ms=delay / 1000, bytes_per_second=rate))
        return {}

    def _node(self, request: Json) -> Json:
        node = self.cluster[one_of(self.nodes, request, "node")]
        links = self.session.links
        changes: dict[str, tuple[tuple[str, ...], Callable[[], None]]] = {  # the states that allow each change
            "kill": (("up", "paused"), node.kill),
            "start": (("down",), lambda: node.start(excused=True)),
            "pause": (("up",), node.pause),
            "resume": (("paused",), node.resume),
            "isolate": (("up", "paused", "down"), lambda: links.set_node(node.id, Condition("cut"))),
            "slow": (("up", "paused", "down"), lambda: links.set_node(node.id, SLOW)),
            "narrow": (("up", "paused", "down"), lambda: links.set_node(node.id, NARROW)),
            "reconnect": (("up", "paused", "down"), lambda: links.reconnect(node.id)),
        }
        states, change = changes[one_of(tuple(changes), request, "do")]
        with self._change():
            if state_of(node) not in states:
                raise BadCommand(f"node {node.id} is {state_of(node)}")
            change()
        return {}

    def _machine(self, request: Json) -> Json:
        node, part = self.cluster[one_of(self.nodes, request, "node")], one_of(tuple(STATES), request, "part")
        state = one_of(STATES[part], request, "state")
        if why := self.session.machines.unavailable.get(state):
            raise BadCommand(f"not supported on this machine: {why}")
        with self._change():
            self.session.machines.set(node, part, state)
        return {}

    def _heal(self, _: Json) -> Json:
        with self._change():
            self.session.links.heal()
            for node in self.cluster:
                self.session.machines.heal(node)
                if state_of(node) == "paused":
                    node.resume()
                elif state_of(node) == "down":
                    node.start(excused=True)
        return {}

    # These commands run outside the change lock, because they may wait for a node.

    def _add(self, request: Json) -> Json:
        node, amount = self.cluster[one_of(self.nodes, request, "node")], integer_field(
            1, MAX_INCREMENT, request, "add"
        )
        return self._send_write(node, request, lambda target: self.session.counter.add(target, amount))

    def _write(self, request: Json) -> Json:
        node = self.cluster[one_of(self.nodes, request, "node")]
        key, value = text_field(request, "key"), text_field(request, "value")
        if key == KEY.decode():
            raise BadCommand(f"'{key}' is reserved for the counter: choose another key")
        if key.encode().startswith(lock.SCENE_PREFIX):
            raise BadCommand(f"keys that start with '{lock.SCENE_PREFIX.decode()}' are reserved for the scenes")

        def put(target: Node) -> Operation:
            command = wire.put_command(key.encode(), value.encode())
            fields = {"f": "write", "key": key, "value": value}
            written, token = write(target, command, fields, self.session.clock, PUT_DEADLINE_MS)
            self.session.observe_token(token)
            return written

        return self._send_write(node, request, put)

    def _send_write(self, node: Node, request: Json, send: Callable[[Node], Operation]) -> Json:
        """With "redirect", a write that a follower rejects is sent again to the leader that it names, as a client would do."""
        redirect = one_of((False, True), {"redirect": False, **request}, "redirect")
        operation = send(node)
        if redirect and operation.get("leader") in self.nodes:
            operation = send(self.cluster[operation["leader"]]) | {"redirected_by": node.id}
        return self._publish_own(operation)

    def _read(self, request: Json) -> Json:
        """The result has no operation if the node does not answer."""
        node = self.cluster[one_of(self.nodes, request, "node")]
        key, level = text_field(request, "key"), one_of(LEVELS, request, "level")
        try:
            with wire.Connection(node.address) as connection:
                done, reply = read(
                    node, connection, key.encode(), level, self.session.read_params(), self.session.clock
                )
        except ERRORS:
            return {}
        return self._publish_own(
            done | ({"result": display_value(reply.value) if reply.found else None} if reply.ok else {})
        )

    def _lock(self, request: Json) -> Json:
        try:
            return lock.run_demo(self.cluster[one_of(self.nodes, request, "node")])
        except lock.Interrupted as reason:
            raise BadCommand(str(reason)) from None

    def _global_key(self, request: Json) -> Json:
        leader, reader = (self.cluster[one_of(self.nodes, request, name)] for name in ("leader", "node"))

        def cut_off() -> None:
            self._node({"node": reader.id, "do": "isolate"})

        try:
            return global_key.run_demo(leader, reader, cut_off)
        except lock.Interrupted as reason:
            raise BadCommand(str(reason)) from None

    def _publish_own(self, operation: Operation) -> Json:
        """Publishes an operation that the user made, so that a replay shows it too."""
        self.session.stream.publish("own", operation)
        return {"operation": operation}

    def _bound(self, request: Json) -> Json:
        self.session.bound_us = one_of(BOUNDS_US, request, "max_age_us")
        return {}

    def _bug(self, request: Json) -> Json:
        known = bugs.available()
        if not known and request.get("name"):
            raise BadCommand(bugs.NOT_BUILT)
        bug = one_of(("", *known), request, "name")
        with self._change():
            if bug != self.session.history.bug:  # A change restarts all nodes, and the frame records that as a fault.
                bugs.restart_with_bug(self.cluster, bug, self.session.publish_frame)
                self.session.history.set_bug(bug)
        return {}

    def _save(self, _: Json) -> Json:
        with self._change():
            return {"directory": str(self.saver.save())}
