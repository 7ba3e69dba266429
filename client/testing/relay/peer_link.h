// Delays or holds the traffic between two nodes.
#pragma once

#include <atomic>
#include <chrono>

#include "client/testing/relay/relay.h"

namespace quorate::testing::internal {

// What happens to the bytes from one node to another. Any thread may change it.
struct Direction {
  std::atomic<bool> held = false;
  std::atomic<std::chrono::milliseconds> delay{};
};

void RelayPeerLink(Link& link, const Direction& forward, const Direction& backward);

}  // namespace quorate::testing::internal
