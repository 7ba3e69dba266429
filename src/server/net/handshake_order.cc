#include "src/server/net/handshake_order.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <array>
#include <cstring>

#include "client/tls/stream.h"

namespace quorate::server {

// A read would not find the end of the input, which lies behind the ClientHello. A plaintext client
// may close its side and still await a reply.
bool IsAbandonedHandshake(tls::Stream& stream) {
  if (stream.ready() || stream.handshake_begun()) return false;
  const int socket = stream.socket().native_handle();
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return false;
  if (info.tcpi_state != TCP_CLOSE_WAIT && info.tcpi_state != TCP_CLOSE) return false;
  std::array<unsigned char, sizeof tls::kHandshakePrefix + 1> first{};
  const auto seen = portability::TryReceive(socket, first.data(), first.size(), MSG_PEEK);
  return seen == std::ssize(first) && first.back() != 0 &&
         std::memcmp(first.data(), tls::kHandshakePrefix, sizeof tls::kHandshakePrefix) == 0;
}

}  // namespace quorate::server
