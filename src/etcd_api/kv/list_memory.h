// The memory of one response that is being collected from pages.
//
// A response that cannot grow releases its records, so that the others can complete. It starts
// again when there is room for as much as it had reached. Large responses do so one at a time,
// because they would otherwise displace each other for ever. None of them waits for a reader
// meanwhile.
//
// Modest and large responses each stop growing at a quarter of the pool. Their pages need memory at
// the client port, so responses that filled the pool would all wait for each other. The separate
// limits keep large responses from delaying modest ones. A caller that is a modest holder itself
// (memory/policy.h) may go beyond the limit, so that a crowd of other callers does not delay it.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>

#include "src/memory/acquire.h"

namespace quorate::etcd_api::kv {

class ListMemory {
 public:
  // What the responses of all threads share. It must outlive them.
  struct Shared {
    std::atomic<bool> restarted = false;  // a large response is being collected again
    std::atomic<std::size_t> modest_bytes = 0;
    std::atomic<std::size_t> large_bytes = 0;
  };

  ListMemory(std::shared_ptr<memory::Account> account, Shared& shared)
      : charge_(std::move(account)), shared_(shared) {}
  ListMemory(ListMemory&&) = delete;
  ~ListMemory() { Settle(0); }

  // Returns false, and changes nothing, if there is no room.
  [[nodiscard]] bool TryResize(std::size_t bytes);
  // The same, but it first uses up the call's reservation.
  [[nodiscard]] bool TryResize(std::size_t bytes, memory::Charge& reservation);
  // What another attempt must wait for: `bytes` in all, and more if the response may grow beyond
  // them. The result refers to this object.
  memory::Need NeedToRestart(std::size_t bytes, bool may_grow = true);
  void Restart(memory::Charge acquired);
  // Ends an attempt, of which `bytes` remain.
  void Settle(std::size_t bytes);
  // The response is complete.
  memory::Charge Take();

 private:
  bool AskBesideOthers(std::size_t bytes);
  std::size_t ModestLimit() const { return charge_.account()->modest_limit(); }
  std::atomic<std::size_t>& TotalFor(std::size_t bytes) const;
  void Add(memory::Charge more);
  memory::Charge Remove(std::size_t bytes);

  memory::Charge charge_;
  Shared& shared_;
  bool owns_restart_ = false;
  std::size_t reserved_ = 0;
};

}  // namespace quorate::etcd_api::kv
