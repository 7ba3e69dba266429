// Shares a port's thread between TLS handshakes and the connections that are already established.
#pragma once

#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <utility>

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

  // Runs `step` later, after all earlier steps.
  void Add(std::function<void()> step);
  std::size_t size() const { return steps_.size(); }

 private:
  void ScheduleTurn();
  void RunTurn(Clock::time_point scheduled_at);

  boost::asio::io_context& loop_;
  const std::function<Clock::time_point()> now_;
  std::deque<std::function<void()>> steps_;  // not empty while a turn is scheduled or running
  Clock::duration owed_{0};                  // to the other handlers, before the next turn
};

}  // namespace quorate::server
