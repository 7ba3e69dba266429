// The feature version of the state machine, which decides what a command does.
#pragma once

#include <cstdint>
#include <optional>

#include "raft/configuration.h"
#include "raft/types.h"

namespace quorate::storage {

// The version with which each meaning of a log entry began. The state machine keeps all its checks
// for good, because joins, repairs and forced recoveries replay old entries. Other code names a
// constant only as the argument of FeatureGate (feature_gate.h).
namespace feature {
inline constexpr std::uint32_t kKeyTtl = 6;
inline constexpr std::uint32_t kSessionShares = 8;  // per-user shares, and revoking sessions
inline constexpr std::uint32_t kGuardedWrites = 9;  // SessionRef.guard_key
inline constexpr std::uint32_t kOpeningWrites =
    10;                                            // a session opens together with its first write
inline constexpr std::uint32_t kHistory = 11;      // history, range transactions and leases
inline constexpr std::uint32_t kBoundedWork = 12;  // lease ownership, and less work for one command
inline constexpr std::uint32_t kRangeUpdates = 13;   // increments in range transactions; kept TTLs
inline constexpr std::uint32_t kEtcdMigration = 14;  // range grants, bcrypt and etcd's user names
inline constexpr std::uint32_t kBackupRecords = 15;  // also the backup permission
inline constexpr std::uint32_t kAllowances = 16;     // deferred commands, and expiry by name
inline constexpr std::uint32_t kIdempotencyKeys = 17;
inline constexpr std::uint32_t kGlobalPrefixes = 18;
inline constexpr std::uint32_t kSeparateValues =
    19;                                            // long values are stored apart from their keys
inline constexpr std::uint32_t kMixedWrites = 20;  // carried allowances; a session's oldest write
inline constexpr std::uint32_t kCompleteReplies = 21;  // a write can limit its result
inline constexpr std::uint32_t kVisitPrices = 22;      // keys that are only visited cost less
inline constexpr std::uint32_t kRangeOpenings = 22;    // an opening write with a range transaction
// Range transactions do all that plain ones do: repeated writes, blind puts, and long values.
// They can also limit the bytes that they delete.
inline constexpr std::uint32_t kOneTransaction = 23;
inline constexpr std::uint32_t kKnownVersions = 23;  // using a key's version needs its history
inline constexpr std::uint32_t kKeptSessions = 23;   // a write that keeps a lease keeps a session
inline constexpr std::uint32_t kExistingRoles = 23;  // users name only roles that exist
inline constexpr std::uint32_t kCommitKeys = 23;     // Idempotency.commit_only
inline constexpr std::uint32_t kRecordDigests = 24;  // RangeCompare.digest
// Values that a transaction deletes without returning them do not count as visited bytes, and
// max_deleted_bytes also limits the size of the keys.
inline constexpr std::uint32_t kLargeDeletes = 24;
inline constexpr std::uint32_t kWriteRuns = 24;    // Command.in_run
inline constexpr std::uint32_t kSentBackups = 24;  // UpdateBackups.sent_at_us
inline constexpr std::uint32_t kRowBackups = 24;   // backups hold rows instead of RocksDB's files
inline constexpr std::uint32_t kGuardRevisions = 24;  // SessionRef.guard_revision
}  // namespace feature

// The features that every member supports, according to the last applied configuration. All nodes
// must agree on it at each index, so it changes only when a configuration entry is executed, and is
// restored from the stored configuration when the state opens.
class Features {
 public:
  Features() = default;
  explicit Features(std::uint32_t version) : version_(version) {}
  explicit Features(const std::optional<raft::Configuration>& configuration)
      : version_(configuration ? configuration->feature_version : 0) {}

  // `version` is a constant of storage::feature.
  bool Has(std::uint32_t version) const { return version_ >= version; }

 private:
  std::uint32_t version_ = 0;
};

}  // namespace quorate::storage
