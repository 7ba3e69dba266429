#include "src/server/metrics/rejections.h"

namespace quorate::server {
namespace {

std::optional<RejectionCause> CauseOfCode(wire::Code code) {
  using enum RejectionCause;
  switch (code) {
    case wire::OVERLOADED:
      return kOverload;
    case wire::NO_LEADER:
    case wire::NO_QUORUM:
      return kNoQuorum;
    case wire::STALE:
    case wire::NOT_CAUGHT_UP:
    case wire::CLOCK_JUMP:
      return kStale;
    case wire::INTERNAL:
      return kInternal;
    case wire::DENIED:
      return kPermission;
    case wire::COMPACTED:
    case wire::CURSOR_EXPIRED:
    case wire::SNAPSHOT_GONE:
    case wire::SESSION_EXPIRED:
      return kExpired;
    case wire::WRONG_CLUSTER:
    case wire::DIVERGED:
    case wire::FUTURE_TOKEN:
      return kWrongCluster;
    case wire::INVALID:
    case wire::TOO_LARGE:
    case wire::TOO_MANY:  // users and roles that are too large
    case wire::UNSUPPORTED:
    case wire::PROTOCOL:
    case wire::SESSION_SEQ_GONE:
    case wire::OUT_OF_ORDER:
      return kInvalid;
    default:
      return std::nullopt;
  }
}

}  // namespace

std::optional<RejectionCause> CauseOf(const wire::Error& error) {
  using enum RejectionCause;
  switch (error.cause()) {
    case wire::CAUSE_AUTHENTICATION_REQUIRED:
    case wire::CAUSE_AUTHENTICATION_FAILED:
    case wire::CAUSE_PASSWORD_REQUIRED:
      return kAuthentication;
    case wire::CAUSE_TLS:
      return kTls;
    case wire::CAUSE_FEATURE_VERSION:
      return kUpgrade;
    case wire::CAUSE_USER_QUOTA:
      return kQuota;
    case wire::CAUSE_CONNECTION_LIMIT:
      return kConnections;
    case wire::CAUSE_SESSION_LIMIT:
      return kSessions;
    case wire::CAUSE_LEASE_LIMIT:
      return kLeases;
    case wire::CAUSE_IDEMPOTENCY_LIMIT:
      return kIdempotency;
    case wire::CAUSE_WATCH_LIMIT:
      return kWatches;
    case wire::CAUSE_SCAN_LIMIT:
      return kScans;
    case wire::CAUSE_BELOW_FLOOR:
      return kCompacted;
    case wire::CAUSE_ALREADY_COMPACTED:
      return std::nullopt;
    default:
      return CauseOfCode(error.code());
  }
}

void Rejections::Count(RejectionCause cause, std::string_view message) {
  const auto index = static_cast<std::size_t>(cause);
  ++counts[index];
  latest_messages[index] = message.substr(0, kMaxMessageBytes);
}

}  // namespace quorate::server
