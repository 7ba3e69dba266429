// The kinds of findings and incidents. Rules depend on a kind and its traits, never on its name.
#pragma once

#include <cstdint>

namespace quorate::diagnosis {

// The build fails until a new kind has its row in finding_kind.cc.
enum class Kind : std::uint8_t {
  // Members and leadership
  kNoLeader,
  kNotBootstrapped,
  kDown,
  kSilent,
  kCrashLoop,
  kRestartLoop,
  kStoodStill,
  kPeerRejected,
  kWrongCluster,
  kReleaseTooOld,
  kNeverStarted,
  kStranger,
  kOldAddress,
  kChangeStuck,
  kStale,
  kNotReady,
  kStateLost,
  kNoForwarding,
  kReplicaMismatch,
  kUnrest,
  kTimeouts,
  kUnchecked,

  // Disks and memory
  kDiskStuck,
  kThreadStalled,
  kDirectoryLost,
  kDatabaseCorrupt,
  kDiskFull,
  kSlowDisk,
  kDatabaseFull,
  kDatabaseNearlyFull,
  kResultsNearlyFull,
  kHighMemory,

  // Links and clocks
  kIsolated,
  kPartition,
  kNoLink,
  kOneWay,
  kSlowLink,
  kLossyLink,
  kFullLink,
  kReplicationStalled,
  kClock,

  // Load
  kLargeValues,
  kHugeScan,
  kContention,
  kDelaysOthers,
  kHotKey,
  kHotClient,
  kLongWaits,

  // Rejected requests
  kInternalErrors,
  kNoQuorum,
  kOverloaded,
  kReadsRejected,
  kConnectionLimit,
  kSessionLimit,
  kLeaseLimit,
  kIdempotencyLimit,
  kWatchLimit,
  kScanLimit,
  kHttpLimit,
  kEtcdLimit,
  kUpgradePending,
  kQuota,
  kTlsFailures,
  kLoginFailures,
  kDenied,
  kWrongClients,
  kReadsCompacted,
  kSlowClients,
  kBadRequests,

  // Configuration and maintenance
  kFrozen,
  kHistoryBacklog,
  kHistoryLimit,
  kHistoryOff,
  kBackupOverdue,
  kGlobalWait,
  kVersionHeld,
  kCertificate,
  kClientCert,
  kZoneMajority,
  kLeaderPriority,

  // Only for incidents that have ended
  kOutage,
  kCrash,
  kRestart,
  kElection,

  kCount,  // not a kind
};

// The symptoms that a finding accounts for, and that are therefore not reported separately.
enum class Explains : std::uint8_t { kNothing, kTimeouts, kElectionsAndTimeouts };

// Whether advice may propose a node that the finding names as the next leader.
enum class Node : std::uint8_t { kMayLead, kPoorLeader };

struct KindTraits {
  Kind kind;
  const char* name;
  Explains explains;
  Node node;
};

const KindTraits& TraitsOf(Kind kind);
// The name in text and JSON output, such as "SLOW DISK". Scripts rely on it.
const char* DisplayName(Kind kind);

}  // namespace quorate::diagnosis
