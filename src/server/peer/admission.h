// Decides which process counts as a member: the one that answers at the member's address.
//
// A hello cannot prove that, because a copy of a member has the same data directory and TLS
// certificate. Every node dials every member, and each reply carries the boot ID of the process
// that answered. A hello with that boot ID is *confirmed*. Any other hello is held until the dial
// has had its time, and changes nothing meanwhile.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "src/server/peer/handshake.h"

namespace quorate::server {

// Covers a dial that is timing out at a dead address, and another at the next address.
inline constexpr std::chrono::seconds kMaxHelloHold{3};

// Does no I/O. Event loop thread only.
class PeerAdmission {
 public:
  PeerAdmission(raft::NodeId id, const raft::Uuid& uuid, raft::Time now)
      : id_(id), uuid_(uuid), started_(now) {}

  // A node of this cluster has answered as `member` at one of that member's addresses.
  void OnAnswer(raft::NodeId member, std::uint64_t boot_id) { answered_[member] = boot_id; }
  void OnAdmitted(const peer::PeerHello& hello);
  void Forget(raft::NodeId member) { answered_.erase(member); }

  bool IsConfirmed(const peer::PeerHello& hello, const RollbackDetector& seen) const;
  // True if this node may have missed a membership change. Only such a node dials the address that
  // an unconfirmed sender announces.
  bool MayBeOutdated(const KnownMembers& known, raft::Time now) const;

 private:
  const raft::NodeId id_;
  const raft::Uuid uuid_;
  const raft::Time started_;
  std::map<raft::NodeId, std::uint64_t> answered_;
  raft::Index newest_configuration_ = 0;  // of any admitted member
};

// The highest index at which the sender's configuration can have been written.
raft::Index ConfigurationIndexBound(const peer::PeerHello& hello);
// True if the sender's configuration can be one that this node has missed.
bool HasLaterConfiguration(const peer::PeerHello& hello, const KnownMembers& known);

// The rejection of a hello that was never confirmed. `dialled` is empty if the sender is unknown.
// `duplicate` says that another process answers there.
HandshakeRejection DescribeUnconfirmed(const peer::PeerHello& hello, const std::string& dialled,
                                       bool duplicate);
// The advice that the sender of `hello` appends to such a rejection. Empty for other refusals.
std::string AdviceForUnconfirmed(peer::Refusal refusal, const peer::PeerHello& hello,
                                 const PeerIdentity& self, const KnownMembers& known);

}  // namespace quorate::server
