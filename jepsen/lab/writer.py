"""One write through one node."""

import wire
from cluster import Node
from lab.clock import Clock
from lab.reader import ERRORS, Operation, outcome


def write(
    node: Node, command: bytes, request: Operation, clock: Clock, deadline_ms: int
) -> tuple[Operation, wire.Token | None]:
    """Returns the completed operation, and its session token if it succeeded. A node that is not the leader rejects the
    write, and the operation has the `leader` that it named."""
    request = request | {"node": node.id, "invoked": clock.now_us()}
    try:
        with wire.Connection(node.address) as connection:
            reply = connection.write(command, deadline_ms)
            token = connection.token(reply)
    except wire.NotSent:
        return request | {"type": "fail", "returned": clock.now_us()}, None
    except ERRORS:
        return request | {"type": "info"}, None
    done = request | {"returned": clock.now_us(), **outcome(reply)}
    if reply.ok:
        summed = {"result": reply.number} if request["f"] == "add" else {}
        return done | {"revision": reply.certificate.applied_index, **summed}, token
    if reply.code == wire.Code.NOT_LEADER and reply.leader_hint:
        done["leader"] = reply.leader_hint
    return done | {"type": "fail" if reply.code in wire.NOT_EXECUTED else "info"}, None
