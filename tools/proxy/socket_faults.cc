#include "tools/proxy/socket_faults.h"

#include <linux/filter.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>

namespace quorate::proxy {
namespace {

constexpr std::uint32_t kTcpHeaderBytes = 32;  // with timestamps
constexpr int kMaxSegmentBytes = 8960;         // that of a jumbo frame
// A receive buffer holds 50 ms of traffic, but at least a few segments.
constexpr std::uint64_t kBuffersPerSecond = 20;
constexpr std::uint64_t kMinBufferBytes = 32 << 10;
constexpr std::uint64_t kMaxBufferBytes = 4 << 20;

template <typename Value>
bool SetSocketOption(int socket, int level, int name, const Value& value) {
  return ::setsockopt(socket, level, name, &value, sizeof value) == 0;
}

bool AttachLengthFilter(int socket, std::uint32_t max_bytes) {
  std::array<sock_filter, 4> code{{
      {BPF_LD | BPF_LEN, 0, 0, 0},
      {BPF_JMP | BPF_JGT, 0, 1, max_bytes + kTcpHeaderBytes},
      {BPF_RET, 0, 0, 0},           // drop
      {BPF_RET, 0, 0, UINT32_MAX},  // keep
  }};
  return SetSocketOption(socket, SOL_SOCKET, SO_ATTACH_FILTER,
                         sock_fprog{code.size(), code.data()});
}

}  // namespace

bool CanDropLargePackets() {
  const int probe = ::socket(AF_INET, SOCK_STREAM, 0);
  if (probe < 0) return false;
  const bool attached = AttachLengthFilter(probe, 1);
  ::close(probe);
  return attached;
}

void DropLargePackets(int socket, std::uint32_t max_bytes) {
  if (max_bytes == 0) {
    SetSocketOption(socket, SOL_SOCKET, SO_DETACH_FILTER, 0);
  } else {
    AttachLengthFilter(socket, max_bytes);
  }
}

void DropAllPackets(int socket) {
  constexpr int kMaxTtl = 255;  // Packets start with 64.
  SetSocketOption(socket, IPPROTO_IP, IP_MINTTL, kMaxTtl);
  SetSocketOption(socket, IPPROTO_IPV6, IPV6_MINHOPCOUNT, kMaxTtl);
}

void FitReceiveBuffer(int socket, std::uint64_t bytes_per_second) {
  const std::uint64_t wanted =
      bytes_per_second == 0 ? kMaxBufferBytes : bytes_per_second / kBuffersPerSecond;
  const auto bytes = static_cast<int>(std::clamp(wanted, kMinBufferBytes, kMaxBufferBytes));
  SetSocketOption(socket, SOL_SOCKET, SO_RCVBUF, bytes);
  SetSocketOption(socket, IPPROTO_TCP, TCP_WINDOW_CLAMP, bytes);
}

void LimitSegmentSize(int socket) {
  SetSocketOption(socket, IPPROTO_TCP, TCP_MAXSEG, kMaxSegmentBytes);
}

}  // namespace quorate::proxy
