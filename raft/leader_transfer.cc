// Leadership transfer (thesis 3.10). The leader stops accepting proposals, waits until the target
// has the whole log, and then sends it a TimeoutNow, which starts an election at once. The leader
// abandons a transfer that takes longer than an election timeout.
#include <algorithm>

#include "base/situation.h"
#include "raft/raft.h"

namespace quorate::raft {
namespace {

// A leader that gave way does not campaign for this many election timeouts. The others need at most
// two for each attempt.
constexpr int kAbstentionTimeouts = 6;

// Whether the member votes, and will still vote after the membership change in progress.
bool RemainsVoter(const VoterSet& voters, NodeId id) {
  return std::find(voters.incoming.begin(), voters.incoming.end(), id) != voters.incoming.end();
}

// A leader that has lost its state assumes the same of a peer until that peer has replied.
// Otherwise such nodes would transfer leadership to each other in circles.
bool HasState(const Progress& peer, bool leader_lost_state) {
  return peer.clock ? peer.state_needed_from == 0 : !leader_lost_state;
}

}  // namespace

// Returns the best successor, or kNoNode: the peer with the longest matching log among those that
// remain voters, have replied recently and have their state. With `takes_entries`, it must also be
// able to append entries.
NodeId Raft::LacksLeast(Time now, bool takes_entries) const {
  NodeId best = kNoNode;
  Index match = 0;
  for (const auto& [id, peer] : AsLeader()->peers) {
    const bool able = !takes_entries || (!peer.disk_full && peer.state != ProgressState::kSnapshot);
    const bool there =
        RemainsVoter(configuration().voters, id) && now - peer.last_heard < options_.election;
    if (!able || !there || !HasState(peer, !CanApply()) || peer.match < match) continue;
    best = id;
    match = peer.match;
  }
  return best;
}

// Returns the reason why `target` cannot become the leader, if there is one.
std::optional<ChangeError> Raft::HindersTransfer(Time now, NodeId target) const {
  if (configuration().Find(target) == nullptr) return ChangeError::kNoSuchMember;
  if (!RemainsVoter(configuration().voters, target)) return ChangeError::kNotVoter;
  const Progress& peer = AsLeader()->peers.at(target);
  if (now - peer.last_heard >= options_.election) return ChangeError::kUnresponsive;
  // Such a target would transfer leadership back at once, except to a node without state.
  const bool worse = !HasState(peer, !CanApply()) || (peer.disk_full && !disk_full_ && CanApply());
  if (worse || peer.state == ProgressState::kSnapshot) return ChangeError::kLagging;
  return std::nullopt;
}

std::variant<NodeId, ChangeRejection> Raft::TransferLeadership(Time now, NodeId target) {
  Leader* leader = AsLeader();
  if (leader == nullptr) return ChangeRejection{ChangeError::kNotLeader};
  if (target == kNoNode) target = LacksLeast(now, /*takes_entries=*/!disk_full_);
  if (target == kNoNode) return ChangeRejection{ChangeError::kUnresponsive};
  if (IsSelf(target) || target == leader->transfer_to || Leaves()) return target;
  if (leader->transfer_to != kNoNode) {
    return ChangeRejection{ChangeError::kTransferring, leader->transfer_to};
  }
  if (const auto error = HindersTransfer(now, target)) return ChangeRejection{*error, target};
  leader->transfer_to = target;
  leader->transfer_deadline = now + options_.election;
  leader->timeout_now_sent = false;
  return target;
}

// This node has the longest log, so it would win any election that it started. Its abstention is
// bounded, because the others may turn out to need that log.
void Raft::GiveWay(Time now, NodeId successor) {
  if (AsLeader() == nullptr || !AsLeader()->peers.contains(successor)) return;
  TellToCampaign(successor);
  handed_over_ = now;
  BecomeFollower(now, term(), kNoNode);
  abstains_until_ = now + kAbstentionTimeouts * options_.election;
}

bool Raft::HandingOver(Time now) const {
  // A leader with a full disk may keep trying indefinitely, so writes must not wait for it.
  if (const Leader* leader = AsLeader()) {
    return (leader->transfer_to != kNoNode || Leaves()) && !disk_full_;
  }
  return leader() == kNoNode && handed_over_ && now - *handed_over_ < options_.election;
}

void Raft::MaybeSendTimeoutNow() {
  Leader* leader = AsLeader();
  if (leader->transfer_to == kNoNode || leader->timeout_now_sent) return;
  const auto peer = leader->peers.find(leader->transfer_to);
  if (peer == leader->peers.end() || peer->second.match != log_.last()) return;
  QUORATE_SITUATION("leader-transfer");
  leader->timeout_now_sent = true;
  TellToCampaign(leader->transfer_to);
}

void Raft::Handle(Time now, NodeId from, const TimeoutNow&) {
  // Only the current leader may ask. PreVote is skipped, because the leader has verified the log.
  if (leader() == from && MayCampaign(now)) Campaign(now, /*pre_vote=*/false, /*transfer=*/true);
}

}  // namespace quorate::raft
