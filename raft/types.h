// The vocabulary of the consensus core: identifiers, positions in the log, time.
#pragma once

#include <chrono>
#include <cstdint>

namespace quorate::raft {

using NodeId = std::uint64_t;  // 1 and up; 0 means "none"
using Term = std::uint64_t;    // 0 means "before any election"
using Index = std::uint64_t;   // 1 and up; 0 means "before the first entry"

inline constexpr NodeId kNoNode = 0;

// What this release understands of other nodes' messages and of entries in the log; sent with every
// greeting and vote. Entries of a newer form are written only once every member can read them.
namespace feature {
inline constexpr std::uint32_t kIncarnations = 2;  // cluster ids; new indexes after a restore
inline constexpr std::uint32_t kRetiredDirectories = 3;
inline constexpr std::uint32_t kMembershipChanges = 4;
inline constexpr std::uint32_t kNumberComparisons = 4;  // in transactions
inline constexpr std::uint32_t kFreeze = 5;
inline constexpr std::uint32_t kKeyTtl = 6;
inline constexpr std::uint32_t kAccessControl = 7;  // users and roles
inline constexpr std::uint32_t kReplicaVerification = 8;
inline constexpr std::uint32_t kSessionShares = 8;  // per-user shares, and revoking sessions
inline constexpr std::uint32_t kGuardedWrites = 9;  // SessionRef.guard_key
inline constexpr std::uint32_t kInclusiveComparisons = 9;  // <= and >= in transactions
inline constexpr std::uint32_t kPolls = 10;                // reads confirmed by the nearest majority
inline constexpr std::uint32_t kOpeningWrites = 10;  // a session opens together with its first write
inline constexpr std::uint32_t kHistory = 11;  // history, range transactions and leases
inline constexpr std::uint32_t kBoundedWork = 12;  // lease ownership, and less work for one command
inline constexpr std::uint32_t kRangeUpdates = 13;  // increments in range transactions; kept TTLs
inline constexpr std::uint32_t kEtcdMigration = 14;  // range grants, bcrypt and etcd's user names
inline constexpr std::uint32_t kBackupRecords = 15;  // also the backup permission
inline constexpr std::uint32_t kAllowances = 16;     // deferred commands, and expiry by name
inline constexpr std::uint32_t kIdempotencyKeys = 17;
inline constexpr std::uint32_t kGlobalPrefixes = 18;
inline constexpr std::uint32_t kSeparateValues = 19;  // long values are stored apart from their keys
inline constexpr std::uint32_t kMixedWrites = 20;  // carried allowances; a session's oldest write
inline constexpr std::uint32_t kCompleteReplies = 21;  // a write can limit its result
inline constexpr std::uint32_t kVisitPrices = 22;      // keys that are only visited cost less
inline constexpr std::uint32_t kRangeOpenings = 22;  // an opening write with a range transaction
}  // namespace feature
inline constexpr std::uint32_t kFeatureVersion = 22;

// Time as the node itself measures it: microseconds of CLOCK_BOOTTIME, whose origin means nothing
// to other nodes. The core never reads a clock; every input carries the time at which it was taken
// up.
using Duration = std::chrono::microseconds;
using Time = std::chrono::microseconds;

// Names one data directory for ever: drawn at random when the directory is first made. A node that
// comes back under its old id with an empty directory has another uuid, and so cannot vote away
// entries it has forgotten.
struct Uuid {
  std::uint64_t high = 0;
  std::uint64_t low = 0;

  bool empty() const { return high == 0 && low == 0; }
  friend auto operator<=>(const Uuid&, const Uuid&) = default;
};

// A position in the log.
struct Position {
  Index index = 0;
  Term term = 0;
  friend bool operator==(const Position&, const Position&) = default;
};

// What must survive a crash besides the entries (Raft, figure 2). The commit index need not.
struct HardState {
  Term term = 0;
  NodeId vote = kNoNode;
  friend bool operator==(const HardState&, const HardState&) = default;
};

}  // namespace quorate::raft
