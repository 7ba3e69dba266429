// The kernel's counters for one TCP connection, and the remedy for a queue that they reveal.
#pragma once

#include <cstdint>

#include "client/common/portability.h"

namespace quorate::server {

// A counter that the kernel does not provide is 0.
struct SocketStats : portability::TcpCounters {
  std::uint64_t unacknowledged_bytes = 0;  // written to the socket, whether sent or not
};

SocketStats ReadSocketStats(int socket);

// Whether packets wait so long in the network that a loss could delay heartbeats into an election.
bool IsBehindDeepQueue(const SocketStats& stats);
// TCP's usual congestion control fills any queue until it drops packets. This switches to BBR,
// which keeps queues short. It does nothing unless the kernel has BBR and allows it to this
// process.
void TryDelayBasedPacing(int socket);

}  // namespace quorate::server
