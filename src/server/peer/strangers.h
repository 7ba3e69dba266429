// Remembers strangers for the log and for `quorate doctor`. A stranger is a process that claims to
// be a member, but belongs to another cluster or does not answer at that member's address.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "raft/types.h"

namespace quorate::server {

struct Stranger {
  raft::NodeId claims = raft::kNoNode;
  std::uint64_t boot_id = 0;
  std::string address;  // its own peer address, or its host if it does not say
  std::string reason;
  bool certain = false;  // false if it may be the member, behind a firewall or stale DNS
  raft::Time seen{0};
  raft::Time logged{0};
};

// Event loop thread only.
class Strangers {
 public:
  // Returns true if the stranger should be logged now.
  bool Record(Stranger stranger, raft::Time now);
  // The process has turned out to be a member.
  void Forget(std::uint64_t boot_id);
  // Forgets the strangers that have stopped dialling.
  void Sweep(raft::Time now);
  const std::vector<Stranger>& recent() const { return recent_; }

 private:
  std::vector<Stranger> recent_;
};

}  // namespace quorate::server
