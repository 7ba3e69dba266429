// Leader leases, which allow linearizable reads without a heartbeat round. A node that accepts a
// leader's message promises not to vote for a stated time, not even for itself. Once a majority has
// acknowledged a round, no other leader can commit until that time has passed since the round
// began.
//
// tests/model/leases checks these rules under every order of events.
#include <algorithm>

#include "base/situation.h"
#include "raft/injected_bugs.h"
#include "raft/raft.h"

namespace quorate::raft {
namespace {

// A node waits at least this long after each start before it votes. That keeps any promise of the
// previous process, even if it had another election timeout.
constexpr Duration kMaxPromise{500'000};

// The length of a promise on the leader's clock. That clock may be slow by rho while a voter's is
// fast by rho, so the result is slightly less than (1 - rho) / (1 + rho) of the promise.
constexpr Duration LeaseDuration(Duration promise) {
  return promise - (3 * promise + Duration(999)) / 1000;
}

}  // namespace

void Raft::HearLeader(Time now) {
  leader_heard_ = now;
  abstains_until_ = Time::min();
  votes_from_ = std::max(votes_from_, now + options_.election);
  QUORATE_INJECTED_BUG(kVoteForItself) return;
  ResetElectionTimer(now);
}

void Raft::WithholdVotesAfterStart(Time now) {
  leader_heard_ = now;
  votes_from_ = now + std::max(options_.election, kMaxPromise);
  QUORATE_INJECTED_BUG(kVoteAfterStart) votes_from_ = now;
}

// Only an election that a TimeoutNow has started overrides this.
bool Raft::WithholdsVotes(Time now) const {
  QUORATE_INJECTED_BUG(kVoteTooEarly) return now < votes_from_ - options_.election / 2;
  return now < votes_from_;
}

Duration Raft::Promise() const {
  return std::min(options_.election, kMaxPromise);
}

// The lease rests on the promises of the voters that acknowledged the round, because any election
// needs one of them. It counts from the start of the round, because a reply does not say when it
// was sent. It also requires a committed entry of this term. Before that, an earlier leader may
// have committed entries that this leader does not know to be committed.
void Raft::ExtendLease(Time now, const Round& round) {
  Leader& leader = *AsLeader();
  bool known = round.own_term && ServesReads();
  QUORATE_INJECTED_BUG(kLeaseBeforeNoop) known = true;
  if (!options_.lease_reads || leader.lease_given_up || !known) return;
  Duration promise = kMaxPromise;
  for (const auto& [id, peer] : leader.peers) {
    const bool counts = peer.round >= round.number && configuration().voters.Contains(id);
    if (counts) promise = std::min(promise, peer.withholds);
  }
  leader.lease_until = round.started + LeaseDuration(promise);
  QUORATE_INJECTED_BUG(kLeaseFromAnswer) leader.lease_until = now + LeaseDuration(promise);
}

// A leader that does not vote has no lease, because a sole voter campaigns as soon as it starts.
std::optional<Index> Raft::CommittedUnderLease(Time now) const {
  const Leader* leader = AsLeader();
  const bool holds = leader != nullptr && leader->lease_until && now < *leader->lease_until;
  QUORATE_SITUATION_IF("leader-lease-read", holds);
  QUORATE_SITUATION_IF("leader-lease-expired", !holds && leader != nullptr && leader->lease_until);
  return holds && Votes() ? std::optional(commit_) : std::nullopt;
}

// The target's election overrides the voters' promises, and the message may be delayed. The leader
// therefore gives up its lease for the rest of the term, even if the transfer fails.
void Raft::TellToCampaign(NodeId to) {
  QUORATE_SITUATION_IF("leader-lease-given-up", AsLeader()->lease_until.has_value());
  Send(to, TimeoutNow{});
  QUORATE_INJECTED_BUG(kLeaseAfterTransfer) return;
  AsLeader()->lease_given_up = true;
  AsLeader()->lease_until.reset();
}

}  // namespace quorate::raft
