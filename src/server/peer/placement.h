// Where a node runs and whether it should lead, as it tells its peers in every ping.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "client/common/validation.h"
#include "raft/types.h"

namespace quorate::server {

inline constexpr std::size_t kMaxZoneBytes = 63;
inline constexpr std::uint32_t kMaxLeaderPriority = 1000;

// A node's own verdict on whether it could lead now. The numbers are sent to peers.
// leader_transfer/successor_ranking.cc ranks the values.
enum class Fitness : std::uint8_t {
  kUnknown = 0,  // no report yet, or a reason that only a later release knows
  kFit = 1,
  kCatchingUp = 2,
  kShuttingDown = 3,
  kDiskFull = 4,     // or the database is over its limit
  kDiskStalled = 5,  // or one of its threads is, or its data directory is gone
  kSlow = 6,         // as the leader, it would transfer leadership for slowness
  kSuspended = 7,    // it did so recently
  kIsolated = 8,     // from a majority of the voters
  kGaveWay = 9,      // as the leader, it recently could not replicate its entries
  kCorrupt = 10,     // its database is, and waits for a repair
  kLast = kCorrupt,
};

struct Placement {
  std::string zone{};          // --zone
  std::uint32_t priority = 0;  // --leader-priority
  Fitness fitness = Fitness::kUnknown;
  raft::Duration suspended_for{0};   // the rest of the suspension of its priority
  std::uint64_t boot_id = 0;         // reveals a restart between two reports
  std::set<raft::NodeId> reaches{};  // the members with which it has links in both directions
  bool commits_stalled = false;      // it leads, and its entries neither commit nor move
};

// Zones appear unescaped in tables, logs and metric labels. An empty zone means none.
Validation<> ValidateZone(std::string_view zone);

}  // namespace quorate::server
