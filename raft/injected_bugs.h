// Bugs that tests inject on purpose, to show that the checkers catch them. Most occurred in real
// systems. The test tools call them controls (`--control NAME`).
//
// Each bug is a separate statement beside the correct code, and a reader can skip it:
//
//   QUORATE_INJECTED_BUG(kVoteAfterStart) votes_from_ = now;
//
// The statement runs only in a test build (QUORATE_INJECT_BUGS), and only while a ScopedInjectedBug
// selects that bug. All other builds discard it.
#pragma once

#include <atomic>

namespace quorate::raft {

enum class InjectedBug {
  kNone,

  // ---- Durability and replication ----
  // Entries are acknowledged before they are durable.
  kAckBeforeSync,
  // A vote is sent before it is durable.
  kVoteNotPersisted,
  // A new leader proposes commands without raising an old feature version first.
  kOldVersionKept,
  // A heartbeat commits entries beyond the follower's verified prefix.
  kUnverifiedCommit,
  // Durability is tracked by (term, index) alone (ClickHouse Keeper #102629).
  kTokenByPosition,
  // The log is compacted up to the applied index instead of the flushed one.
  kCutUnflushed,
  // Committed entries are applied before they are durable on this node.
  kApplyUndurable,
  // Recovery assumes that everything in the page cache is on the disk.
  kTrustPageCache,
  // A snapshot is installed without being synced and verified.
  kInstallNotAtomic,
  // A snapshot that is older than the committed log is installed.
  kOldSnapshot,
  // A deposed leader reports its pending writes as not executed (RedisRaft #23).
  kWrongErrorClass,
  // Entries that are not acknowledged within five heartbeats are sent again.
  kResendOnSilence,
  // A disk that was full once counts as full until the node restarts.
  kDiskStaysFull,
  // A deposed leader keeps acknowledging entries as a follower, but never applies them.
  kFollowerStopsApplying,

  // ---- Reads and anchors ----
  // The leader serves reads before it commits in its term (etcd #7331).
  kReadBeforeNoop,
  // The leader serves strong reads without confirmation by a quorum.
  kUnconfirmedRead,
  // A forwarded read is retried under the same id (etcd #20418).
  kReusedReadId,
  // The answer for one batch of forwarded reads completes another batch.
  kAnswerOfOtherBatch,
  // A forwarded read is retried after a fixed time, and its earlier attempts are forgotten.
  kLateAnswerForgotten,
  // Followers learn of a commit only with the next append or heartbeat.
  kCommitNotAnnounced,
  // The leader and a learner count as a quorum.
  kPairWithLearner,
  // The leader and one other voter count as a quorum, however many voters there are.
  kPairOfAnyVoters,
  // The leader and one other voter need a majority of only the new half of a joint configuration.
  kPairInOneHalf,
  // The leader and one other voter confirm a read before the leader commits in its term.
  kPairBeforeNoop,
  // The read request of a replaced data directory counts toward a quorum.
  kPairWithImpostor,
  // A read that waits for confirmation is served once its token is applied, whatever its age bound.
  kTokenEndsAnyWait,
  // A round that started before a read confirms that read.
  kInFlightRoundAck,
  // Anchors are issued before the leader commits in its term.
  kAnchorAnyTerm,
  // Anchors are issued one acknowledgement short of a quorum.
  kAnchorShortQuorum,
  // Anchors use the clock readings from the end of their round.
  kAnchorLateClocks,
  // An anchor bounds the age of a state that has not applied its index.
  kAnchorUnapplied,
  // Staleness is the time since the last contact with the leader (Consul, rqlite).
  kLastContact,
  // The HTTP and etcd ports drop the session token from a read level.
  kIgnoredToken,
  // A restarted node serves reads before it has applied what it served before the restart.
  kReadsBeforeReplay,

  // ---- Polls ----
  // A poll that was sent before a read confirms that read.
  kPollInFlight,
  // Followers report their commit index instead of their last entry.
  kPollFollowerCommit,
  // A leader reports its commit index before it commits in its term.
  kPollBeforeNoop,
  // A leader's answer covers the voters although its commit index is ahead of the asker's.
  kPollAnyCommit,
  // A leader's answer covers voters of later terms.
  kPollAnyTerm,
  // A learner counts its own answer.
  kPollLearnerCounts,
  // The outgoing majority of a joint configuration is enough.
  kPollOutgoingOnly,
  // The voters are the incoming ones of the newest configuration, which may be uncommitted.
  kPollNewestVoters,
  // A new data directory answers for the old one with its id, even before it has caught up.
  kPollAnyDirectory,
  // An answer to an earlier process counts for the poll with the same number.
  kPollOtherProcess,
  // No node polls, however far away its leader is.
  kPollNeverUseful,

  // ---- Sessions, TTLs and watches ----
  // A retried session write is executed again (RedisRaft #13).
  kNoDedupe,
  // A transaction skips its remaining changes after an increment whose result is zero.
  kPartialTransaction,
  // Every write up to a session's highest sequence number counts as executed.
  kDedupeByHighestSeq,
  // The cluster clock runs twice as fast.
  kSessionExpiresEarly,
  // A key expires at a deadline that has been replaced.
  kOldDeadlineCounts,
  // The leader never proposes the expiry of keys.
  kKeysNeverExpire,
  // A leader that inherits a running cluster clock never looks for anything to expire.
  kExpiryStops,
  // A restarted node claims to know the changes from before its start.
  kWatchGap,
  // Watches resume one entry too early.
  kWatchTwice,

  // ---- History, range transactions and key leases ----
  // A put under the history prefix does not read the record that it replaces.
  kBlindPutUnderPrefix,
  // The changes at the floor are removed together with those below it (etcd #18089).
  kFloorRowsRemoved,
  // The floor rises after half of the retention.
  kFloorRisesEarly,
  // The first entry of a restored cluster leaves the floor unchanged.
  kNoFloorAfterRestore,
  // History begins at index 1 although keys were written before it was switched on.
  kHistoryHidesEarlyWrites,
  // A full page of history rows reports the applied index as its position (etcd #15220).
  kEarlyProgress,
  // `unchanged_since` ignores keys that were absent at its index.
  kUnchangedMissesInserts,
  // Every digest matches, so a transaction commits although a TTL that it used has changed.
  kUsedTtlIgnored,
  // A delete with max_deleted_bytes stops after the keys of one step, and reports success.
  kPartialRangeDelete,
  // A keep-alive reports success but leaves the lease's deadline unchanged.
  kLeaseEndsEarly,
  // The leader never proposes the expiry of leases.
  kLeasesNeverExpire,

  // ---- Allowances ----
  // Not a bug: some allowances are so small that ordinary commands are deferred.
  kSmallAllowances,
  // A command is executed and then reported as deferred, so the leader proposes it again.
  kDeferredTwice,
  // A command cannot use the allowance that the earlier commands of its chain left unspent.
  kNoCarryOver,

  // ---- The order of a client's writes ----
  // Not a bug: a node rejects some writes as if it were overloaded.
  kRandomRejections,
  // It does the same, and executes the later writes of their runs.
  kRunNotStopped,

  // ---- Bootstrap, elections and membership ----
  // A majority bootstraps a cluster without the other members.
  kFoundByMajority,
  // A restored cluster reuses the indexes that follow its backup.
  kIndexesAgain,
  // The election timeout ignores the duration of fsync.
  kHastyElection,
  // Voters change without a joint configuration.
  kVotersInOneStep,
  // The final configuration is appended before the joint one commits.
  kFinishedTooEarly,
  // A leader that is no longer a voter counts toward the quorum.
  kRemovedLeaderCounts,
  // A new data directory inherits the progress of the old one with its id.
  kInheritedProgress,
  // One entry replaces a voter's data directory.
  kReplacedInPlace,
  // A single voter changes before the leader commits in its term.
  kHastyChange,
  // A non-voter cannot campaign, even if only it has the newest log.
  kOnlyVotersCampaign,
  // A leader that has lost its quorum never steps down, and so keeps reporting that it is ready.
  kReadyWithoutQuorum,
  // A node ignores its stalled threads.
  kUnwatchedThreads,
  // A write is executed again, although its idempotency key has a stored result.
  kIgnoredIdempotencyKeys,
  // A separate value is swept although a past version refers to it.
  kEarlySweep,
  // A command reads through a view that a flush can expire, and then misses the keys in memory.
  kExpiredView,

  // ---- Global prefixes ----
  // A write follows its notice without waiting.
  kNoWaitAfterNotice,
  // A node reads locally although a write has been announced.
  kIgnoredNotice,
  // A node reads locally, however old its anchor is.
  kLocalAtAnyAge,
  // A node reads a key locally although the key can expire without a notice.
  kLocalExpiringKeys,
  // Range deletes are not announced.
  kUnannouncedRanges,

  // ---- Leader leases ----
  // A lease starts at the end of its round instead of the beginning.
  kLeaseFromAnswer,
  // A lease is used after a TimeoutNow.
  kLeaseAfterTransfer,
  // A lease is used before the leader commits in its term.
  kLeaseBeforeNoop,
  // A lease survives a backward jump of the leader's clock.
  kLeaseAfterJump,
  // A node votes immediately after a restart.
  kVoteAfterStart,
  // Votes are withheld only from requests that raise the voter's term.
  kVoteInSameTerm,
  // A node campaigns although it has just heard from the leader.
  kVoteForItself,
  // Votes are withheld for half of the promised time.
  kVoteTooEarly,
};

#ifdef QUORATE_INJECT_BUGS

// Activates one bug in all threads of the process for the lifetime of this object.
class ScopedInjectedBug {
 public:
  explicit ScopedInjectedBug(InjectedBug bug) : previous_(active_.exchange(bug)) {}
  ~ScopedInjectedBug() { active_ = previous_; }
  ScopedInjectedBug(const ScopedInjectedBug&) = delete;
  ScopedInjectedBug& operator=(const ScopedInjectedBug&) = delete;

  static InjectedBug active() { return active_.load(std::memory_order_relaxed); }

 private:
  static inline std::atomic<InjectedBug> active_ = InjectedBug::kNone;
  const InjectedBug previous_;
};

#define QUORATE_INJECTED_BUG(name) \
  if (::quorate::raft::ScopedInjectedBug::active() == ::quorate::raft::InjectedBug::name)

#else

// Never true. The statement is still compiled, so it cannot go out of date.
#define QUORATE_INJECTED_BUG(name) \
  if constexpr (::quorate::raft::InjectedBug::name == ::quorate::raft::InjectedBug::kNone)

#endif

}  // namespace quorate::raft
