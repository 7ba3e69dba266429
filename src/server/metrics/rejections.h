// Counts rejected requests and connections by cause. One error code can have several causes with
// different remedies: OVERLOADED reports both a full queue and a user's rate limit.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/proto/wire.pb.h"

namespace quorate::server {

enum class RejectionCause : std::uint8_t {
  kOverload,
  kQuota,
  kConnections,
  kSessions,
  kWatches,
  kScans,
  kNoQuorum,
  kStale,
  kUpgrade,
  kInternal,
  kAuthentication,
  kPermission,
  kTls,
  kExpired,
  kWrongCluster,
  kInvalid,
  kCompacted,
  kLeases,
  kIdempotency,
};

// Indexed by RejectionCause. Metric labels and /history use these names.
inline constexpr std::array kRejectionCauseNames = {
    "overload",      "quota",   "connections", "sessions",       "watches",    "scans", "no_quorum",
    "stale",         "upgrade", "internal",    "authentication", "permission", "tls",   "expired",
    "wrong_cluster", "invalid", "compacted",   "leases",         "idempotency"};

// Returns nullopt for routine results, such as NOT_LEADER, and for states that the node's status
// already shows, such as FROZEN.
std::optional<RejectionCause> CauseOf(const wire::Error& error);

struct Rejections {
  static constexpr std::size_t kMaxMessageBytes = 240;

  void Count(RejectionCause cause, std::string_view message);

  std::array<std::uint64_t, kRejectionCauseNames.size()> counts{};
  std::array<std::string, kRejectionCauseNames.size()> latest_messages{};
};

}  // namespace quorate::server
