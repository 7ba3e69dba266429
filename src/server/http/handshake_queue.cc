#include "src/server/http/handshake_queue.h"

#include <boost/asio/post.hpp>

namespace quorate::server {

void HandshakeQueue::Add(std::function<void()> step) {
  if (steps_.empty()) ScheduleTurn();
  steps_.push_back(std::move(step));
}

void HandshakeQueue::ScheduleTurn() {
  boost::asio::post(loop_, [this, scheduled_at = now_()] { RunTurn(scheduled_at); });
}

void HandshakeQueue::RunTurn(Clock::time_point scheduled_at) {
  const Clock::time_point start = now_();
  const Clock::time_point end = start + (start - scheduled_at);
  while (true) {
    steps_.front()();
    steps_.pop_front();
    if (steps_.empty()) return;
    if (now_() >= end) return ScheduleTurn();
  }
}

}  // namespace quorate::server
