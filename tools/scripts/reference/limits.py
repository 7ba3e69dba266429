"""The limits page. Each value is read from the constant that enforces it."""

from typing import Callable, NamedTuple

from .cpp_source import constant
from .markdown import table

WIRE = "client/proto/limits.h"
SERVICE = "src/server/protocol/service_limits.h"
SCAN = "src/server/service/scan_handler.cc"
HTTP = "src/server/http/http_limits.h"
HTTP2 = "src/server/http2/http2_limits.h"
READER_PACE = "src/server/net/reader_pace.h"
CLOSES = "The connection closes"


def in_units(number: int, units: dict[str, int]) -> str:
    unit, factor = next((unit, factor) for unit, factor in units.items() if number % factor == 0)
    return f"{number // factor:,} {unit}".replace("1 days", "1 day")


def count(number: int) -> str:
    return f"{number:,}"


def size(number: int) -> str:
    return in_units(number, {"GiB": 1 << 30, "MiB": 1 << 20, "KiB": 1 << 10, "bytes": 1})


def microseconds(number: int) -> str:
    return in_units(number, {"days": 86_400_000_000, "h": 3_600_000_000, "s": 1_000_000, "ms": 1_000, "µs": 1})


def seconds(number: int) -> str:
    return microseconds(number * 1_000_000)


def rate(microseconds_per_byte: int) -> str:
    return f"{1000 // microseconds_per_byte} kB/s"


class Limit(NamedTuple):
    subject: str
    path: str
    name: str
    show: Callable[[int], str]
    beyond: str


SECTIONS = {
    "Keys, values and requests": [
        Limit("Key size (a key cannot be empty)", WIRE, "kMaxKeyBytes", size, "`TOO_LARGE`"),
        Limit(
            "Value size, except in a transaction's put",
            WIRE,
            "kMaxValueBytes",
            size,
            "`TOO_LARGE`, or `VALUE_TOO_LARGE` for an append",
        ),
        Limit(
            "Fields in an encoded command, except one that changes users or roles",
            "src/server/protocol/part_limits.cc",
            "kMaxCommandFields",
            count,
            "`TOO_LARGE`",
        ),
        Limit("Request ID", WIRE, "kMaxRequestIdBytes", size, "Truncated, or `INVALID` from the node"),
        Limit("Idempotency key", WIRE, "kMaxIdempotencyKeyBytes", size, "`TOO_LARGE`, or HTTP status 400"),
        Limit(
            "Stored results of idempotency keys (`--max-idempotency-bytes`, at most a quarter of `--max-database-bytes`)",
            SERVICE,
            "max_idempotency_bytes",
            size,
            "`TOO_MANY` for new keys",
        ),
        Limit("Keys in a multi-get", WIRE, "kMaxMultiGetKeys", count, "`INVALID`, or `TOO_LARGE` from the node"),
        Limit(
            "Keys and values in the reply to a multi-get",
            WIRE,
            "kMaxMultiGetBytes",
            size,
            "`TOO_LARGE`, unless the largest value accounts for all but 256 KiB",
        ),
        Limit("Keys in one step of a range delete", WIRE, "kMaxDeleteRangeKeys", count, "Another command continues"),
        Limit(
            "Bytes after which a step of a range delete, of expiry or of a session's end stops",
            "storage/state/work.h",
            "kMaxStepBytes",
            size,
            "Another command continues",
        ),
        Limit("Keys in a page of a scan", SCAN, "kMaxPageItems", count, "The next page continues"),
        Limit("Shortest TTL of a key", WIRE, "kMinKeyTtlUs", microseconds, "`INVALID`"),
        Limit("Longest TTL of a key", WIRE, "kMaxKeyTtlUs", microseconds, "`INVALID`"),
        Limit("Staleness bound of a read", WIRE, "kMaxAgeUs", microseconds, "`INVALID`"),
        Limit("Steps in an SLA", "client/types/level.cc", "kMaxRungs", count, "`INVALID`"),
        Limit("Time that a node works on one attempt", SERVICE, "max_deadline", microseconds, "`DEADLINE`"),
        Limit("Longest interval of expected backups", WIRE, "kMaxBackupAgeUs", microseconds, "`INVALID`"),
        Limit("Global prefixes", WIRE, "kMaxGlobalPrefixes", count, "`TOO_MANY`"),
        Limit("Shortest wait of a global write", WIRE, "kMinGlobalWaitUs", microseconds, "`INVALID`"),
        Limit("Longest wait of a global write", WIRE, "kMaxGlobalWaitUs", microseconds, "`INVALID`"),
        Limit(
            "Announced global writes of one user",
            "src/server/global/notice_gate.h",
            "kMaxNoticesPerUser",
            count,
            "Further ones wait",
        ),
    ],
    "History, range transactions and leases": [
        Limit("Encoded size of a transaction", WIRE, "kMaxRangeTransactionBytes", size, "`TOO_LARGE`"),
        Limit(
            "Comparisons and operations in it, at all depths", WIRE, "kMaxRangeTransactionParts", count, "`TOO_LARGE`"
        ),
        Limit("Depth of its nesting", WIRE, "kMaxRangeTransactionDepth", count, "`TOO_LARGE`"),
        Limit("Encoded size of its result", WIRE, "kMaxRangeResultBytes", size, "`TOO_LARGE`"),
        Limit(
            "An atomic `DeleteAll` or `del`, with 128 bytes for each key",
            WIRE,
            "kMaxAtomicDeleteBytes",
            size,
            "`TOO_LARGE`",
        ),
        Limit("Its keys alone, with 96 bytes for each", WIRE, "kMaxDeletedKeyBytes", size, "`TOO_LARGE`"),
        Limit(
            "Keys that one command visits", WIRE, "kMaxVisitedKeys", count, "`TOO_LARGE`. A lease ends in further steps"
        ),
        Limit(
            "Bytes that one command visits",
            WIRE,
            "kMaxVisitedBytes",
            size,
            "`TOO_LARGE`. A lease ends in further steps",
        ),
        Limit("Shortest retention of the history", WIRE, "kMinHistoryRetentionUs", microseconds, "`INVALID`"),
        Limit("Smallest size limit of the history", WIRE, "kMinHistoryBytes", size, "`INVALID`"),
        Limit(
            "Versions in a page of a key's history",
            "src/server/service/history_handler.cc",
            "kMaxPageVersions",
            count,
            "The next page continues",
        ),
        Limit("Leases in a cluster", WIRE, "kMaxLeases", count, "`TOO_MANY`"),
        Limit("Leases of a user who is not an administrator", WIRE, "kMaxLeasesPerUser", count, "`TOO_MANY`"),
        Limit("Shortest TTL of a lease", WIRE, "kMinLeaseTtlUs", microseconds, "`INVALID`"),
        Limit("Longest TTL of a lease", WIRE, "kMaxLeaseTtlUs", microseconds, "`INVALID`"),
    ],
    "Sessions": [
        Limit("Sessions in a cluster", WIRE, "kMaxSessions", count, "`TOO_MANY`"),
        Limit("Shortest TTL of a session", WIRE, "kMinSessionTtlUs", microseconds, "`INVALID`"),
        Limit("Longest TTL of a session", WIRE, "kMaxSessionTtlUs", microseconds, "`INVALID`"),
        Limit(
            "Value of an election's leader",
            "client/include/quorate/election.h",
            "kMaxElectionValueBytes",
            size,
            "`TOO_LARGE`",
        ),
        Limit("Unacknowledged writes of a session", WIRE, "kMaxSessionPending", count, "`OVERLOADED`"),
        Limit(
            "Cached replies of a session",
            "storage/state/commands/sessions.h",
            "kMaxSessionAnswerBytes",
            size,
            "`OVERLOADED`, with [exceptions](semantics.md#cached-replies)",
        ),
        Limit(
            "Cached replies of all sessions",
            "storage/state/commands/sessions/session_usage.h",
            "kMaxTotalResponseBytes",
            size,
            "`OVERLOADED`",
        ),
        Limit(
            "Reserve for the oldest write of each session",
            "storage/state/commands/sessions/session_usage.h",
            "kResponseReserveBytes",
            size,
            "`OVERLOADED`",
        ),
        Limit("Received results that one keep-alive names", WIRE, "kMaxReceivedResults", count, "`INVALID`"),
    ],
    "Client connections, per node": [
        Limit(
            "Connections (`--max-connections`)",
            SERVICE,
            "max_connections",
            count,
            "The oldest connection without a handshake closes. If there is none, `TOO_MANY`",
        ),
        Limit("Frame size", WIRE, "kMaxClientFrameBytes", size, CLOSES),
        Limit(
            "Unanswered bytes of a connection (`--max-in-flight-bytes`)",
            SERVICE,
            "max_in_flight_bytes",
            size,
            "`OVERLOADED`",
        ),
        Limit("Unanswered requests of a connection", SERVICE, "max_in_flight_requests", count, "`OVERLOADED`"),
        Limit(
            "Memory that a connection may hold while others [use up the pool](../operations/capacity-planning.md#memory)",
            "src/memory/policy.h",
            "kSmallConnectionBytes",
            size,
            "`OVERLOADED`. An idle holder's connection closes",
        ),
        Limit(
            "Pending requests, with 1 KiB added for each",
            "src/server/auth/fair_share.h",
            "kQueueBytes",
            size,
            "`OVERLOADED` for users above an [equal share](server.md#fair-sharing)",
        ),
        Limit("Unread replies of a connection", SERVICE, "pause_output_bytes", size, "The node stops reading requests"),
        Limit("Time that such a connection may leave replies unread", SERVICE, "stalled_timeout", microseconds, CLOSES),
        Limit(
            "Slowest reading of replies while [memory](server.md#memory-for-clients) is scarce, on any port",
            READER_PACE,
            "kCreditPerByte",
            rate,
            CLOSES,
        ),
        Limit("Longest pause of a steady reader at such times", READER_PACE, "kMaxCredit", seconds, CLOSES),
        Limit("Time to complete the handshake, including TLS", SERVICE, "hello_timeout", microseconds, CLOSES),
        Limit("Time without progress on an incomplete frame", SERVICE, "partial_frame_timeout", microseconds, CLOSES),
        Limit("Open scans of a connection", SERVICE, "max_cursors", count, "Further scans wait, and then `TOO_MANY`"),
        Limit("Separator of a scan", WIRE, "kMaxSeparatorBytes", size, "`TOO_LARGE`"),
        Limit("Idle time of a scan", SERVICE, "cursor_idle", microseconds, "`CURSOR_EXPIRED`"),
        Limit("Watches", "src/server/service/watch_handler.cc", "kMaxWatches", count, "`TOO_MANY`"),
    ],
    "HTTP, per node": [
        Limit(
            "Event streams (`--max-http-streams`)",
            "src/server/config/options.h",
            "max_http_streams",
            count,
            "Status 503",
        ),
        Limit(
            "Other requests in flight, plus half of the unused streams",
            HTTP,
            "kHttpMaxRequests",
            count,
            "Status 503, except for users who hold little",
        ),
        Limit(
            "Connections in addition to the limit on streams",
            HTTP,
            "kHttpSpareConnections",
            count,
            "The last sixteenth is for users with at most 16. The longest idle connection closes",
        ),
        Limit(
            "Time in which a client stalls while memory or connections are scarce",
            HTTP,
            "kHttpScarceTimeout",
            seconds,
            CLOSES,
        ),
        Limit("Values in a JSON body", "src/http_api/parsing/json_body.cc", "kMaxJsonValues", count, "Status 400"),
        Limit("Header size", HTTP, "kHttpMaxHeaderBytes", size, "Status 413"),
        Limit("Body size", WIRE, "kMaxClientFrameBytes", size, "Status 413"),
        Limit(
            "ETags in `If-Match` or `If-None-Match`",
            "src/http_api/parsing/preconditions.h",
            "kMaxETags",
            count,
            "Status 400",
        ),
        Limit(
            "Concurrent range reads of several pages, per user",
            "src/gateway/clients/scanner_pool.h",
            "kMaxLongScans",
            count,
            "A stalled one ends. Otherwise further ones wait, and then get status 429",
        ),
        Limit("Time between two requests", HTTP, "kHttpIdleTimeout", seconds, CLOSES),
        Limit(
            "Time to send a request body, or to accept more of a reply", HTTP, "kHttpTransferTimeout", seconds, CLOSES
        ),
    ],
    "Cluster and access control": [
        Limit(
            "Membership changes in one request",
            "src/server/service/members_handler.cc",
            "kMaxMemberChanges",
            count,
            "`INVALID`",
        ),
        Limit(
            "Members of a cluster",
            "raft/membership.h",
            "kMaxMembers",
            count,
            "`--cluster` and `member add` are rejected",
        ),
        Limit(
            "Length of a zone (`--zone`)",
            "src/server/peer/placement.h",
            "kMaxZoneBytes",
            size,
            "The node does not start",
        ),
        Limit(
            "Leader priority (`--leader-priority`)",
            "src/server/peer/placement.h",
            "kMaxLeaderPriority",
            count,
            "The node does not start",
        ),
        Limit("Length of a user or role name", "client/common/user_name.h", "kMaxUserNameBytes", size, "`INVALID`"),
        Limit("Password length", WIRE, "kMaxSecretBytes", size, "`INVALID`"),
        Limit(
            "Different wrong passwords per minute for one user and host",
            "src/server/auth/guess_limiter.h",
            "kMaxGuesses",
            count,
            "`DENIED` for the rest of the minute",
        ),
        Limit("Roles of a user, and prefix grants of a role", WIRE, "kMaxAccessNames", count, "`TOO_LARGE`"),
        Limit("Key and range grants of a role", WIRE, "kMaxRangeGrants", count, "`TOO_LARGE`"),
        Limit("Cost of a bcrypt hash", "src/etcd_access/bcrypt.h", "kMaxBcryptCost", count, "`INVALID`"),
        Limit("Encoded size of all users and roles", WIRE, "kMaxAccessBytes", size, "`TOO_MANY`"),
    ],
    "The etcd port, per node": [
        Limit(
            "Length of a new password",
            "src/etcd_access/bcrypt.h",
            "kMaxBcryptPasswordBytes",
            size,
            "`INVALID_ARGUMENT`",
        ),
        Limit(
            "Connections (`--max-etcd-connections`)",
            "src/server/config/options.h",
            "max_connections",
            count,
            "The last sixteenth is for users with at most 16. The longest idle connection closes, or else the new one",
        ),
        Limit(
            "Time between two HTTP/1.1 requests",
            HTTP,
            "kHttpIdleTimeout",
            seconds,
            "The connection closes, but only if memory is scarce, or the port's connections exceed half of their limit "
            "or of the file descriptors for clients",
        ),
        Limit("HTTP/2 streams of one connection", HTTP2, "kHttp2MaxStreamsPerConnection", count, "The client waits"),
        Limit(
            "HTTP/2 streams in all", HTTP2, "kHttp2MaxStreams", count, "`REFUSED_STREAM`, except for 32 per connection"
        ),
        Limit("Headers of a request", HTTP, "kHttpMaxHeaderBytes", size, "The stream is reset. HTTP/1.1: status 413"),
        Limit(
            "gRPC request message", "src/etcd_api/rpc/call.h", "kMaxRequestMessageBytes", size, "`RESOURCE_EXHAUSTED`"
        ),
        Limit(
            "Different passwords being verified",
            "src/gateway/clients/logins.cc",
            "kMaxVerifications",
            count,
            "`RESOURCE_EXHAUSTED`",
        ),
        Limit(
            "Those for one user from one address",
            "src/gateway/clients/logins.cc",
            "kMaxVerificationsPerUser",
            count,
            "`RESOURCE_EXHAUSTED`",
        ),
        Limit(
            "Those from one address",
            "src/gateway/clients/logins.cc",
            "kMaxVerificationsPerAddress",
            count,
            "`RESOURCE_EXHAUSTED`",
        ),
        Limit("Body of a JSON request", HTTP2, "kHttp2MaxBodyBytes", size, "Status 413"),
        Limit("Time to send a request message or body", HTTP, "kHttpTransferTimeout", seconds, "The call fails"),
        Limit("Time in which a socket accepts no output", HTTP, "kHttpTransferTimeout", seconds, CLOSES),
        Limit(
            "Time in which a stream accepts no output",
            HTTP2,
            "kHttp2StalledStreamTimeout",
            seconds,
            "The stream is reset",
        ),
        Limit("These times for a large holder while memory is scarce", HTTP, "kHttpScarceTimeout", seconds, "The same"),
    ],
    "Ranges and transactions of the etcd API": [
        Limit(
            "Length of one list of a Txn (`--etcd-max-txn-ops`)",
            "client/common/etcd_limits.h",
            "kDefaultEtcdTxnOperations",
            count,
            "`INVALID_ARGUMENT`",
        ),
        Limit(
            "Response, with 128 bytes added for each record",
            "src/etcd_api/rpc/call.h",
            "kMaxResponseMessageBytes",
            size,
            "A shorter page with a `limit`, and otherwise `RESOURCE_EXHAUSTED`. Also above half of the memory for clients",
        ),
    ],
    "JSON and leases of the etcd API": [
        Limit("Levels of a JSON request", "src/etcd_api/json/json_reader.h", "kMaxJsonDepth", count, "Status 400"),
        Limit("Body of a JSON stream", "src/etcd_api/json/serve_json.cc", "kMaxStreamBodyBytes", size, "Status 400"),
        Limit("Requests in that body", "src/etcd_api/json/serve_json.cc", "kMaxStreamRequests", count, "Status 400"),
    ],
    "Snapshots and hashes of the etcd API, per node": [
        Limit(
            "etcd snapshots in progress",
            "src/etcd_api/snapshot/service.cc",
            "kSnapshotWorkers",
            count,
            "Further ones wait",
        ),
        Limit("Hashes in progress", "src/etcd_api/snapshot/service.cc", "kHashWorkers", count, "Further ones wait"),
        Limit(
            "Waiting calls of either kind", "src/etcd_api/snapshot/jobs.h", "kMaxWaiting", count, "`RESOURCE_EXHAUSTED`"
        ),
        Limit(
            "Time to read about 1 MiB of an etcd snapshot while another waits",
            "src/etcd_api/snapshot/service.cc",
            "kSnapshotPartTimeout",
            seconds,
            "`ABORTED`",
        ),
        Limit(
            "Space that this file leaves free, besides `--min-free-bytes`",
            "src/server/etcd/local_store.cc",
            "kScratchMarginBytes",
            size,
            "`RESOURCE_EXHAUSTED`",
        ),
    ],
    "Watches of the etcd API": [
        Limit(
            "Watches of one stream",
            "src/etcd_api/watch/registry.h",
            "kMaxWatchesPerStream",
            count,
            "The creation is refused",
        ),
        Limit(
            "Watches of one node",
            "src/etcd_api/watch/registry.h",
            "kMaxWatchesPerNode",
            count,
            "The creation is refused",
        ),
        Limit(
            "Keys of a node's watches",
            "src/etcd_api/watch/registry.h",
            "kMaxWatchKeyBytes",
            size,
            "The creation is refused",
        ),
        Limit(
            "Time in which a watch waits for memory",
            "src/etcd_api/watch/delivery.h",
            "kMaxMemoryWait",
            seconds,
            "The stream ends with `UNAVAILABLE`",
        ),
        Limit(
            "Time in which a `hasleader` stream waits for a busy node",
            "src/etcd_api/watch/staleness.h",
            "kMaxStallWithLeader",
            seconds,
            "The stream ends with `UNAVAILABLE`",
        ),
    ],
    "Files that programs read": [
        Limit("Configuration file", "src/flags/program.cc", "kMaxFileBytes", size, "The program does not start"),
        Limit("Password in `--secret-file` or `--new-secret-file`", WIRE, "kMaxSecretBytes", size, "Exit code 2"),
        Limit("Certificate, key or CA file", "client/tls/pem_file.h", "kMaxPemFileBytes", size, "The file is rejected"),
        Limit("Input of `quorate txn`", "tools/kv/txn.cc", "kMaxText", size, "Exit code 2"),
        Limit("File of `quorate logs`", "tools/trace/log_file.h", "kMaxLogFileBytes", size, "Exit code 1"),
        Limit("Line of an import", "tools/import/source.h", "kMaxLineBytes", size, "The import reports an error"),
        Limit("Row of a CSV import", "tools/import/csv_reader.h", "kMaxRowBytes", size, "The import reports an error"),
        Limit(
            "Columns of a CSV import", "tools/import/csv_reader.h", "kMaxCells", count, "The import reports an error"
        ),
        Limit(
            "Imported etcd v2 response",
            "tools/import/json_stream_reader.cc",
            "kMaxMemberBytes",
            size,
            "The import reports an error",
        ),
    ],
}


def page() -> list[str]:
    blocks = [
        "# Limits",
        "This page lists the size limits, maximum counts and timeouts. A limit with a flag shows its "
        "default, and all others are fixed. [Errors](errors.md) explains the codes, and "
        "[access control](../operations/access-control.md) covers per-user quotas and rate limits.",
    ]
    for title, limits in SECTIONS.items():
        rows = ([limit.subject, limit.show(constant(limit.path, limit.name)), limit.beyond] for limit in limits)
        blocks += [f"## {title}", table(["Limit", "Value", "Beyond the limit"], rows)]
    return blocks
