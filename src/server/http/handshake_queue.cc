#include "src/server/http/handshake_queue.h"

#include <boost/asio/post.hpp>

namespace quorate::server {

void HandshakeQueue::Push(Step step) {
  if (!std::exchange(has_turn_, true)) ScheduleTurn();
  const bool begun = step.is_abandoned == nullptr;
  steps_.Add(std::move(step), begun);
}

void HandshakeQueue::WhenBelow(std::size_t size, std::function<void()> done) {
  awaited_size_ = size;
  on_size_ = std::move(done);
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
    steps_.Take([](const Step& step) { return step.is_abandoned(); }).run();
  } while (!steps_.empty() && now_() < start + others);
  owed_ = steps_.empty() ? Clock::duration(0) : (now_() - start) / 2;
  has_turn_ = !steps_.empty();
  if (has_turn_) ScheduleTurn();
  if (on_size_ && steps_.size() < awaited_size_) std::exchange(on_size_, nullptr)();
}

}  // namespace quorate::server
