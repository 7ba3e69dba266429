// Membership on a simulated node: peer handshakes, joining, removal and membership changes.
#include <utility>

#include "base/assert.h"
#include "tests/sim/node/node.h"

namespace quorate::sim {
namespace {

// Whether the node's directory belongs to an established cluster, or was created to join one.
bool IsSettled(const server::Replica& replica) {
  return replica.core().committed_configuration().established || !replica.IsFounder();
}

// Whether a bootstrapping directory is a member for `core`. `stranger` is the result for an unknown
// id.
bool KnowsAs(const raft::Raft& core, raft::NodeId id, const raft::Uuid& uuid, bool stranger) {
  const raft::Configuration& now = core.configuration();
  const raft::Member* member = now.Find(id);
  if (member == nullptr) return stranger;
  return member->uuid == uuid || (member->uuid.empty() && !now.established);
}

}  // namespace

// Replacing a data directory.

void Node::Vacate() {
  QUORATE_ASSERT(down(), "only a directory that is not in use is thrown away");
  Note("vacated");
  disk_.Wipe();
  bootstrapped_ = rotten_ = quarantined_ = rolled_back_ = denounced_ = leaves_ = removed_ = false;
  vacant_ = true;
  uuid_ = {};  // the next directory must not inherit this one's identity
  env_.invariants.OnRenew(id_);
}

void Node::Join() {
  QUORATE_ASSERT(vacant_, "only an empty directory joins");
  Note("joins");
  vacant_ = false;
  joins_ = true;
  Start();
}

// Handshakes.

// Models the handshake checks of both sides in src/server/peer.
bool Node::Greets(Node& peer) {
  if (core().committed_configuration().IsRetired(peer.uuid_)) return peer.LearnOfRemoval();
  // The peer connects in the other direction and reports the removal.
  if (peer.core().committed_configuration().IsRetired(uuid_)) return LearnOfRemoval();
  const bool strict = env_.plan.world_control == WorldControl::kOldGreeting;
  const bool welcome = IsSettled(*peer.replica_) && !strict;
  const bool trusted = IsSettled(*replica_) && !strict;
  return (welcome || KnowsAs(core(), peer.id_, peer.uuid_, /*stranger=*/false)) &&
         (trusted || KnowsAs(peer.core(), id_, uuid_, /*stranger=*/true));
}

bool Node::LearnOfRemoval() {
  OnLoop([this] { replica_->Removed("a peer knows that it has been removed"); });
  return false;
}

bool Node::Admits(Node& peer) {
  if (!up() || !peer.up()) return true;  // the message is from an earlier process
  // With fixed membership the handshake is skipped, so the core must be safe without it.
  if (env_.plan.newcomers > 0 && !Greets(peer)) return false;
  const Validation<> valid =
      evidence_.detector.ValidateBootHistory(peer.uuid_, peer.evidence_.boot_history);
  if (!valid) {
    peer.Denounced(valid.error());
    return false;
  }
  if (evidence_.detector.Remember(peer.uuid_, peer.evidence_.boot_history)) {
    Run(
        server::WorkerQueue::kPrepare,
        [this, text = evidence_.detector.Encode()] {
          static_cast<void>(directory_->WritePeers(text));
        },
        [] {});
  }
  replica_->OnPeerFeatures(peer.id_, raft::kFeatureVersion, peer.feature_version_);
  return true;
}

void Node::OnPeerLostEntries(raft::NodeId peer) {
  env_.on_denounced(peer, "it lacks entries that it had acknowledged");
}

void Node::Denounced(const std::string& why) {
  if (!up() || denounced_) return;
  if (!rolled_back_)
    Violate("only-older-images-are-denounced", "node " + std::to_string(id_) + ": " + why);
  denounced_ = true;
  OnLoop([this, why] { replica_->Quarantine(why); });
}

void Node::OnRemoved(const std::string& why) {
  Note("removed", why);
  if (!env_.invariants.roll().committed().IsRetired(uuid_)) {
    Violate("only-the-removed-leave", "node " + std::to_string(id_) + ": " + why);
  }
  leaves_ = true;
  env_.events.At(env_.events.now(), [this, life = life_] {
    if (life == life_) ShutDown();
  });
}

// Membership changes.

void Node::ChangeMembers(std::function<std::vector<raft::MemberChange>()> choose,
                         std::function<void(const Changed&)> reply) {
  OnLoop([this, choose = std::move(choose), reply = std::move(reply)] {
    const std::vector<raft::MemberChange> changes = choose();
    if (changes.empty()) return;
    const Changed changed = replica_->ChangeMembers(changes);
    reply(changed);
  });
}

}  // namespace quorate::sim
