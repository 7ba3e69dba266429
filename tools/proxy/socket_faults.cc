#include "tools/proxy/socket_faults.h"

#include <linux/filter.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>

namespace quorate::proxy {
namespace {

constexpr std::uint32_t kTcpHeaderBytes = 32;  // with timestamps
// The kernel doubles this. A smaller buffer would slow down healthy links.
constexpr int kReceiveBufferBytes = 16 << 10;
// TCP opens its window in whole segments, so several must fit. Loopback segments have 64 KiB.
constexpr int kMaxSegmentBytes = 8192;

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

void LimitReceiveWindow(int socket) {
  SetSocketOption(socket, SOL_SOCKET, SO_RCVBUF, kReceiveBufferBytes);
  SetSocketOption(socket, IPPROTO_TCP, TCP_MAXSEG, kMaxSegmentBytes);
}

}  // namespace quorate::proxy
