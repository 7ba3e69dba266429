// A node whose database is lost or corrupt while its log is intact. It has lost no vote or entry,
// so it votes, appends and acknowledges as usual, until a snapshot restores its state.
#include <algorithm>

#include "raft/raft.h"

namespace quorate::raft {
namespace {

// An offer may be lost, so it is repeated, but not often, because fetching takes time.
constexpr int kOfferEvery = 5;  // heartbeats

}  // namespace

// Returns the lowest snapshot index from which the log can replay the rest, or 0 if no snapshot is
// needed.
Index Raft::StateNeededFrom() const {
  if (state_lost_) return log_.start().index;
  if (!damage_ || !(damage_->apply_stopped || damage_->wants_snapshot)) return 0;
  return std::max({log_.start().index, damage_->replays_from, Index{1}});
}

// Such a node may win an election because its log is the newest, but it cannot apply entries.
void Raft::HandOverWithoutState(Time now) {
  if (CanApply() || AsLeader()->transfer_to != kNoNode) return;
  NodeId best = LacksLeast(now, /*takes_entries=*/true);
  // A leader with a full disk at least serves reads.
  if (best == kNoNode) best = LacksLeast(now, /*takes_entries=*/false);
  if (best != kNoNode) TransferLeadership(now, best);
}

// The leader offers a snapshot while it continues to replicate entries to the peer.
void Raft::OfferState(Time now, NodeId id, Progress& peer) {
  if (peer.state_needed_from == 0 || now - peer.last_heard > options_.election) return;
  if (!kept_ || kept_->position.index < peer.state_needed_from) {
    if (CanApply()) ready_.wants_snapshot = true;
    return;
  }
  if (now - peer.state_offered < options_.heartbeat * kOfferEvery) return;
  peer.state_offered = now;
  Send(id, SnapshotOffer{kept_->id, kept_->position});
}

}  // namespace quorate::raft
