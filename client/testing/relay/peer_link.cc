#include "client/testing/relay/peer_link.h"

#include <deque>
#include <future>
#include <string>
#include <utility>

namespace quorate::testing::internal {
namespace {

// Like TCP, a held direction loses nothing. When either side closes, what is in transit is lost.
void CarryBytes(const Socket& from, Socket& to, const Direction& direction) {
  using Clock = std::chrono::steady_clock;
  constexpr std::chrono::milliseconds kPollInterval{2};
  constexpr std::chrono::milliseconds kNoLimit{-1};
  std::deque<std::pair<Clock::time_point, std::string>> in_transit;
  while (true) {
    if (from.AwaitInput(in_transit.empty() ? kNoLimit : kPollInterval)) {
      std::string bytes;
      if (!from.Receive(bytes)) return;
      in_transit.emplace_back(Clock::now(), std::move(bytes));
    }
    while (!in_transit.empty() && !direction.held &&
           in_transit.front().first + direction.delay.load() <= Clock::now()) {
      if (!to.Send(in_transit.front().second)) return;
      in_transit.pop_front();
    }
  }
}

}  // namespace

void RelayPeerLink(Link& link, const Direction& forward, const Direction& backward) {
  Socket* const node = link.Dial();
  if (node == nullptr) return;
  const auto replies = std::async(std::launch::async, [&] {
    CarryBytes(*node, link.client(), backward);
    link.Break();
  });
  CarryBytes(link.client(), *node, forward);
  link.Break();
}

}  // namespace quorate::testing::internal
