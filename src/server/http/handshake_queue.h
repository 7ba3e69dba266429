// Shares a port's thread between TLS handshakes and the connections that are already established.
#pragma once

#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstddef>
#include <functional>
#include <utility>

#include "src/server/net/handshake_order.h"

namespace quorate::server {

// A step of a handshake can take milliseconds, and a large reply needs many iterations of the loop.
// A turn therefore runs one step, and further ones only for as long as the other handlers took.
// While those have work, they get at least a third of the time. Neither a burst of connections nor
// a flood of requests can then starve the other.
class HandshakeQueue {
 public:
  using Clock = std::chrono::steady_clock;

  // `loop` must not run after the queue has been destroyed.
  explicit HandshakeQueue(boost::asio::io_context& loop,
                          std::function<Clock::time_point()> now = Clock::now)
      : loop_(loop), now_(std::move(now)) {}

  // Both run `step` later, as HandshakeOrder says. A first step has a test for its abandonment.
  void Add(std::function<void()> step) { Push({std::move(step), nullptr}); }
  void AddFirst(std::function<void()> step, std::function<bool()> is_abandoned) {
    Push({std::move(step), std::move(is_abandoned)});
  }
  // Calls `done` after the turn that leaves fewer than `size` steps, of which there must be more.
  void WhenBelow(std::size_t size, std::function<void()> done);
  std::size_t size() const { return steps_.size(); }

 private:
  struct Step {
    std::function<void()> run;
    std::function<bool()> is_abandoned;
  };

  void Push(Step step);
  void ScheduleTurn();
  void RunTurn(Clock::time_point scheduled_at);

  boost::asio::io_context& loop_;
  const std::function<Clock::time_point()> now_;
  HandshakeOrder<Step> steps_;
  bool has_turn_ = false;  // one is scheduled or running
  std::size_t awaited_size_ = 0;
  std::function<void()> on_size_;
  Clock::duration owed_{0};  // to the other handlers, before the next turn
};

}  // namespace quorate::server
