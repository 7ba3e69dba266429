// The one way to wait for memory. docs/internals/overload.md describes its place in a request.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "src/memory/account.h"

namespace boost::asio {
class io_context;
}

namespace quorate::memory {

class WaitQueue;

struct Need {
  std::shared_ptr<Account> account;
  std::size_t bytes = 0;
  std::chrono::steady_clock::time_point deadline{};
  // The memory that the waiter keeps meanwhile, such as a large request. Waiters that filled the
  // pool would wait for each other, so the wait fails at once if they keep too much together.
  std::size_t kept_bytes = 0;
  // A further condition, whose only effect may be to start a probation. If it becomes true without
  // a release, call Account::WakeWaiters().
  std::function<bool()> is_ready{};
};

// Names a wait in progress. Destroying the ticket does not end the wait.
class Ticket {
 public:
  // Destroys the wait's handler without calling it. Does nothing if the wait has ended.
  void Cancel();

 private:
  friend class WaitQueue;

  std::weak_ptr<WaitQueue> queue_;
  std::uint64_t id_ = 0;
};

// The argument is empty if the deadline has passed.
using Acquired = std::function<void(std::optional<Charge>)>;

// Calls `done` later, on the thread that runs `loop` and owns the account. Try Charge::TryReserve()
// first, which allocates nothing.
//
// Users take turns, and so do the connections of a user. A connection's waits for similar sizes end
// in order. A waiter that does not fit is skipped, and never delays a small or modest holder.
Ticket Acquire(boost::asio::io_context& loop, Need need, Acquired done);

}  // namespace quorate::memory
