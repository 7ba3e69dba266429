// The kernel's counters for one TCP connection.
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
};

SocketStats ReadSocketStats(int socket);

}  // namespace quorate::server
