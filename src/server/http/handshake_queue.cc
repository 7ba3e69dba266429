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
  // An iteration that takes less has run no other handler.
  constexpr std::chrono::microseconds kIdleIteration{10};
  const Clock::time_point start = now_();
  const Clock::duration others = start - scheduled_at;
  owed_ -= others;
  if (others >= kIdleIteration && owed_.count() > 0) return ScheduleTurn();
  do {
    steps_.front()();
    steps_.pop_front();
  } while (!steps_.empty() && now_() < start + others);
  owed_ = steps_.empty() ? Clock::duration(0) : (now_() - start) / 2;
  if (!steps_.empty()) ScheduleTurn();
}

}  // namespace quorate::server
