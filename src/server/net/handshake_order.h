// The order in which a port runs the steps of TLS handshakes.
//
// A client that waits too long gives up and connects again. In the order of arrival, each handshake
// of an overloaded port would begin just before that, and none would finish.
#pragma once

#include <cstddef>
#include <deque>
#include <utility>

namespace quorate::tls {
class Stream;
}

namespace quorate::server {

// True if the other side has offered a TLS handshake that has not begun, and has since hung up.
bool IsAbandonedHandshake(tls::Stream& stream);

// Handshakes that have begun go first, because their cost is already paid. Of the others, the
// newest has the most time left. The oldest gets every eighth turn, so that none starves.
template <typename Step>
class HandshakeOrder {
 public:
  bool empty() const { return size() == 0; }
  std::size_t size() const { return begun_.size() + waiting_.size(); }
  void Add(Step step, bool begun) { (begun ? begun_ : waiting_).push_back(std::move(step)); }

  // The order must not be empty. An abandoned step costs nothing, and so does not wait.
  template <typename IsAbandoned>
  Step Take(const IsAbandoned& is_abandoned) {
    constexpr std::size_t kTurnsPerOldest = 8;
    if (!begun_.empty()) return TakeOldest(begun_);
    const bool has_choice = waiting_.size() > 1;
    if (has_choice && (is_abandoned(waiting_.front()) || ++turns_ % kTurnsPerOldest == 0)) {
      return TakeOldest(waiting_);
    }
    Step newest = std::move(waiting_.back());
    waiting_.pop_back();
    return newest;
  }

 private:
  static Step TakeOldest(std::deque<Step>& steps) {
    Step oldest = std::move(steps.front());
    steps.pop_front();
    return oldest;
  }

  std::deque<Step> begun_;
  std::deque<Step> waiting_;
  std::size_t turns_ = 0;
};

}  // namespace quorate::server
