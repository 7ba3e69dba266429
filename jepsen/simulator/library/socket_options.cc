// The options of TCP sockets. Those that are not named here have no effect, and read as 0.
#include <linux/filter.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "jepsen/simulator/library/open_files.h"
#include "jepsen/simulator/library/turn.h"
#include "jepsen/simulator/library/wrap.h"

namespace quorate::whole {
namespace {

// Only the filter of quorate-proxy is known, which compares the length of a packet with a limit.
std::size_t MaxPayloadOf(const sock_fprog& program) {
  constexpr std::size_t kTcpHeaderBytes = 32;
  if (program.len != 4 || program.filter[0].code != (BPF_LD | BPF_LEN))
    Abandon("this socket filter is not simulated");
  return program.filter[1].k - kTcpHeaderBytes;
}

void SetSocketLevelOption(Descriptor& descriptor, int name, const void* value) {
  Socket& socket = descriptor.socket();
  const auto bytes = [value] {
    return static_cast<std::size_t>(std::max(1, *static_cast<const int*>(value)));
  };
  if (name == SO_LINGER) {
    const auto* const option = static_cast<const linger*>(value);
    socket.resets_on_close = option->l_onoff != 0 && option->l_linger == 0;
  }
  if (name == SO_RCVLOWAT) {
    socket.low_water = bytes();
    TheWorld().descriptors.Notify(descriptor);
  }
  if (name == SO_RCVBUF) socket.receive_buffer = bytes();
  if (name == SO_ATTACH_FILTER)
    socket.max_packet = MaxPayloadOf(*static_cast<const sock_fprog*>(value));
  if (name == SO_DETACH_FILTER) socket.max_packet = SIZE_MAX;
}

// The kernel's numbers are in <netinet/tcp.h>, which conflicts with the complete tcp_info.
std::uint8_t KernelStateOf(const Socket& socket) {
  enum : std::uint8_t { kEstablished = 1, kSynSent = 2, kClose = 7, kCloseWait = 8, kListen = 10 };
  if (socket.state == Socket::State::kListening) return kListen;
  if (socket.state == Socket::State::kConnecting) return kSynSent;
  if (socket.state != Socket::State::kConnected) return kClose;
  return socket.received_fin ? kCloseWait : kEstablished;
}

void WriteTcpInfo(const Socket& socket, void* value, socklen_t size) {
  tcp_info info{};
  info.tcpi_state = KernelStateOf(socket);
  info.tcpi_rtt = static_cast<std::uint32_t>(TheWorld().network.RoundTrip(socket.route) / 1us);
  info.tcpi_total_retrans = socket.traffic.retransmissions;
  info.tcpi_data_segs_out = socket.traffic.data_segments;
  info.tcpi_data_segs_in = socket.traffic.received_segments;
  info.tcpi_notsent_bytes = static_cast<std::uint32_t>(TheWorld().network.UnsentBytes(socket));
  info.tcpi_bytes_acked = socket.traffic.acknowledged_bytes;
  info.tcpi_bytes_received = socket.traffic.read_bytes + socket.received.size();
  std::memcpy(value, &info, std::min<std::size_t>(size, sizeof info));
}

}  // namespace

extern "C" {

long SetOption(int fd, int level, int name, const int* value, socklen_t size) {
  Descriptor* const descriptor = FindSimulated(fd);
  if (descriptor == nullptr) return SetErrno(Syscall(SYS_setsockopt, fd, level, name, value, size));
  Socket& socket = descriptor->socket();
  if (level == SOL_SOCKET) SetSocketLevelOption(*descriptor, name, value);
  if (level == IPPROTO_TCP && name == TCP_USER_TIMEOUT) socket.user_timeout = 1ms * *value;
  if (level == IPPROTO_TCP && name == TCP_KEEPIDLE) socket.keep_alive_idle = 1s * *value;
  // quorate-proxy demands a TTL that no packet has.
  if (level == IPPROTO_IP && name == IP_MINTTL) TheWorld().network.Silence(*descriptor);
  return 0;
}

long GetOption(int fd, int level, int name, int* value, socklen_t* size) {
  Descriptor* const descriptor = FindSimulated(fd);
  if (descriptor == nullptr) return SetErrno(Syscall(SYS_getsockopt, fd, level, name, value, size));
  std::memset(value, 0, *size);
  if (level == SOL_SOCKET && name == SO_ERROR)
    *value = std::exchange(descriptor->socket().error, 0);
  if (level == SOL_SOCKET && name == SO_TYPE) *value = SOCK_STREAM;
  if (level == IPPROTO_TCP && name == TCP_INFO) WriteTcpInfo(descriptor->socket(), value, *size);
  return 0;
}

}  // extern "C"

QUORATE_REPLACE(setsockopt, SetOption);
QUORATE_REPLACE(getsockopt, GetOption);

}  // namespace quorate::whole
