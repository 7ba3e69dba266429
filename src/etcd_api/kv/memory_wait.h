// Waits until a response can reserve its memory.
#pragma once

#include <functional>
#include <optional>

#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::kv {

// All waits of one object share a deadline. After it, each wait polls only once.
class MemoryWait {
 public:
  // Polls `reserve` until it succeeds or the deadline passes, and gives its last result to `done`.
  // Neither is called after the call has ended.
  void Start(const ExchangePtr& exchange, std::function<bool()> reserve,
             std::function<void(bool)> done);

 private:
  std::optional<Call::Clock::time_point> deadline_;
};

}  // namespace quorate::etcd_api::kv
