// Checks of arguments, and the calls that read or ask about nodes. Writes are in writes.cc.
#include "client/operations/make_call.h"

#include <algorithm>
#include <utility>

#include "client/types/errors.h"
#include "client/types/level.h"
#include "client/types/scan_range.h"
#include "client/common/address.h"

namespace quorate {

namespace internal {

std::unexpected<ErrorPtr> Invalid(std::string detail) {
  return Rejected(InvalidError(std::move(detail)));
}

std::unexpected<ErrorPtr> TooLarge(std::string_view what, std::size_t bytes, std::size_t limit) {
  return Rejected(MakeError(ErrorCode::kTooLarge, ErrorClass::kFinal,
                            std::string(what) + " of " + std::to_string(bytes) +
                                " bytes exceeds the limit of " + std::to_string(limit),
                            bytes, limit));
}

Validation<ErrorPtr> ValidateKey(std::string_view key) {
  if (key.empty()) {
    return Invalid("the key is empty: a key must have 1 to " + std::to_string(wire::kMaxKeyBytes) +
                   " bytes");
  }
  if (key.size() > wire::kMaxKeyBytes) return TooLarge("a key", key.size(), wire::kMaxKeyBytes);
  return {};
}

Validation<ErrorPtr> ValidateKeyAndValue(std::string_view key, std::string_view value) {
  if (auto valid = ValidateKey(key); !valid) return valid;
  if (value.size() > wire::kMaxValueBytes) {
    return TooLarge("a value", value.size(), wire::kMaxValueBytes);
  }
  return {};
}

Validation<ErrorPtr> ValidateRange(const Range& range) {
  const std::size_t longest = std::max(range.first.size(), range.last.size());
  if (longest <= wire::kMaxKeyBytes) return {};
  return TooLarge("a range bound", longest, wire::kMaxKeyBytes);
}

}  // namespace internal

using internal::CallPtr;
using internal::Invalid;
using internal::NewCall;
using internal::Operation;
using internal::TooLarge;
using internal::ValidateKey;
using internal::ValidateRange;
using wire::FrameType;

namespace {

// Of the keys of a multi-get, which travel in the request's header.
constexpr std::size_t kMaxMultiGetKeyBytes = wire::kMaxHeaderBytes - (1 << 10);
constexpr std::size_t kKeyOverhead = 4;

constexpr Operation kGet{.name = "get", .type = FrameType::kGet};
constexpr Operation kMultiGet{.name = "multi_get", .type = FrameType::kMultiGet};
constexpr Operation kScan{.name = "scan", .type = FrameType::kScan};
constexpr Operation kStatus{.name = "status", .type = FrameType::kStatus};
constexpr Operation kObserve{.name = "observe", .type = FrameType::kObserve};
constexpr Operation kSnapshot{.name = "snapshot", .type = FrameType::kSnapshot};
constexpr Operation kReadSnapshot{.name = "read_snapshot", .type = FrameType::kSnapshotRead};

template <typename AnyReadOptions>
CallPtr NewRead(const Operation& operation, const AnyReadOptions& o) {
  CallPtr call = NewCall(operation, o);
  call->read.level = o.level;
  call->read.session_guarantees = o.session_guarantees;
  if (const auto wrong = internal::Wrong(o.level)) {
    Reject(*call, Invalid("the level " + ToString(o.level) + " has " + *wrong));
  }
  return call;
}

// Whether it is the default of ReadOptions::level, which an SLA replaces.
bool IsDefaultLevel(const Level& level) {
  return internal::KindOf(level) == LevelKind::kStrong && !level.token &&
         level.on_unmet == OnUnmet::kWait;
}

CallPtr NewPointRead(const Operation& operation, const ReadOptions& o) {
  CallPtr call = NewRead(operation, o);
  if (o.explain) call->read.explanation = std::make_shared<Explanation>();
  if (o.sla.empty()) return call;
  if (const auto wrong = internal::Wrong(o.sla)) Reject(*call, Invalid("SLA: " + *wrong));
  if (call->invalid) return call;
  Result<Sla> steps = IsDefaultLevel(o.level) ? o.sla : internal::CombineSla(o.sla, o.level);
  if (!steps) {
    Reject(*call, internal::Rejected(std::move(steps.error())));
    return call;
  }
  call->read.sla =
      std::make_unique<internal::SlaProgress>(internal::SlaProgress{.rungs = *std::move(steps)});
  return call;
}

CallPtr NewCallTo(std::string_view endpoint, const Operation& operation, const CallOptions& o) {
  CallPtr call = NewCall(operation, o);
  call->endpoint = endpoint;
  if (!ParseHostPort(endpoint)) {
    Reject(*call, Invalid("'" + std::string(endpoint) + "' is not a host:port address"));
  }
  return call;
}

CallPtr NewScan(const Range& range, Cursor cursor, const ScanOptions& o) {
  CallPtr call = NewRead(kScan, o);
  call->request = internal::ScanRequest{.range = range,
                                        .cursor = cursor,
                                        .page_items = o.page_items,
                                        .count_only = o.count_only,
                                        .keys_only = o.keys_only,
                                        .descending = o.descending,
                                        .limit = o.limit,
                                        .single_page = o.single_page,
                                        .separator = o.separator,
                                        .prefix_bytes = internal::PrefixBytesOf(range, o)};
  return call;
}

}  // namespace

// Reads.

CallPtr internal::NewMetadataRead(const Operation& operation, const ReadOptions& o) {
  CallPtr call = NewPointRead(operation, o);
  const auto reads_past = [](const Rung& rung) { return rung.level.as_of.has_value(); };
  if (o.level.as_of || std::ranges::any_of(o.sla, reads_past)) {
    Reject(*call, Invalid("the level as-of applies only to gets, multi-gets and scans"));
  }
  return call;
}

CallPtr AsyncCalls::MakeGet(std::string_view key, const ReadOptions& o) {
  CallPtr call = NewPointRead(kGet, o);
  Require(*call, ValidateKey(key));
  if (!call->invalid) call->request.emplace<internal::GetRequest>().key = key;
  return call;
}

CallPtr AsyncCalls::MakeMultiGet(KeysArg key_list, const ReadOptions& o) {
  std::vector<std::string> keys = std::move(key_list).Take();
  CallPtr call = NewPointRead(kMultiGet, o);
  if (keys.size() > wire::kMaxMultiGetKeys) {
    Reject(*call, Invalid(std::to_string(keys.size()) + " keys requested, but a multi-get takes at most " +
                          std::to_string(wire::kMaxMultiGetKeys) + " keys"));
  }
  std::size_t bytes = 0;
  for (const std::string& key : keys) {
    if (!call->invalid) Require(*call, ValidateKey(key));
    bytes += key.size() + kKeyOverhead;
  }
  if (!call->invalid && bytes > kMaxMultiGetKeyBytes) {
    Reject(*call, TooLarge("a key list", bytes, kMaxMultiGetKeyBytes));
  }
  if (!call->invalid) call->request = internal::MultiGetRequest{.keys = std::move(keys)};
  return call;
}

CallPtr AsyncCalls::MakeScan(const Range& range, const ScanOptions& o) {
  CallPtr call = NewScan(range, {}, o);
  Require(*call, ValidateRange(range));
  if (o.separator.size() > wire::kMaxSeparatorBytes) {
    Reject(*call, TooLarge("a separator", o.separator.size(), wire::kMaxSeparatorBytes));
  }
  return call;
}

CallPtr AsyncCalls::MakeScanNext(Cursor cursor, const ScanOptions& o) {
  CallPtr call = NewScan({}, cursor, o);
  if (!cursor) Reject(*call, Invalid("the scan is complete and has no next page"));
  return call;
}

// Nodes and snapshots.

CallPtr AsyncCalls::MakeStatus(std::string_view endpoint, const CallOptions& o) {
  return NewCallTo(endpoint, kStatus, o);
}

CallPtr AsyncCalls::MakeObserve(std::string_view endpoint, std::string_view document,
                                const CallOptions& o) {
  CallPtr call = NewCallTo(endpoint, kObserve, o);
  call->request = internal::ObserveRequest{.document = std::string(document)};
  return call;
}

CallPtr AsyncCalls::MakeSnapshot(const CallOptions& o) {
  CallPtr call = NewCall(kSnapshot, o);
  call->request = internal::SnapshotRequest{.behind_is_fine = o.behind_is_fine};
  return call;
}

CallPtr AsyncCalls::MakeReadSnapshot(const SnapshotPiece& piece, const CallOptions& o) {
  CallPtr call = NewCall(kReadSnapshot, o);
  call->request = internal::SnapshotReadRequest{.chunk = piece};
  if (o.node == 0) {
    Reject(*call, Invalid("set the node option to the node that holds the snapshot"));
  } else if (piece.bytes > wire::kMaxSnapshotReadBytes) {
    Reject(*call, TooLarge("a snapshot chunk", piece.bytes, wire::kMaxSnapshotReadBytes));
  }
  return call;
}

}  // namespace quorate
