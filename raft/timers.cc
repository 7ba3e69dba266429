// Adjusts timers for slow disks, for slow links and for a clock that jumps backward.
#include <algorithm>

#include "raft/injected_bugs.h"
#include "raft/raft.h"

namespace quorate::raft {
namespace {

// The longest fsync that counts, in election timeouts. A longer one indicates a stalled disk or a
// suspended machine, not a slow disk.
constexpr int kMaxSyncTimeouts = 32;

}  // namespace

// The estimate decays slowly, because the next election may have to wait for an equally slow fsync.
void Raft::NoteSync(Duration took) {
  sync_time_ = std::max(std::min(took, kMaxSyncTimeouts * options_.election), sync_time_ / 2);
}

// If every fsync is slow, a pending one does not indicate a fault. A leader that stepped down for
// it would be replaced by one that does the same.
bool Raft::SyncIsLate(Time now) const {
  return now - outstanding_.front().waiting_since > 2 * sync_time_;
}

// An election needs two fsyncs in sequence: the candidate's own vote, then the other votes. A
// shorter timeout would never let it finish.
Duration Raft::VotingTime(Time now) const {
  const auto* candidate = std::get_if<Candidate>(&role_);
  const bool voting = !HardStateDurable() || (candidate != nullptr && !candidate->pre_vote);
  if (!voting) return Duration(0);
  QUORATE_INJECTED_BUG(kHastyElection) return Duration(0);
  const Duration waiting =
      outstanding_.empty() ? Duration(0) : now - outstanding_.front().waiting_since;
  return 2 * std::max(sync_time_, std::min(waiting, kMaxSyncTimeouts * options_.election));
}

// A link that a large append fills drops heartbeats too, and TCP can take longer than an election
// timeout to repeat one. The reply names no new round, so it confirms no read and no leader lease.
void Raft::OnAppendArriving(Time now, NodeId from) {
  NoteTime(now);
  if (from != leader() || now - leader_heard_ < 2 * options_.heartbeat) return;
  HearLeader(now);
  SendDurably(
      from, HeartbeatReply{round_answered_, Clock(now), disk_full_, StateNeededFrom(), Promise()});
}

void Raft::OnClockJump() {
  anchor_.reset();
  round_trip_ = {};
  ++clock_id_;
  StopPolls();
  clock_jumped_ = true;
  if (Leader* leader = AsLeader()) {
    for (Round& round : leader->rounds.in_flight) round.own_term = false;
    QUORATE_INJECTED_BUG(kLeaseAfterJump) return;
    leader->lease_until.reset();
  }
}

void Raft::NoteTime(Time now) {
  if (std::exchange(clock_jumped_, false)) RestartTimers(now);
}

// After a clock jump, the age of past events is unknown. Each one is treated as if it had just
// happened, so timers may fire late but never early.
void Raft::RestartTimers(Time now) {
  for (Outstanding& batch : outstanding_) batch.waiting_since = now;
  forwarded_.RestartTimers(now);
  WithholdVotesAfterStart(now);
  handed_over_.reset();
  abstains_until_ = Time::min();  // the exception, because it must stay bounded
  ResetElectionTimer(now);
  Leader* leader = AsLeader();
  if (leader == nullptr) return;
  leader->next_heartbeat = now;
  leader->transfer_deadline = now + options_.election;
  leader->rounds.last_confirmed.reset();
  for (Round& round : leader->rounds.in_flight) round.started = now;
  for (auto& [id, peer] : leader->peers) {
    peer.last_sent = peer.last_heard = peer.last_notice = peer.snapshot_since = now;
    peer.last_anchor_notice = now;
    peer.round_trip = {};
    peer.timed_round = 0;
    if (peer.commit_notice_due) peer.commit_notice_due = now;
  }
}

}  // namespace quorate::raft
