// Keeps a write that may return values out of the log until there is room for its result.
//
// The write's allowance bounds its result. Most results are far smaller, and charging the bounds
// would fill a small pool and reject requests. A bound is therefore only *promised*: it counts
// against further writes, and against nothing else. If the free memory covers no further promise,
// a connection's writes reserve their bounds like reads, one at a time.
#pragma once

#include <cstddef>
#include <functional>
#include <utility>

#include "src/server/scheduler/write_scheduler.h"

namespace quorate::server {

class Client;
class ReplyMemory;
struct PendingRequest;

// For the event loop's thread. The arguments must outlive it.
class ResultGate {
 public:
  // `on_room` is called when a paused write has got its reservation.
  ResultGate(WriteScheduler& scheduler, ReplyMemory& replies, std::size_t& promised_bytes,
             std::function<void()> on_room)
      : scheduler_(scheduler),
        replies_(replies),
        promised_bytes_(promised_bytes),
        on_room_(std::move(on_room)) {}

  // May lower the allowance and the budget. If it returns false, pause the write and ask again.
  bool Admit(PendingRequest& pending, WriteScheduler::Start& start);
  // Call it when the write has been deferred.
  static void Release(PendingRequest& pending);

 private:
  void Promise(PendingRequest& pending, std::size_t bytes);
  bool AskToPromise(Client& client, std::size_t bytes);
  bool MustDrainRequests(const Client& client, std::size_t bytes) const;
  bool Reserve(PendingRequest& pending, std::size_t bytes);

  WriteScheduler& scheduler_;
  ReplyMemory& replies_;
  std::size_t& promised_bytes_;  // to all connections
  std::function<void()> on_room_;
};

}  // namespace quorate::server
