#include "client/testing/relay/socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

#include <array>

#include "client/common/address.h"
#include "client/common/portability.h"

namespace quorate::testing::internal {
namespace {

bool AwaitEvent(int descriptor, short event, int timeout_ms) {
  pollfd entry{.fd = descriptor, .events = event, .revents = 0};
  int ready = 0;
  while ((ready = ::poll(&entry, 1, timeout_ms)) < 0 && errno == EINTR) continue;
  return ready != 0;
}

bool ShouldRetry(ssize_t result) {
  return result < 0 && (errno == EAGAIN || errno == EINTR);
}

// `call` is bind() or connect().
template <typename Call>
bool CallWithAddress(const Call& call, int descriptor, const std::string& text) {
  const Parsed<HostPort> parsed = ParseHostPort(text);
  sockaddr_in address{};
  if (!parsed || ::inet_pton(AF_INET, parsed->host.c_str(), &address.sin_addr) != 1) return false;
  address.sin_family = AF_INET;
  address.sin_port = htons(parsed->port);
  return call(descriptor, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
}

}  // namespace

Socket::Socket(int descriptor) : descriptor_(descriptor) {
  const int on = 1;
  ::fcntl(descriptor_, F_SETFD, FD_CLOEXEC);
  ::setsockopt(descriptor_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

Socket::~Socket() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

bool Socket::Connect(const std::string& address) const {
  return CallWithAddress(::connect, descriptor_, address);
}

bool Socket::Listen(const std::string& address) const {
  const int on = 1;
  return ::setsockopt(descriptor_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
         CallWithAddress(::bind, descriptor_, address) && ::listen(descriptor_, SOMAXCONN) == 0 &&
         ::fcntl(descriptor_, F_SETFL, O_NONBLOCK) == 0;
}

std::uint16_t Socket::PeerPort() const {
  sockaddr_in address{};
  socklen_t size = sizeof address;
  ::getpeername(descriptor_, reinterpret_cast<sockaddr*>(&address), &size);
  return ntohs(address.sin_port);
}

bool Socket::AwaitInput(std::chrono::milliseconds timeout) const {
  return AwaitEvent(descriptor_, POLLIN, static_cast<int>(timeout.count()));
}

bool Socket::InputHasEnded() const {
  char byte = 0;
  return AwaitEvent(descriptor_, POLLIN, 0) &&
         portability::TryReceive(descriptor_, &byte, 1, MSG_PEEK) <= 0;
}

bool Socket::Receive(std::string& buffer) const {
  std::array<char, 64 << 10> bytes;  // NOLINT(cppcoreguidelines-pro-type-member-init)
  ssize_t size = 0;
  while (ShouldRetry(size = portability::TryReceive(descriptor_, bytes.data(), bytes.size()))) {
    AwaitEvent(descriptor_, POLLIN, -1);
  }
  if (size > 0) buffer.append(bytes.data(), static_cast<std::size_t>(size));
  return size > 0;
}

bool Socket::Send(std::string_view bytes) {
  const std::lock_guard lock(sending_);
  while (!bytes.empty()) {
    const ssize_t size = portability::TrySend(descriptor_, bytes.data(), bytes.size());
    if (size >= 0) {
      bytes.remove_prefix(static_cast<std::size_t>(size));
    } else if (ShouldRetry(size)) {
      AwaitEvent(descriptor_, POLLOUT, -1);
    } else {
      return false;
    }
  }
  return true;
}

void Socket::EndOutput() const {
  ::shutdown(descriptor_, SHUT_WR);
}

void Socket::Break() const {
  ::shutdown(descriptor_, SHUT_RDWR);
}

}  // namespace quorate::testing::internal
