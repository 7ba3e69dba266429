// Replication over slow and half-broken links. Silence does not prove a loss, because one entry can
// occupy a narrow link for seconds. The leader sends an entry again only after the follower has
// rejected an append or restarted, or after the connection has broken.
#include <algorithm>

#include "raft/injected_bugs.h"
#include "raft/raft.h"

namespace quorate::raft {
namespace {

// The leader asks about unacknowledged entries after this many heartbeats, or after two round trips
// if that is longer.
constexpr int kSilentHeartbeats = 5;
// Caps that time for long heartbeat intervals. The questions also show the transport whether the
// connection still delivers.
constexpr Duration kMaxAppendSilence{500'000};
// A leader that gave way does not campaign for this many election timeouts. The others need at most
// two for each attempt.
constexpr int kAbstentionTimeouts = 6;

}  // namespace

// The question is an empty append that follows everything sent so far. The follower rejects it if
// an entry was lost, and otherwise repeats its acknowledgement, which may have been lost instead.
void Raft::AskIfSilent(Time now, NodeId id, Progress& peer) {
  if (peer.state == ProgressState::kSnapshot || !LogReaches(peer)) return;
  const bool probing = peer.state == ProgressState::kProbe;
  const bool waiting = probing ? peer.probe_sent : peer.match + 1 < peer.next;
  const Duration silence =
      std::max(std::min(options_.heartbeat * kSilentHeartbeats, kMaxAppendSilence),
               2 * peer.round_trip.smallest());
  if (!waiting || now - peer.last_sent < (probing ? options_.heartbeat : silence)) return;
  QUORATE_INJECTED_BUG(kResendOnSilence) {
    return peer.BecomeProbe(probing ? peer.next : peer.match + 1);
  }
  SendAppend(now, id, peer, {});
}

void Raft::OnSnapshotProgress(Time now, NodeId id) {
  Leader* leader = AsLeader();
  if (leader != nullptr && leader->peers.contains(id)) leader->peers[id].snapshot_since = now;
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

}  // namespace quorate::raft
