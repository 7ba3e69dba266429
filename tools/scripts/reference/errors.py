"""The errors page. Codes, numbers, HTTP statuses and exit codes come from the source, and their descriptions from this file."""

import re
from typing import Collection

from .cpp_source import ROOT, SourceError, block, switch_results
from .markdown import code, table

SAFE, UNKNOWN, FINAL = "not_executed", "unknown", "final"
# Name: (usual class, meaning, what to do).
ERRORS = {
    "NOT_LEADER": (
        SAFE,
        "The request needs the leader, and this node is not the leader.",
        "Retry at the leader, or do not pin the request to a node.",
    ),
    "NO_LEADER": (
        SAFE,
        "The node knows no leader.",
        "Retry. If it persists, check that a majority can reach each other.",
    ),
    "OVERLOADED": (
        SAFE,
        "A queue or memory is full, or the user exceeded a quota.",
        "Retry with backoff, or send less at once.",
    ),
    "SHUTTING_DOWN": (SAFE, "The node is shutting down.", "Use another node."),
    "SUPERSEDED": (
        SAFE,
        "A new leader discarded the write, or a global prefix was added before it was applied.",
        "Retry.",
    ),
    "DISK_FULL": (
        SAFE,
        "No quorum has free disk space, or the database reached its size limit.",
        "Free space or delete keys. See [capacity planning](../operations/capacity-planning.md).",
    ),
    "NOT_NOW": (
        SAFE,
        "A membership change or leader transfer is not possible yet, or the leader has lost its data directory.",
        "Read the reason and retry later.",
    ),
    "FROZEN": (SAFE, "The cluster is frozen and rejects writes.", "Run `quorate freeze off`."),
    "NO_QUORUM": (
        SAFE,
        "The leader could not confirm its leadership with a majority.",
        "Retry, or use a weaker read level.",
    ),
    "NOT_CAUGHT_UP": (
        SAFE,
        "The node has not yet applied the index that the request needs, or its database is corrupt.",
        "Retry, or use another node.",
    ),
    "STALE": (
        SAFE,
        "The node cannot prove that its data is within the staleness bound.",
        "Use another node or a larger bound.",
    ),
    "LEADER_CHANGED": (SAFE, "The leader changed while a read was being confirmed.", "Retry."),
    "FUTURE_TOKEN": (
        FINAL,
        "The token names an index that was never committed.",
        "Discard it and check for data loss.",
    ),
    "DIVERGED": (
        FINAL,
        "The token belongs to another cluster or incarnation, for example from before a restore.",
        "Discard the token and read again.",
    ),
    "CLOCK_JUMP": (SAFE, "The node's clock went back, so it cannot prove an age until its next anchor.", "Retry."),
    "COMPACTED": (
        SAFE,
        "The changes that a watch asks for are no longer retained, or a past state is below the history's "
        "floor. The class is `final` except for a watch.",
        "Read the range again and watch from that read's position, or read a later state.",
    ),
    "DEADLINE": (
        UNKNOWN,
        "The deadline passed. The class is `not_executed` for a read, and for a write that was never accepted.",
        "Retry a read. For a write, check the class first.",
    ),
    "COMPARE_FAILED": (
        FINAL,
        "The condition of a write was false, or another client holds the lock.",
        "Read the current value and decide again.",
    ),
    "INVALID": (FINAL, "An argument is malformed or empty.", "Correct the request."),
    "TOO_LARGE": (FINAL, "The request exceeds a size limit.", "See [limits](limits.md)."),
    "PROTOCOL": (
        FINAL,
        "The bytes are not a valid frame or message. The connection closes.",
        "Check the port and the TLS settings.",
    ),
    "WRONG_CLUSTER": (FINAL, "The node belongs to another cluster.", "Check the endpoints and `--cluster-id`."),
    "UNSUPPORTED": (
        FINAL,
        "The node or the cluster's feature version does not support the request, or the node requires TLS.",
        "Finish the [upgrade](../operations/upgrades.md), or use TLS.",
    ),
    "CURSOR_EXPIRED": (
        FINAL,
        "No node can read the state of the scan any more.",
        "Start a new scan after the last key received.",
    ),
    "TOO_MANY": (
        FINAL,
        "A limit on connections, scans, sessions, leases, watches, users or stored results was reached.",
        "Close some, or see [limits](limits.md).",
    ),
    "INTERNAL": (FINAL, "The node failed unexpectedly. The class is `unknown` for a write.", "Read the node's log."),
    "SNAPSHOT_GONE": (FINAL, "The node no longer keeps the backup's files.", "Start the backup again."),
    "NOT_A_NUMBER": (FINAL, "The stored value is not a 64-bit decimal integer.", "Set the key to a number first."),
    "OUT_OF_RANGE": (FINAL, "The result of an increment does not fit into 64 bits.", "Reset the counter."),
    "VALUE_TOO_LARGE": (FINAL, "An append would exceed the size limit of a value.", "Continue under another key."),
    "DENIED": (
        FINAL,
        "Authentication failed, or the user lacks the permission.",
        "See [access control](../operations/access-control.md).",
    ),
    "LEASE_NOT_FOUND": (
        FINAL,
        "The lease has expired, was revoked or was never granted.",
        "Grant a new lease and write its keys again.",
    ),
    "LEASE_EXISTS": (FINAL, "The chosen lease ID is taken.", "Choose another ID, or let the cluster choose one."),
    "KEY_NOT_FOUND": (
        FINAL,
        "A put that keeps the key's value or lease found no key. The HTTP API also uses this code for a "
        "missing key.",
        "Create the key first.",
    ),
    "SESSION_EXPIRED": (
        FINAL,
        "The session expired or was closed.",
        "Open a new session. Its locks have been released.",
    ),
    "SESSION_SEQ_GONE": (
        FINAL,
        "The session has already acknowledged this sequence number.",
        "Do not resend this write.",
    ),
    "OUT_OF_ORDER": (FINAL, "An earlier write of an ordered session was not executed.", "Open a new session."),
    "LOCK_LOST": (
        FINAL,
        "The cause of `SESSION_EXPIRED` when the session's lock was lost. It appears only in `because`.",
        "Acquire the lock again.",
    ),
    "CANNOT_CONNECT": (
        SAFE,
        "The client could reach no endpoint.",
        "Check the endpoints, the nodes and the TLS settings.",
    ),
    "CONNECTION_LOST": (
        UNKNOWN,
        "The connection broke after a write may have been sent.",
        "Retry only in a session, with an idempotency key or with a condition.",
    ),
    "CLOSED": (FINAL, "The application closed the client.", "Check the class of each write that was in flight."),
    "UNKNOWN_NODE": (FINAL, "The pinned node is not a known member.", "Run `quorate member list`."),
    "CANCELLED": (FINAL, "The application cancelled the call.", "Check the class if the call was a write."),
    "CALLBACK_FAILED": (
        FINAL,
        "A callback of the application threw an exception.",
        "Catch the exception in the callback.",
    ),
}
HTTP_ONLY = {
    "FORBIDDEN": "The caller's address, host name or origin may not use the HTTP API.",
    "NO_SUCH_PATH": "The path is not a route of the API.",
    "NO_SUCH_METHOD": "The route does not support the method.",
    "NO_JSON": "The body must have the content type `application/json`.",
}
EXIT_CODES = {
    "kExitOk": "Success",
    "kExitOther": "Any other failure",
    "kExitUsage": "Wrong usage, or a request that exceeds a limit",
    "kExitNotFound": "The key, lease, member, user or role does not exist",
    "kExitCompareFailed": "A comparison failed",
    "kExitRefused": "The cluster rejected the request",
    "kExitCannotConnect": "No node could be reached",
    "kExitDeadline": "The deadline passed, and the request was certainly not executed",
    "kExitUnknown": "The outcome is unknown: the write may have taken effect",
    "kExitIncomplete": "`export --skip-damaged` finished, but lost keys or may lack later writes",
    "kExitInterrupted": "Interrupted by Ctrl-C",
}
INTRODUCTION = """# Errors and exit codes

Every failed request has an error code, a message and a class. The C++ library, the CLI's `--json` output and the HTTP API use
the same codes.

## Error classes

The class says whether a write may have taken effect. Decide about a retry by the class, and not by the code.

| Class | Meaning |
| --- | --- |
| `not_executed` | No attempt had an effect. A retry is safe. |
| `unknown` | The write may have taken effect, or still may. |
| `final` | The request changed no data, and the client does not retry it. |

Any error of a write has the class `unknown` if an attempt of the same call may have been executed. It then has HTTP status
504 and exit code 8. The [guide to writes](../concepts/writes-and-sessions.md) explains how sessions make retries safe.

A rejected write with an [idempotency key](semantics.md#idempotency-keys) keeps its HTTP status, but has `maybe_applied` set,
because an earlier call may have been executed. The class `not_executed` becomes `unknown`, with exit code 8, and `final` stays.

## Error codes

The table gives the usual class of each code. The client library retries temporary errors until the call's deadline. Numbers from
1000 are detected by the client and never sent by a node."""


def require_same(described: Collection[str], defined: Collection[str]) -> None:
    if difference := set(described) ^ set(defined):
        raise SourceError(
            f"tools/scripts/reference/errors.py and the code disagree about {', '.join(sorted(difference))}"
        )


def enum_values(path: str, start: str) -> dict[str, str]:
    return dict(re.findall(r"(k\w+) = (\d+)", block(path, start)))


def error_rows(exit_codes: dict[str, str]) -> list[list[str]]:
    numbers = enum_values("client/include/quorate/result.h", "enum class ErrorCode")
    names = switch_results(block("client/types/result.cc", "ToString(ErrorCode"))
    statuses = switch_results(block("src/gateway/message/replies.cc", "unsigned StatusOf("))
    exits = switch_results(block("tools/common/exit_code.cc", "ExitCode ToExitCode("))
    require_same(ERRORS, [names[enumerator].strip('"') for enumerator in numbers])
    retryable_status, other_status = re.findall(r"\d+", statuses["default"])
    rows = []
    for enumerator, number in numbers.items():
        name = names[enumerator].strip('"')
        error_class, meaning, advice = ERRORS[name]
        retryable = error_class == SAFE or name == "SESSION_EXPIRED"  # The HTTP API opens a new session by itself.
        status = statuses.get(enumerator, retryable_status if retryable else other_status)
        if name == "DENIED":  # ErrorReply() separates failed authentication from missing permissions.
            status = f"401, {status}"
        exit_code = exit_codes[exits.get(enumerator, exits["default"])]
        if error_class == UNKNOWN:
            status, exit_code = "504", exit_codes["kExitUnknown"]
        rows.append([code(name), number, code(error_class), status, exit_code, meaning, advice])
    return rows


def http_only_rows() -> list[list[str]]:
    sources = "".join(path.read_text("utf-8") for path in sorted((ROOT / "src/http_api").glob("*.cc")))
    statuses = {
        name: status for status, name in re.findall(r'ErrorReply\(\s*(\d+),\s*"(\w+)"', sources) if name not in ERRORS
    }
    require_same(HTTP_ONLY, statuses)
    return [[code(name), statuses[name], meaning] for name, meaning in HTTP_ONLY.items()]


def page() -> list[str]:
    exit_codes = enum_values("tools/common/exit_code.h", "enum ExitCode")
    require_same(EXIT_CODES, exit_codes)
    return [
        INTRODUCTION,
        table(["Code", "Number", "Class", "HTTP status", "Exit code", "Meaning", "What to do"], error_rows(exit_codes)),
        "## Errors of the HTTP API only",
        table(["Code", "HTTP status", "Meaning"], http_only_rows()),
        "## Exit codes of `quorate`",
        table(["Exit code", "Meaning"], ([number, EXIT_CODES[name]] for name, number in exit_codes.items())),
        "The [configuration page](configuration.md) lists the exit codes of `quorated`.",
    ]
