// The memory of one response that is being collected from pages.
//
// A response that cannot grow releases its records, so that the others can complete. It starts
// again when there is room for as much as it had reached. Large responses do so one at a time,
// because they would otherwise displace each other for ever. None of them waits for a reader
// meanwhile.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "src/memory/account.h"

namespace quorate::etcd_api::kv {

class ListMemory {
 public:
  static constexpr std::size_t kLargeBytes = std::size_t{2} << 20;

  // `restarted` is shared by all responses, and must outlive them. It is true while a large one is
  // being collected again.
  ListMemory(std::shared_ptr<memory::Account> account, bool& restarted)
      : charge_(std::move(account)), restarted_(restarted) {}
  ListMemory(ListMemory&&) = delete;
  ~ListMemory() { Settle(0); }

  // Returns false, and changes nothing, if the account has no room.
  [[nodiscard]] bool TryResize(std::size_t bytes);
  // Reserves `bytes` for another attempt.
  [[nodiscard]] bool TryRestart(std::size_t bytes);
  // Ends an attempt, of which `bytes` remain.
  void Settle(std::size_t bytes);

  std::size_t bytes() const { return bytes_; }

 private:
  memory::Charge charge_;
  bool& restarted_;
  bool owns_restart_ = false;
  std::size_t bytes_ = 0;
  std::size_t reserved_ = 0;
};

}  // namespace quorate::etcd_api::kv
