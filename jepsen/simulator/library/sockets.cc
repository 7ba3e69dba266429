// The socket calls for TCP over IPv4. Other sockets are real.
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "jepsen/simulator/library/open_files.h"
#include "jepsen/simulator/library/turn.h"
#include "jepsen/simulator/library/wrap.h"

namespace quorate::whole {
namespace {

std::uint16_t PortOf(const sockaddr* address) {
  return ntohs(reinterpret_cast<const sockaddr_in*>(address)->sin_port);
}

// Listeners are at 127.0.0.1, so other loopback addresses map to port 0, which refuses connections.
std::uint16_t PortToDial(const sockaddr* address) {
  const in_addr_t host = ntohl(reinterpret_cast<const sockaddr_in*>(address)->sin_addr.s_addr);
  const bool loopback = host >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
  return loopback && host != INADDR_LOOPBACK ? 0 : PortOf(address);
}

long WriteAddress(std::uint16_t port, sockaddr* address, socklen_t* size) {
  if (address == nullptr) return 0;
  const sockaddr_in loopback{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
  std::memcpy(address, &loopback, std::min<std::size_t>(*size, sizeof loopback));
  *size = sizeof loopback;
  return 0;
}

long TransferReal(long call, int fd, const msghdr* message, int flags) {
  if ((flags & MSG_DONTWAIT) == 0) AwaitKernelPipe(fd, call == SYS_recvmsg ? POLLIN : POLLOUT);
  const long result = Syscall(call, fd, message, flags | MSG_DONTWAIT);
  if (result > 0) JoinedWorld().descriptors.NotifyKernelWaiters();
  return SetErrno(result);
}

}  // namespace

extern "C" {

long CreateSocket(int family, int type, int protocol) {
  if (family == AF_INET6) return SetErrno(-EAFNOSUPPORT);
  if (family != AF_INET || (type & ~(SOCK_NONBLOCK | SOCK_CLOEXEC)) != SOCK_STREAM) {
    return SetErrno(Syscall(SYS_socket, family, type, protocol));
  }
  return InstallNew(Socket{}, (type & SOCK_NONBLOCK) != 0);
}

long Bind(int fd, const sockaddr* address, socklen_t size) {
  Descriptor* const descriptor = FindSimulated(fd);
  if (descriptor == nullptr) return SetErrno(Syscall(SYS_bind, fd, address, size));
  return TheWorld().network.Bind(*descriptor, PortOf(address)) ? 0 : SetErrno(-EADDRINUSE);
}

long Listen(int fd) {
  Descriptor* const descriptor = FindSimulated(fd);
  if (descriptor == nullptr) Abandon("only TCP listeners are simulated");
  return TheWorld().network.Listen(*descriptor) ? 0 : SetErrno(-EADDRINUSE);
}

long AcceptWithFlags(int fd, sockaddr* address, socklen_t* size, int flags) {
  Step();
  while (Descriptor* const listener = FindSimulated(fd)) {
    if (auto& backlog = listener->socket().backlog; !backlog.empty()) {
      Descriptor& accepted = *TheWorld().descriptors.Find(backlog.front());
      backlog.erase(backlog.begin());
      WriteAddress(accepted.socket().peer_port, address, size);
      return Install(accepted, (flags & SOCK_NONBLOCK) != 0);
    }
    if (listener->nonblocking) return SetErrno(-EAGAIN);
    AwaitChange(listener);
  }
  return SetErrno(-EBADF);
}

long Accept(int fd, sockaddr* address, socklen_t* size) {
  return AcceptWithFlags(fd, address, size, 0);
}

long Connect(int fd, const sockaddr* address, socklen_t size) {
  Step();
  Descriptor* descriptor = FindSimulated(fd);
  if (descriptor == nullptr) return SetErrno(Syscall(SYS_connect, fd, address, size));
  if (descriptor->socket().state != Socket::State::kNew) return SetErrno(-EISCONN);
  TheWorld().network.Connect(*descriptor, PortToDial(address));
  if (descriptor->nonblocking) return SetErrno(-EINPROGRESS);
  for (; descriptor != nullptr; descriptor = FindSimulated(fd)) {
    Socket& socket = descriptor->socket();
    if (socket.state != Socket::State::kConnecting)
      return SetErrno(-std::exchange(socket.error, 0));
    AwaitChange(descriptor);
  }
  return SetErrno(-EBADF);
}

long Shutdown(int fd, int how) {
  Step();
  Descriptor* const descriptor = FindSimulated(fd);
  if (descriptor == nullptr) {
    TheWorld().descriptors.NotifyKernelWaiters();
    return SetErrno(Syscall(SYS_shutdown, fd, how));
  }
  if (descriptor->socket().state != Socket::State::kConnected) return SetErrno(-ENOTCONN);
  if (how != SHUT_RD) TheWorld().network.SendFin(*descriptor);
  if (how != SHUT_WR) descriptor->socket().received_fin = true;
  TheWorld().descriptors.Notify(*descriptor);
  return 0;
}

long LocalAddress(int fd, sockaddr* address, socklen_t* size) {
  Descriptor* const descriptor = FindSimulated(fd);
  if (descriptor == nullptr) return SetErrno(Syscall(SYS_getsockname, fd, address, size));
  if (descriptor->As<Socket>() == nullptr) return SetErrno(-ENOTSOCK);
  return WriteAddress(descriptor->socket().port, address, size);
}

long PeerAddress(int fd, sockaddr* address, socklen_t* size) {
  Descriptor* const descriptor = FindSimulated(fd);
  if (descriptor == nullptr) return SetErrno(Syscall(SYS_getpeername, fd, address, size));
  if (descriptor->As<Socket>() == nullptr) return SetErrno(-ENOTSOCK);
  if (descriptor->socket().state != Socket::State::kConnected) return SetErrno(-ENOTCONN);
  return WriteAddress(descriptor->socket().peer_port, address, size);
}

long ReceiveMessage(int fd, msghdr* message, int flags) {
  if (FindSimulated(fd) == nullptr) return TransferReal(SYS_recvmsg, fd, message, flags);
  return SetErrno(ReadSimulated(fd, {message->msg_iov, message->msg_iovlen}, flags));
}

long SendMessage(int fd, const msghdr* message, int flags) {
  if (FindSimulated(fd) == nullptr) return TransferReal(SYS_sendmsg, fd, message, flags);
  return SetErrno(WriteSimulated(fd, {message->msg_iov, message->msg_iovlen}, flags));
}

long Receive(int fd, void* data, std::size_t size, int flags) {
  iovec part{data, size};
  msghdr message{nullptr, 0, &part, 1, nullptr, 0, 0};
  return ReceiveMessage(fd, &message, flags);
}

long ReceiveFortified(int fd, void* data, std::size_t size, std::size_t /*capacity*/, int flags) {
  return Receive(fd, data, size, flags);
}

long Send(int fd, void* data, std::size_t size, int flags) {
  iovec part{data, size};
  const msghdr message{nullptr, 0, &part, 1, nullptr, 0, 0};
  return SendMessage(fd, &message, flags);
}

// No name exists except localhost.
int Resolve(const char* host, const char* service, const addrinfo* hints, addrinfo** found) {
  addrinfo numeric = hints != nullptr ? *hints : addrinfo{};
  numeric.ai_flags = (numeric.ai_flags | AI_NUMERICHOST) & ~AI_ADDRCONFIG;
  if (host != nullptr && std::string_view(host) == "localhost") host = "127.0.0.1";
  return QUORATE_REAL(getaddrinfo)(host, service, &numeric, found);
}

}  // extern "C"

QUORATE_REPLACE(socket, CreateSocket);
QUORATE_REPLACE(bind, Bind);
QUORATE_REPLACE(listen, Listen);
QUORATE_REPLACE(accept4, AcceptWithFlags);
QUORATE_REPLACE(accept, Accept);
QUORATE_REPLACE(connect, Connect);
QUORATE_REPLACE(shutdown, Shutdown);
QUORATE_REPLACE(getsockname, LocalAddress);
QUORATE_REPLACE(getpeername, PeerAddress);
QUORATE_REPLACE(recvmsg, ReceiveMessage);
QUORATE_REPLACE(sendmsg, SendMessage);
QUORATE_REPLACE(recv, Receive);
QUORATE_REPLACE(__recv_chk, ReceiveFortified);
QUORATE_REPLACE(send, Send);
QUORATE_REPLACE(getaddrinfo, Resolve);

}  // namespace quorate::whole
