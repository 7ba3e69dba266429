#include "src/server/net/socket_stats.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <string_view>

namespace quorate::server {

SocketStats ReadSocketStats(int socket) {
  if (socket < 0) return {};  // a pipe has no socket
  int unacknowledged = 0;
  ::ioctl(socket, SIOCOUTQ, &unacknowledged);
  return {portability::ReadTcpCounters(socket), static_cast<std::uint64_t>(unacknowledged)};
}

bool IsBehindDeepQueue(const SocketStats& stats) {
  // Repairing a loss takes up to two round trips, which then exceed the default election timeout. A
  // lower limit would take a longer route for a queue, and BBR would underuse that route for 10 s.
  constexpr std::uint64_t kMaxQueueDelayUs = 300'000;
  return stats.min_round_trip_us > 0 &&
         stats.round_trip_us > stats.min_round_trip_us + kMaxQueueDelayUs;
}

void TryDelayBasedPacing(int socket) {
  constexpr std::string_view kAlgorithm = "bbr";
  ::setsockopt(socket, IPPROTO_TCP, TCP_CONGESTION, kAlgorithm.data(), kAlgorithm.size());
}

}  // namespace quorate::server
