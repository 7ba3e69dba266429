#include "jepsen/simulator/library/open_files.h"

#include <fcntl.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <string_view>
#include <utility>

#include "jepsen/simulator/library/turn.h"

namespace quorate::whole {
namespace {

constexpr int kMaxDescriptors = 16'384;
std::array<Descriptor*, kMaxDescriptors> table;

Descriptor* Lookup(int fd) {
  return fd >= 0 && fd < kMaxDescriptors ? table[static_cast<std::size_t>(fd)] : nullptr;
}

long TryRead(Descriptor& descriptor, std::span<const iovec> parts, int flags) {
  if (auto* const counter = descriptor.As<Counter>()) {
    if (counter->count == 0) return -EAGAIN;
    std::memcpy(parts.front().iov_base, &counter->count, sizeof counter->count);
    counter->count = 0;
    return sizeof counter->count;
  }
  Socket& socket = descriptor.socket();
  if (socket.received.empty()) {
    if (socket.received_fin) return 0;
    if (socket.state == Socket::State::kBroken) return -std::exchange(socket.error, 0);
    return socket.state == Socket::State::kNew ? -ENOTCONN : -EAGAIN;
  }
  std::size_t total = 0;
  for (const iovec& part : parts) {
    total += socket.received.copy(static_cast<char*>(part.iov_base), part.iov_len, total);
  }
  if ((flags & MSG_PEEK) == 0) TheWorld().network.Consume(descriptor, total);
  return static_cast<long>(total);
}

long TryWrite(Descriptor& descriptor, std::string_view bytes) {
  if (auto* const counter = descriptor.As<Counter>()) {
    std::uint64_t amount = 0;
    std::memcpy(&amount, bytes.data(), sizeof amount);
    counter->count += amount;
    TheWorld().descriptors.Notify(descriptor);
    return sizeof amount;
  }
  Socket& socket = descriptor.socket();
  if (socket.error != 0) return -std::exchange(socket.error, 0);
  if (socket.state == Socket::State::kConnecting) return -EAGAIN;
  if (socket.state != Socket::State::kConnected || socket.sent_fin) return -EPIPE;
  const std::size_t sent = TheWorld().network.Send(descriptor, bytes);
  TheWorld().Record(descriptor.id, bytes.substr(0, sent));
  return sent > 0 ? static_cast<long>(sent) : -EAGAIN;
}

template <typename Attempt>
long RetryWhileBlocking(int fd, int flags, const Attempt& attempt) {
  while (Descriptor* const descriptor = FindSimulated(fd)) {
    const long result = attempt(*descriptor);
    if (result != -EAGAIN || descriptor->nonblocking || (flags & MSG_DONTWAIT) != 0) return result;
    AwaitChange(descriptor);
  }
  return -EBADF;
}

}  // namespace

long Install(Descriptor& descriptor, bool nonblocking) {
  const long fd = Syscall(SYS_eventfd2, 0, EFD_CLOEXEC);
  if (fd < 0 || fd >= kMaxDescriptors) Abandon("too many open files");
  descriptor.owner = Self()->process;
  descriptor.nonblocking = nonblocking;
  table[static_cast<std::size_t>(fd)] = &descriptor;
  return fd;
}

long InstallNew(Descriptor::Object object, bool nonblocking) {
  return Install(JoinedWorld().descriptors.Add(nullptr, std::move(object)), nonblocking);
}

Descriptor* FindSimulated(int fd) {
  Descriptor* const descriptor = Lookup(fd);
  return descriptor != nullptr && descriptor->As<KernelPipe>() == nullptr ? descriptor : nullptr;
}

Descriptor* FindPollable(int fd) {
  if (Lookup(fd) == nullptr && IsKernelPipe(fd)) {
    table.at(static_cast<std::size_t>(fd)) =
        &TheWorld().descriptors.Add(Self()->process, KernelPipe{fd});
  }
  return Lookup(fd);
}

void Uninstall(int fd) {
  if (Lookup(fd) != nullptr)
    TheWorld().Close(*std::exchange(table[static_cast<std::size_t>(fd)], nullptr));
}

void ForgetDescriptors() {
  table.fill(nullptr);
}

bool IsKernelPipe(int fd) {
  struct stat status{};
  return Syscall(SYS_fstat, fd, &status) == 0 &&
         (S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode));
}

bool AwaitChange(Descriptor* descriptor, Time deadline) {
  Descriptors& descriptors = JoinedWorld().descriptors;
  descriptors.AddWaiter(descriptor, *Self());
  return Wait(&descriptors, deadline);
}

void AwaitKernelPipe(int fd, unsigned events) {
  if ((Syscall(SYS_fcntl, fd, F_GETFL) & O_NONBLOCK) != 0) return;
  while (KernelEvents(fd, events) == 0) AwaitChange(nullptr);
}

long ReadSimulated(int fd, std::span<const iovec> parts, int flags) {
  if ((flags & MSG_WAITALL) != 0) Abandon("MSG_WAITALL is not simulated");
  Step();
  return RetryWhileBlocking(
      fd, flags, [&](Descriptor& descriptor) { return TryRead(descriptor, parts, flags); });
}

long WriteSimulated(int fd, std::span<const iovec> parts, int flags) {
  Step();
  long total = 0;
  for (const iovec& part : parts) {
    std::string_view rest(static_cast<const char*>(part.iov_base), part.iov_len);
    while (!rest.empty()) {
      const long sent = RetryWhileBlocking(
          fd, flags, [&](Descriptor& descriptor) { return TryWrite(descriptor, rest); });
      if (sent < 0) return total > 0 ? total : sent;
      rest.remove_prefix(static_cast<std::size_t>(sent));
      total += sent;
    }
  }
  return total;
}

}  // namespace quorate::whole
