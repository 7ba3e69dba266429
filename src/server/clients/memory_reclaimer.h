// Closes the connections that hold the most memory without using it, once memory is scarce.
// Rejecting their requests is not enough, because they may keep what they have indefinitely.
#pragma once

#include "raft/types.h"
#include "src/memory/pool.h"

namespace quorate::server {

class ClientRegistry;

// For the event loop's thread. The arguments must outlive it.
class MemoryReclaimer {
 public:
  MemoryReclaimer(const memory::Pool& pool, ClientRegistry& clients)
      : pool_(pool), clients_(clients) {}

  // Cheap enough for every pass of the loop. Returns true if it has tried to reclaim memory.
  bool OnPass() { return pool_.State(memory::Port::kNative).IsScarce() && Reclaim(); }

 private:
  bool Reclaim();

  const memory::Pool& pool_;
  ClientRegistry& clients_;
  raft::Time next_attempt_{0};
};

}  // namespace quorate::server
