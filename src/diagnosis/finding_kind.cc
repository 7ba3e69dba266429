#include "src/diagnosis/finding_kind.h"

#include <array>
#include <cstddef>

namespace quorate::diagnosis {
namespace {

// Unlike aggregate initialization, a call cannot omit a column.
constexpr KindTraits Row(Kind kind, const char* name, Explains explains, Node node) {
  return {kind, name, explains, node};
}

constexpr std::array kKinds = {
    // Members and leadership
    Row(Kind::kNoLeader, "NO LEADER", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kNotBootstrapped, "NOT BOOTSTRAPPED", Explains::kElectionsAndTimeouts,
        Node::kPoorLeader),
    Row(Kind::kDown, "DOWN", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kSilent, "SILENT", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kCrashLoop, "CRASH LOOP", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kRestartLoop, "RESTART LOOP", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    // SteadySeconds() already excludes the elections around a stall.
    Row(Kind::kStoodStill, "STOOD STILL", Explains::kTimeouts, Node::kPoorLeader),
    Row(Kind::kPeerRejected, "PEER REJECTED", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kWrongCluster, "WRONG CLUSTER", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kReleaseTooOld, "RELEASE TOO OLD", Explains::kElectionsAndTimeouts,
        Node::kPoorLeader),
    Row(Kind::kNeverStarted, "NEVER STARTED", Explains::kNothing, Node::kPoorLeader),
    Row(Kind::kStranger, "STRANGER", Explains::kNothing, Node::kMayLead),
    Row(Kind::kOldAddress, "OLD ADDRESS", Explains::kNothing, Node::kMayLead),
    Row(Kind::kChangeStuck, "CHANGE STUCK", Explains::kElectionsAndTimeouts, Node::kMayLead),
    Row(Kind::kStale, "STALE", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kNotReady, "NOT READY", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kStateLost, "STATE LOST", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kNoForwarding, "NO FORWARDING", Explains::kTimeouts, Node::kPoorLeader),
    Row(Kind::kReplicaMismatch, "REPLICA MISMATCH", Explains::kNothing, Node::kPoorLeader),
    Row(Kind::kUnrest, "UNREST", Explains::kTimeouts, Node::kMayLead),
    Row(Kind::kTimeouts, "TIME-OUTS", Explains::kNothing, Node::kMayLead),
    Row(Kind::kUnchecked, "UNCHECKED", Explains::kNothing, Node::kPoorLeader),

    // Disks and memory
    Row(Kind::kDiskStuck, "DISK STUCK", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kThreadStalled, "THREAD STALLED", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kDirectoryLost, "DIRECTORY LOST", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kDatabaseCorrupt, "DATABASE CORRUPT", Explains::kElectionsAndTimeouts,
        Node::kPoorLeader),
    Row(Kind::kDiskFull, "DISK FULL", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kSlowDisk, "SLOW DISK", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kDatabaseFull, "DATABASE FULL", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kDatabaseNearlyFull, "DATABASE NEARLY FULL", Explains::kNothing, Node::kMayLead),
    Row(Kind::kResultsNearlyFull, "RESULTS NEARLY FULL", Explains::kNothing, Node::kMayLead),
    Row(Kind::kHighMemory, "HIGH MEMORY", Explains::kNothing, Node::kPoorLeader),

    // Links and clocks
    Row(Kind::kIsolated, "ISOLATED", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kPartition, "PARTITION", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kNoLink, "NO LINK", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kOneWay, "ONE-WAY", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kSlowLink, "SLOW LINK", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kLossyLink, "LOSSY LINK", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kFullLink, "FULL LINK", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kReplicationStalled, "REPLICATION STALLED", Explains::kElectionsAndTimeouts,
        Node::kPoorLeader),
    Row(Kind::kClock, "CLOCK", Explains::kNothing, Node::kPoorLeader),

    // Load. Heavy clients rarely cause elections, unless their values are large.
    Row(Kind::kLargeValues, "LARGE VALUES", Explains::kElectionsAndTimeouts, Node::kPoorLeader),
    Row(Kind::kHugeScan, "HUGE SCAN", Explains::kTimeouts, Node::kPoorLeader),
    Row(Kind::kContention, "CONTENTION", Explains::kNothing, Node::kMayLead),
    Row(Kind::kDelaysOthers, "DELAYS OTHERS", Explains::kTimeouts, Node::kMayLead),
    Row(Kind::kHotKey, "HOT KEY", Explains::kTimeouts, Node::kMayLead),
    Row(Kind::kHotClient, "HOT CLIENT", Explains::kTimeouts, Node::kMayLead),
    Row(Kind::kLongWaits, "LONG WAITS", Explains::kTimeouts, Node::kMayLead),

    // Rejected requests. Elections cause some rejections, but no rejection causes an election.
    Row(Kind::kInternalErrors, "INTERNAL ERRORS", Explains::kTimeouts, Node::kPoorLeader),
    Row(Kind::kNoQuorum, "NO QUORUM", Explains::kTimeouts, Node::kPoorLeader),
    Row(Kind::kOverloaded, "OVERLOADED", Explains::kTimeouts, Node::kPoorLeader),
    Row(Kind::kReadsRejected, "READS REJECTED", Explains::kTimeouts, Node::kPoorLeader),
    Row(Kind::kConnectionLimit, "CONNECTION LIMIT", Explains::kNothing, Node::kPoorLeader),
    Row(Kind::kSessionLimit, "SESSION LIMIT", Explains::kNothing, Node::kMayLead),
    Row(Kind::kLeaseLimit, "LEASE LIMIT", Explains::kNothing, Node::kMayLead),
    Row(Kind::kIdempotencyLimit, "IDEMPOTENCY LIMIT", Explains::kNothing, Node::kMayLead),
    Row(Kind::kWatchLimit, "WATCH LIMIT", Explains::kNothing, Node::kMayLead),
    Row(Kind::kScanLimit, "SCAN LIMIT", Explains::kNothing, Node::kMayLead),
    Row(Kind::kHttpLimit, "HTTP LIMIT", Explains::kNothing, Node::kMayLead),
    Row(Kind::kEtcdLimit, "ETCD LIMIT", Explains::kNothing, Node::kMayLead),
    Row(Kind::kUpgradePending, "UPGRADE PENDING", Explains::kNothing, Node::kMayLead),
    Row(Kind::kQuota, "QUOTA", Explains::kNothing, Node::kMayLead),
    Row(Kind::kTlsFailures, "TLS FAILURES", Explains::kNothing, Node::kPoorLeader),
    Row(Kind::kLoginFailures, "LOGIN FAILURES", Explains::kNothing, Node::kMayLead),
    Row(Kind::kDenied, "DENIED", Explains::kNothing, Node::kMayLead),
    Row(Kind::kWrongClients, "WRONG CLIENTS", Explains::kNothing, Node::kMayLead),
    Row(Kind::kReadsCompacted, "READS COMPACTED", Explains::kNothing, Node::kMayLead),
    Row(Kind::kSlowClients, "SLOW CLIENTS", Explains::kNothing, Node::kMayLead),
    Row(Kind::kBadRequests, "BAD REQUESTS", Explains::kNothing, Node::kMayLead),

    // Configuration and maintenance
    Row(Kind::kFrozen, "FROZEN", Explains::kNothing, Node::kMayLead),
    Row(Kind::kHistoryBacklog, "HISTORY BACKLOG", Explains::kNothing, Node::kMayLead),
    Row(Kind::kHistoryLimit, "HISTORY LIMIT", Explains::kNothing, Node::kMayLead),
    Row(Kind::kHistoryOff, "HISTORY OFF", Explains::kNothing, Node::kMayLead),
    Row(Kind::kBackupOverdue, "BACKUP OVERDUE", Explains::kNothing, Node::kMayLead),
    Row(Kind::kGlobalWait, "GLOBAL WAIT", Explains::kNothing, Node::kMayLead),
    Row(Kind::kVersionHeld, "VERSION HELD", Explains::kNothing, Node::kMayLead),
    Row(Kind::kCertificate, "CERTIFICATE", Explains::kNothing, Node::kPoorLeader),
    Row(Kind::kClientCert, "CLIENT CERT", Explains::kNothing, Node::kMayLead),
    Row(Kind::kZoneMajority, "ZONE MAJORITY", Explains::kNothing, Node::kMayLead),
    Row(Kind::kLeaderPriority, "LEADER PRIORITY", Explains::kNothing, Node::kPoorLeader),

    // Only for incidents that have ended
    Row(Kind::kOutage, "OUTAGE", Explains::kNothing, Node::kMayLead),
    Row(Kind::kCrash, "CRASH", Explains::kNothing, Node::kMayLead),
    Row(Kind::kRestart, "RESTART", Explains::kNothing, Node::kMayLead),
    Row(Kind::kElection, "ELECTION", Explains::kNothing, Node::kMayLead),
};

constexpr bool ListsEveryKindInOrder() {
  std::size_t next = 0;
  for (const KindTraits& row : kKinds) {
    if (static_cast<std::size_t>(row.kind) != next++) return false;
  }
  return next == static_cast<std::size_t>(Kind::kCount);
}
static_assert(ListsEveryKindInOrder(), "kKinds needs one row for each Kind, in the enum's order");

}  // namespace

const KindTraits& TraitsOf(Kind kind) {
  return kKinds.at(static_cast<std::size_t>(kind));
}

const char* DisplayName(Kind kind) {
  return TraitsOf(kind).name;
}

}  // namespace quorate::diagnosis
