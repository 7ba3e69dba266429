#include "tests/sim/plan/controls.h"

#include <algorithm>
#include <array>

#include "raft/injected_bugs.h"

namespace quorate::sim {
namespace {

using raft::InjectedBug;

constexpr std::array kControls = {
    ControlCase{"ack-before-sync", "entries count as durable before fsync",
                InjectedBug::kAckBeforeSync, WorldControl::kNone, Profile::kGeneral, 20},
    ControlCase{"vote-not-persisted", "a vote is sent before it is durable",
                InjectedBug::kVoteNotPersisted, WorldControl::kNone, Profile::kGeneral, 20},
    ControlCase{"old-version-kept", "a leader proposes commands below the minimum feature version",
                InjectedBug::kOldVersionKept, WorldControl::kNone, Profile::kGeneral, 20},
    ControlCase{"read-before-noop",
                "a leader serves reads before an entry of its term has committed",
                InjectedBug::kReadBeforeNoop, WorldControl::kNone, Profile::kLeaderChanges, 100},
    ControlCase{"reused-read-id", "a forwarded read is retried with the same ID",
                InjectedBug::kReusedReadId, WorldControl::kNone, Profile::kReordering, 200},
    ControlCase{"answer-of-other-batch", "the answer for one forwarded read completes another",
                InjectedBug::kAnswerOfOtherBatch, WorldControl::kNone, Profile::kReordering, 100},
    ControlCase{"pair-with-learner", "the leader and a learner count as a quorum",
                InjectedBug::kPairWithLearner, WorldControl::kNone, Profile::kScripts, 20,
                Script::kLeaderWithLearner},
    ControlCase{"pair-of-any-voters", "the leader and one voter count as a quorum of five",
                InjectedBug::kPairOfAnyVoters, WorldControl::kNone, Profile::kScripts, 20,
                Script::kLeaderWithVoter},
    ControlCase{"pair-in-one-half",
                "the leader and one voter need a majority of only half of a joint configuration",
                InjectedBug::kPairInOneHalf, WorldControl::kNone, Profile::kScripts, 20,
                Script::kUncommittedChange},
    ControlCase{"pair-before-noop",
                "the leader and one voter confirm reads before the term's first commit",
                InjectedBug::kPairBeforeNoop, WorldControl::kNone, Profile::kLeaderChanges, 100},
    ControlCase{"pair-with-impostor", "the read request of a replaced data directory counts",
                InjectedBug::kPairWithImpostor, WorldControl::kNone, Profile::kScripts, 20,
                Script::kReplacedBesideOldLeader},
    ControlCase{"token-ends-any-wait", "a waiting read is served without a proof of its age",
                InjectedBug::kTokenEndsAnyWait, WorldControl::kNone, Profile::kLeaderChanges, 50},
    ControlCase{"in-flight-round-ack", "acks of an earlier heartbeat round confirm a read",
                InjectedBug::kInFlightRoundAck, WorldControl::kNone, Profile::kLeaderChanges, 100},
    ControlCase{"unverified-commit",
                "a heartbeat's commit index is trusted beyond the verified prefix",
                InjectedBug::kUnverifiedCommit, WorldControl::kNone, Profile::kReordering, 100},
    ControlCase{"token-by-position", "durability is reported by (term, index) alone",
                InjectedBug::kTokenByPosition, WorldControl::kNone, Profile::kSlowTails, 200},
    ControlCase{"no-dedupe", "a retried write of a session is executed again", InjectedBug::kNoDedupe,
                WorldControl::kNone, Profile::kGeneral, 20},
    ControlCase{"dedupe-by-highest-seq", "a session's writes up to the last seq count as executed",
                InjectedBug::kDedupeByHighestSeq, WorldControl::kNone, Profile::kGeneral, 20},
    ControlCase{"session-expires-early", "the leader's stamps run ahead of time",
                InjectedBug::kSessionExpiresEarly, WorldControl::kNone, Profile::kGeneral, 50},
    ControlCase{"old-deadline-counts", "a key expires at a deadline that was replaced",
                InjectedBug::kOldDeadlineCounts, WorldControl::kNone, Profile::kGeneral, 20},
    ControlCase{"keys-never-expire", "the leader never expires keys",
                InjectedBug::kKeysNeverExpire, WorldControl::kNone, Profile::kGeneral, 20},
    ControlCase{"wrong-error-class",
                "a write with an unknown outcome is reported as not executed when leadership is lost",
                InjectedBug::kWrongErrorClass, WorldControl::kNone, Profile::kLeaderChanges, 50},
    ControlCase{"cut-unflushed", "the log is compacted up to the applied index, not the flushed one",
                InjectedBug::kCutUnflushed, WorldControl::kNone, Profile::kSnapshots, 20},
    ControlCase{"apply-undurable",
                "committed entries are applied before this node's own log has them",
                InjectedBug::kApplyUndurable, WorldControl::kNone, Profile::kGeneral, 50},
    ControlCase{"install-not-atomic",
                "a snapshot becomes the database before it is fsynced and verified",
                InjectedBug::kInstallNotAtomic, WorldControl::kNone, Profile::kSnapshots, 200},
    ControlCase{"old-snapshot", "a snapshot older than the committed log is still installed",
                InjectedBug::kOldSnapshot, WorldControl::kNone, Profile::kSnapshots, 200},
    ControlCase{"trust-page-cache",
                "opening the log treats data in the page cache as durable",
                InjectedBug::kTrustPageCache, WorldControl::kNone, Profile::kCrashes, 100},
    ControlCase{"anchor-any-term",
                "a leader issues anchors before an entry of its term has committed",
                InjectedBug::kAnchorAnyTerm, WorldControl::kNone, Profile::kLeaderChanges, 100},
    ControlCase{"anchor-short-quorum", "anchors are issued one ack short of a quorum",
                InjectedBug::kAnchorShortQuorum, WorldControl::kNone, Profile::kLeaderChanges, 100},
    ControlCase{"anchor-late-clocks", "anchors use clocks read after their heartbeat round began",
                InjectedBug::kAnchorLateClocks, WorldControl::kNone, Profile::kLeaderChanges, 100},
    ControlCase{"anchor-unapplied", "an anchor bounds the age of a state that has not applied it",
                InjectedBug::kAnchorUnapplied, WorldControl::kNone, Profile::kLeaderChanges, 20},
    ControlCase{"last-contact", "the staleness bound is the time since the last leader contact",
                InjectedBug::kLastContact, WorldControl::kNone, Profile::kLeaderChanges, 20},
    ControlCase{"poll-in-flight", "a poll that was sent before a read confirms it",
                InjectedBug::kPollInFlight, WorldControl::kNone, Profile::kLeaderChanges, 50},
    ControlCase{"poll-follower-commit", "followers answer polls with their commit index",
                InjectedBug::kPollFollowerCommit, WorldControl::kNone, Profile::kLeaderChanges, 20},
    ControlCase{"poll-before-noop", "a leader answers polls with its commit index too early",
                InjectedBug::kPollBeforeNoop, WorldControl::kNone, Profile::kLeaderChanges, 100},
    ControlCase{"poll-any-commit", "a leader's answer counts although the asker is behind it",
                InjectedBug::kPollAnyCommit, WorldControl::kNone, Profile::kLeaderChanges, 20},
    ControlCase{"poll-any-term", "a leader's answer to a poll covers voters of later terms",
                InjectedBug::kPollAnyTerm, WorldControl::kNone, Profile::kScripts, 20,
                Script::kFollowerBetweenLeaders},
    ControlCase{"poll-learner-counts", "a learner counts its own answer to a poll",
                InjectedBug::kPollLearnerCounts, WorldControl::kNone, Profile::kScripts, 20,
                Script::kLeaderWithLearner},
    ControlCase{"poll-outgoing-only", "a poll needs only the outgoing half of a joint configuration",
                InjectedBug::kPollOutgoingOnly, WorldControl::kNone, Profile::kScripts, 20,
                Script::kStalledInJoint},
    ControlCase{"poll-newest-voters", "a poll counts the voters of an uncommitted configuration",
                InjectedBug::kPollNewestVoters, WorldControl::kNone, Profile::kScripts, 20,
                Script::kUncommittedChange},
    ControlCase{"poll-any-directory", "a new data directory answers a poll for the old one",
                InjectedBug::kPollAnyDirectory, WorldControl::kNone, Profile::kScripts, 20,
                Script::kRejoinedBesideOldMember},
    ControlCase{"poll-other-process", "answers to the polls of an earlier process count",
                InjectedBug::kPollOtherProcess, WorldControl::kNone, Profile::kLeaderChanges, 200},
    ControlCase{"poll-never-useful", "distant nodes wait for the leader instead of polling",
                InjectedBug::kPollNeverUseful, WorldControl::kNone, Profile::kRegions, 20},
    ControlCase{"late-answer-forgotten", "only the last attempt of a forwarded read is answered",
                InjectedBug::kLateAnswerForgotten, WorldControl::kNone, Profile::kRegions, 20},
    ControlCase{"commit-not-announced", "followers learn of a commit with the next heartbeat",
                InjectedBug::kCommitNotAnnounced, WorldControl::kNone, Profile::kRegions, 20},
    ControlCase{"found-by-majority", "a majority bootstraps a cluster, ignoring the other nodes' state",
                InjectedBug::kFoundByMajority, WorldControl::kNone, Profile::kHistories, 100},
    ControlCase{"indexes-again", "a restored cluster reuses the indexes after its backup",
                InjectedBug::kIndexesAgain, WorldControl::kNone, Profile::kHistories, 50},
    ControlCase{"hasty-election", "election timeouts ignore fsync latency",
                InjectedBug::kHastyElection, WorldControl::kNone, Profile::kHistories, 100},
    ControlCase{"voters-in-one-step", "voters change without a joint configuration",
                InjectedBug::kVotersInOneStep, WorldControl::kNone, Profile::kMembers, 1000},
    ControlCase{"finished-too-early", "the final configuration does not wait for the joint one",
                InjectedBug::kFinishedTooEarly, WorldControl::kNone, Profile::kMembers, 1000},
    ControlCase{"removed-leader-counts", "a non-voting leader counts itself in a quorum",
                InjectedBug::kRemovedLeaderCounts, WorldControl::kNone, Profile::kMembers, 1000},
    ControlCase{"inherited-progress",
                "a new data directory inherits the old one's acknowledgements",
                InjectedBug::kInheritedProgress, WorldControl::kNone, Profile::kMembers, 1000},
    ControlCase{"replaced-in-place",
                "a voter's data directory changes in one entry, within the same majority",
                InjectedBug::kReplacedInPlace, WorldControl::kNone, Profile::kMembers, 1000},
    ControlCase{"hasty-change", "a single voter changes before the term's first entry has committed",
                InjectedBug::kHastyChange, WorldControl::kNone, Profile::kMembers, 1000},
    ControlCase{"only-voters-campaign",
                "the only node with the newest log can neither campaign nor vote for others",
                InjectedBug::kOnlyVotersCampaign, WorldControl::kNone, Profile::kScripts, 20,
                Script::kLeaderDemotedAndKilled},
    ControlCase{"lease-from-answer", "a lease starts at a reply, not at the start of the heartbeat round",
                InjectedBug::kLeaseFromAnswer, WorldControl::kNone, Profile::kLeases, 500},
    ControlCase{"lease-after-transfer", "a lease is used after a TimeoutNow",
                InjectedBug::kLeaseAfterTransfer, WorldControl::kNone, Profile::kLeases, 100},
    ControlCase{"lease-before-noop",
                "a lease is used before an entry of the leader's term has committed",
                InjectedBug::kLeaseBeforeNoop, WorldControl::kNone, Profile::kLeases, 100},
    ControlCase{"lease-after-jump", "a lease survives a backward jump of the leader's clock",
                InjectedBug::kLeaseAfterJump, WorldControl::kNone, Profile::kLeases, 50},
    ControlCase{"vote-after-start", "a restarted node votes immediately", InjectedBug::kVoteAfterStart,
                WorldControl::kNone, Profile::kLeases, 1500},
    ControlCase{"vote-for-itself", "a candidate does not withhold its own vote",
                InjectedBug::kVoteForItself, WorldControl::kNone, Profile::kLeases, 100},
    ControlCase{"vote-too-early", "votes are withheld for half the promised time",
                InjectedBug::kVoteTooEarly, WorldControl::kNone, Profile::kLeases, 100},
    ControlCase{"old-read-clock",
                "lease reads use a clock reading from before a pause",
                InjectedBug::kNone, WorldControl::kOldReadClock, Profile::kLeases, 100},
    ControlCase{"old-vote-clock",
                "a voter timestamps messages with a clock reading from before a pause",
                InjectedBug::kNone, WorldControl::kOldVoteClock, Profile::kLeases, 1000},
    ControlCase{"wild-lease-clocks",
                "clock rates differ by 20% (violates the assumption of leases)", InjectedBug::kNone,
                WorldControl::kWildClocks, Profile::kLeases, 2000},
    ControlCase{"old-greeting", "nodes reject the handshake of members they do not know yet",
                InjectedBug::kNone, WorldControl::kOldGreeting, Profile::kMembers, 1000},
    ControlCase{"wild-clocks",
                "clock rates differ by 20% (exceeds the drift bound rho)",
                InjectedBug::kNone, WorldControl::kWildClocks, Profile::kLeaderChanges, 20},
    ControlCase{"lying-disk", "the disk acknowledges fsync without persisting data (tests the crash checks)",
                InjectedBug::kNone, WorldControl::kLyingDisk, Profile::kGeneral, 20},
    ControlCase{"stale-read", "a strong read returns an older value (tests the history check)",
                InjectedBug::kNone, WorldControl::kStaleRead, Profile::kGeneral, 20},
    ControlCase{"needless-refusal",
                "bounded reads that could be served are rejected (tests the rejection audit)",
                InjectedBug::kNone, WorldControl::kNeedlessRefusal, Profile::kGeneral, 20},
    ControlCase{"forgotten-flush",
                "eventual reads after a restart are served unchecked (tests that check)",
                InjectedBug::kNone, WorldControl::kForgottenFlush, Profile::kGeneral, 100},
    ControlCase{"torn-snapshot",
                "a snapshot is sent without checking that its content matches its position",
                InjectedBug::kNone, WorldControl::kTornSnapshot, Profile::kSnapshots, 50},
    ControlCase{"watch-gap",
                "a restarted node claims to have the watch history from before its start",
                InjectedBug::kWatchGap, WorldControl::kNone, Profile::kGeneral, 20},
    ControlCase{"watch-twice", "watches resume one entry too early", InjectedBug::kWatchTwice,
                WorldControl::kNone, Profile::kGeneral, 20},
    ControlCase{"blind-put-under-prefix", "a put under the prefix keeps no previous record",
                InjectedBug::kBlindPutUnderPrefix, WorldControl::kNone, Profile::kPastReads, 20},
    ControlCase{"floor-rows-removed", "the changes at the floor are removed too",
                InjectedBug::kFloorRowsRemoved, WorldControl::kNone, Profile::kPastReads, 20},
    ControlCase{"floor-rises-early", "the floor rises after half of the retention",
                InjectedBug::kFloorRisesEarly, WorldControl::kNone, Profile::kPastReads, 20},
    ControlCase{"no-floor-after-restore", "a restore leaves the floor unchanged",
                InjectedBug::kNoFloorAfterRestore, WorldControl::kNone, Profile::kPastReads, 50},
    ControlCase{"history-hides-early-writes", "history begins at index 1 after keys were written",
                InjectedBug::kHistoryHidesEarlyWrites, WorldControl::kNone, Profile::kPastReads, 20},
    ControlCase{"early-progress", "a page of history rows reports progress beyond its end",
                InjectedBug::kEarlyProgress, WorldControl::kNone, Profile::kPastReads, 20},
    ControlCase{"unchanged-misses-inserts", "a transaction misses inserts into its range",
                InjectedBug::kUnchangedMissesInserts, WorldControl::kNone, Profile::kPastReads, 20},
    ControlCase{"lease-ends-early", "a keep-alive does not extend the lease of keys",
                InjectedBug::kLeaseEndsEarly, WorldControl::kNone, Profile::kPastReads, 20},
    ControlCase{"leases-never-expire", "the leader never expires the leases of keys",
                InjectedBug::kLeasesNeverExpire, WorldControl::kNone, Profile::kPastReads, 20},
    ControlCase{"wiped-voter",
                "a replaced data directory claims the UUID of the old one (tests that identity matters)",
                InjectedBug::kNone, WorldControl::kWipedVoter, Profile::kGeneral, 300},
};

// What is left is what the mistake needs to show: only strong reads, so that nothing but leases can
// go wrong, and leaders that lose touch while somebody else could be elected.
void FavourMistake(const ControlCase& control, Plan& plan) {
  const auto weigh = [&plan](Fault fault, std::uint32_t weight) {
    plan.faults.weights[static_cast<std::size_t>(fault)] = weight;
  };
  plan.clients.weak_share = 0;
  weigh(Fault::kIsolateLeader, 4);
  weigh(Fault::kHeal, 8);
  const bool jumps = control.control == InjectedBug::kLeaseAfterJump;
  weigh(Fault::kClockBack, 0);
  weigh(Fault::kSuspendLeader, jumps ? 12 : 0);
  if (jumps) plan.faults.mean = plan.raft.election * 3;  // the others need time to elect a leader
  if (control.control == InjectedBug::kVoteAfterStart) {
    weigh(Fault::kKill, 12);
    plan.faults.mean = plan.raft.election / 4;
  }
  if (control.control == InjectedBug::kLeaseFromAnswer) {
    // Answers wait for a leader that is stopped until another has been elected.
    weigh(Fault::kPause, 24);
    plan.faults.mean = plan.raft.election * 2;
    plan.faults.pause_max = plan.raft.election * 4;
  }
  const bool old_vote_clock = control.world_control == WorldControl::kOldVoteClock;
  if (old_vote_clock || control.control == InjectedBug::kVoteForItself) {
    // The lease must rest on one follower, and nothing else may end it first.
    weigh(Fault::kLeaderAndVictim, 24);
    weigh(Fault::kTransfer, 0);
    weigh(Fault::kKill, 0);
  }
  if (old_vote_clock) {
    weigh(Fault::kPause, 30);
    plan.faults.mean = plan.raft.election / 4;
    plan.clients.write_share = 0.005;
  }
  if (control.world_control == WorldControl::kOldReadClock) {
    weigh(Fault::kPause, 12);
    plan.faults.pause_max = plan.raft.election * 6;
  }
}

// Polls confirm most reads.
void FavourPolls(InjectedBug bug, Plan& plan) {
  const auto weigh = [&plan](Fault fault, std::uint32_t weight) {
    plan.faults.weights[static_cast<std::size_t>(fault)] = weight;
  };
  plan.raft.polling = raft::Polling::kAlways;
  plan.clients.weak_share = 0;
  if (bug == InjectedBug::kPollOtherProcess) {
    // Answers outlive short processes, which all number their polls from 1.
    plan.network.ordered_lanes = false;
    plan.network.straggle = 0.3;
    plan.network.straggle_max = plan.raft.election * 2;
    plan.faults.mean = plan.raft.election / 2;
    plan.faults.outage_max = Millis(10);
    weigh(Fault::kKill, 60);
  }
}

}  // namespace

std::span<const ControlCase> AllControls() {
  return kControls;
}

const ControlCase* FindControl(std::string_view name) {
  const auto it = std::find_if(kControls.begin(), kControls.end(),
                               [name](const ControlCase& control) { return control.name == name; });
  return it == kControls.end() ? nullptr : &*it;
}

Plan MakePlan(std::uint64_t seed, const ControlCase& control) {
  Plan plan = MakeBasePlan(seed, control.profile);
  plan.bug = control.control;
  plan.script = control.script;
  plan.world_control = control.world_control;
  // The seed budgets were measured with buffered writes, and kTrustPageCache needs the page cache.
  plan.disk.direct_writes = plan.disk.reserves = false;
  if (control.profile != Profile::kLeases) plan.raft.lease_reads = false;  // rounds are to be had
  const auto favour = [&plan](Fault fault) {
    plan.faults.weights[static_cast<std::size_t>(fault)] = 10;
  };
  if (control.control == InjectedBug::kTrustPageCache) {
    plan.disk.forgets_unsynced = true;
    favour(Fault::kSyncError);
  }
  if (control.control == InjectedBug::kInstallNotAtomic) {
    plan.faults.weights[static_cast<std::size_t>(Fault::kPowerCut)] = 16;
    // The bug shows only if the power fails before the next flush replaces the installed file.
    plan.replica.flush_bytes = 16 << 10;
    plan.flush_mean = Seconds(2);
  }
  if (control.control == InjectedBug::kFoundByMajority) favour(Fault::kWipePair);
  if (control.control == InjectedBug::kIndexesAgain) favour(Fault::kRestore);
  if (control.control == InjectedBug::kNoFloorAfterRestore) favour(Fault::kRestore);
  if (control.control == InjectedBug::kOldVersionKept) plan.first_feature_version = 1;
  if (control.control == InjectedBug::kHastyElection) plan.slow_election = true;
  if (control.world_control == WorldControl::kWildClocks) plan.drift_ppm_max = 200'000;
  if (control.profile == Profile::kLeases) FavourMistake(control, plan);
  plan.raft.polling = raft::Polling::kNever;  // a poll would answer before the bug shows
  if (control.name.starts_with("poll-")) FavourPolls(control.control, plan);
  if (control.world_control == WorldControl::kTornSnapshot) plan.torn_snapshots = 0.5;
  const bool bounds =
      (control.world_control == WorldControl::kWildClocks && control.profile != Profile::kLeases) ||
      control.control == InjectedBug::kAnchorUnapplied || control.control == InjectedBug::kLastContact;
  if (bounds) plan.clients.weak_share = 0.8;
  const bool sessions = control.control == InjectedBug::kNoDedupe ||
                        control.control == InjectedBug::kDedupeByHighestSeq ||
                        control.control == InjectedBug::kSessionExpiresEarly;
  const bool keys = control.control == InjectedBug::kOldDeadlineCounts ||
                    control.control == InjectedBug::kKeysNeverExpire;
  if (sessions || keys) plan.clients.sessions = 3;
  if (keys) plan.clients.mortal_share = 0.5;
  if (control.world_control == WorldControl::kForgottenFlush) {
    // A node restarts soon, from a state that was flushed long ago.
    favour(Fault::kKill);
    plan.faults.outage_max = Millis(50);
    plan.flush_mean = Seconds(5);
    plan.clients.weak_share = 1;
    plan.clients.think_mean = Millis(5);
  }
  if (control.control == InjectedBug::kPairBeforeNoop) plan.nodes = 3;
  if (control.control == InjectedBug::kAnswerOfOtherBatch ||
      control.control == InjectedBug::kReusedReadId) {
    // A late answer must find a later request waiting.
    plan.clients.count = 6;
    plan.clients.write_share = 0.3;
    plan.network.straggle = 0.2;
  }
  if (control.world_control == WorldControl::kWipedVoter) {
    plan.nodes = 3;
    favour(Fault::kWipe);
    favour(Fault::kIsolate);
  }
  return plan;
}

}  // namespace quorate::sim
