#include "src/server/net/socket_stats.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <array>
#include <cstddef>
#include <cstring>
#include <string_view>

namespace quorate::server {
namespace {

// Byte offsets in the kernel's struct tcp_info, which only ever grows at its end. The C library's
// copy of the struct ends before these fields.
constexpr std::size_t kTcpBytesReceivedAt = 128;  // Linux 4.1
constexpr std::size_t kTcpMinRttAt = 148;         // Linux 4.6
constexpr std::size_t kTcpDataSegsOutAt = 156;    // Linux 4.6
constexpr std::size_t kTcpDsackDupsAt = 216;      // Linux 4.19
using TcpInfoBytes = std::array<char, kTcpDsackDupsAt + sizeof(std::uint32_t)>;

template <typename Field = std::uint32_t>
Field TcpInfoField(const TcpInfoBytes& info, std::size_t offset) {
  Field field = 0;
  std::memcpy(&field, info.data() + offset, sizeof field);
  return field;
}

}  // namespace

SocketStats ReadSocketStats(int socket) {
  TcpInfoBytes info{};
  socklen_t size = sizeof info;
  ::getsockopt(socket, IPPROTO_TCP, TCP_INFO, info.data(), &size);
  int unacknowledged = 0;
  ::ioctl(socket, SIOCOUTQ, &unacknowledged);
  return {.unacknowledged_bytes = static_cast<std::uint64_t>(unacknowledged),
          .received_bytes = TcpInfoField<std::uint64_t>(info, kTcpBytesReceivedAt),
          .sent_packets = TcpInfoField(info, kTcpDataSegsOutAt),
          .resent_packets = TcpInfoField(info, offsetof(tcp_info, tcpi_total_retrans)),
          .spurious_packets = TcpInfoField(info, kTcpDsackDupsAt),
          .round_trip = std::chrono::microseconds(TcpInfoField(info, offsetof(tcp_info, tcpi_rtt))),
          .min_round_trip = std::chrono::microseconds(TcpInfoField(info, kTcpMinRttAt))};
}

bool IsBehindDeepQueue(const SocketStats& stats) {
  // Repairing a loss takes up to two round trips, which must fit into the default election timeout.
  constexpr std::chrono::milliseconds kMaxQueueDelay{125};
  return stats.min_round_trip.count() > 0 &&
         stats.round_trip > stats.min_round_trip + kMaxQueueDelay;
}

void TryDelayBasedPacing(int socket) {
  constexpr std::string_view kAlgorithm = "bbr";
  ::setsockopt(socket, IPPROTO_TCP, TCP_CONGESTION, kAlgorithm.data(), kAlgorithm.size());
}

}  // namespace quorate::server
