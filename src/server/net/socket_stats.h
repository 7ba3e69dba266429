// The kernel's counters for one TCP connection, and the remedy for a queue that they reveal.
#pragma once

#include <chrono>
#include <cstdint>

namespace quorate::server {

// A counter that the kernel does not provide is 0.
struct SocketStats {
  std::uint64_t unacknowledged_bytes = 0;  // written to the socket, whether sent or not
  std::uint64_t received_bytes = 0;        // in order, whether read or not
  std::uint32_t sent_packets = 0;          // with data, including retransmissions
  std::uint32_t resent_packets = 0;
  std::uint32_t spurious_packets = 0;  // retransmissions of packets that had arrived
  std::chrono::microseconds round_trip{0};
  std::chrono::microseconds min_round_trip{0};
};

SocketStats ReadSocketStats(int socket);

// Whether packets wait so long in the network that a loss could delay heartbeats into an election.
bool IsBehindDeepQueue(const SocketStats& stats);
// TCP's usual congestion control fills any queue until it drops packets. This switches to BBR,
// which keeps queues short. It does nothing unless the kernel has BBR and allows it to this
// process.
void TryDelayBasedPacing(int socket);

}  // namespace quorate::server
