// A database that was damaged above a sound log. The node has forgotten no promise: it votes, takes
// entries and acknowledges them. Only its state is missing, and a snapshot brings that back.
#include "raft/raft.h"

namespace quorate::raft {
namespace {

// An offer may be lost, and fetching takes its time.
constexpr int kOfferEvery = 5;  // heartbeats

}  // namespace

// The snapshot that it needs is at this index or a later one: its log replays the rest. 0: none.
Index Raft::StateNeededFrom() const {
  return state_lost_ ? log_.start().index : 0;
}

// Its log may be the newest of all, so it may have to lead; but it can execute nothing.
void Raft::HandOverWithoutState(Time now) {
  if (!state_lost_ || AsLeader()->transfer_to != kNoNode) return;
  NodeId best = LacksLeast(now, /*takes_entries=*/true);
  // A leader with a full disk at least serves reads.
  if (best == kNoNode) best = LacksLeast(now, /*takes_entries=*/false);
  if (best != kNoNode) TransferLeadership(now, best);
}

// The leader's side: beside its entries, which go on.
void Raft::OfferState(Time now, NodeId id, Progress& peer) {
  if (peer.state_needed_from == 0 || now - peer.last_heard > options_.election) return;
  if (!kept_ || kept_->position.index < peer.state_needed_from) {
    if (!state_lost_) ready_.wants_snapshot = true;
    return;
  }
  if (now - peer.state_offered < options_.heartbeat * kOfferEvery) return;
  peer.state_offered = now;
  Send(id, SnapshotOffer{kept_->id, kept_->position});
}

}  // namespace quorate::raft
