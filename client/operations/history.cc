// Calls that configure, compact and inspect history.
#include "quorate/history.h"

#include <chrono>
#include <string>
#include <utility>

#include "client/operations/make_call.h"
#include "client/operations/writes.h"
#include "client/proto/wire.pb.h"

namespace quorate {
namespace internal {
namespace {

constexpr Operation kChangeHistory{.name = "change_history"};
constexpr Operation kCompactHistory{.name = "compact_history"};
constexpr Operation kReadHistory{.name = "read_history", .type = wire::FrameType::kHistory};

Validation<ErrorPtr> ValidateHistoryOptions(const HistoryOptions& history) {
  using std::chrono::milliseconds;
  constexpr milliseconds kShortest{wire::kMinHistoryRetentionUs / 1000};
  constexpr milliseconds kLongest{wire::kMaxHistoryRetentionUs / 1000};
  if (history.prefix.size() > wire::kMaxKeyBytes) {
    return TooLarge("a prefix", history.prefix.size(), wire::kMaxKeyBytes);
  }
  const milliseconds retention = history.retention.value_or(milliseconds(0));
  if (retention != milliseconds(0) && (retention < kShortest || retention > kLongest)) {
    return Invalid("a retention of " + std::to_string(retention.count()) +
                   " ms is out of range: use 1 s to ten years, or 0 for no time limit");
  }
  const std::uint64_t max_bytes = history.max_bytes.value_or(0);
  if (max_bytes != 0 && max_bytes < wire::kMinHistoryBytes) {
    return Invalid("a history size of " + std::to_string(max_bytes) +
                   " bytes is too small: use at least 1 MiB, or 0 for no size limit");
  }
  return {};
}

CallPtr NewHistoryWrite(const Operation& operation, const CallOptions& o,
                        Validation<ErrorPtr> arguments, const wire::Command& command) {
  const WriteOptions options{.timeout = o.timeout,
                             .node = o.node,
                             .request_id = o.request_id,
                             .cancellation = o.cancellation,
                             .traceparent = o.traceparent};
  return NewCommandWrite(operation, options, std::move(arguments), command);
}

CallPtr NewCompaction(const Token& floor, const CallOptions& o) {
  wire::Command command;
  command.mutable_compact_history()->set_index(floor.index);
  command.mutable_compact_history()->set_incarnation(floor.incarnation);
  return NewHistoryWrite(kCompactHistory, o, {}, command);
}

CallPtr NewHistoryRead(const VersionQuery& query, const ReadOptions& o) {
  CallPtr call = NewMetadataRead(kReadHistory, o);
  call->request = HistoryRequest{.versions = query};
  return call;
}

}  // namespace
}  // namespace internal

internal::CallPtr AsyncHistoryCalls::MakeEnableHistory(const HistoryOptions& history,
                                                       const CallOptions& o) {
  wire::Command command;
  wire::ChangeHistory& change = *command.mutable_change_history();
  change.set_enable(history.prefix);
  if (history.retention) change.set_retention_us(internal::ToMicroseconds(*history.retention));
  if (history.max_bytes) change.set_max_bytes(*history.max_bytes);
  return internal::NewHistoryWrite(internal::kChangeHistory, o,
                                   internal::ValidateHistoryOptions(history), command);
}

internal::CallPtr AsyncHistoryCalls::MakeDisableHistory(const CallOptions& o) {
  wire::Command command;
  command.mutable_change_history()->set_disable(true);
  return internal::NewHistoryWrite(internal::kChangeHistory, o, {}, command);
}

internal::CallPtr AsyncHistoryCalls::MakeCompactHistory(std::uint64_t revision,
                                                        const CallOptions& o) {
  return internal::NewCompaction({.index = revision}, o);
}

internal::CallPtr AsyncHistoryCalls::MakeCompactHistory(const Token& floor, const CallOptions& o) {
  internal::CallPtr call = internal::NewCompaction(floor, o);
  // On the wire, index 0 would discard all history.
  if (!floor) Reject(*call, internal::Invalid("the token is empty, so it names no floor"));
  return call;
}

internal::CallPtr AsyncHistoryCalls::MakeReadHistory(const ReadOptions& o) {
  return internal::NewHistoryRead({}, o);
}

internal::CallPtr AsyncHistoryCalls::MakeListVersions(const VersionQuery& query,
                                                      const ReadOptions& o) {
  internal::CallPtr call = internal::NewHistoryRead(query, o);
  Require(*call, internal::ValidateKey(query.key));
  return call;
}

}  // namespace quorate
