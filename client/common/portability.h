// Every call of the client library that POSIX.1-2008 lacks, with POSIX fallbacks.
// Define QUORATE_POSIX_ONLY to use the fallbacks on Linux. Only Linux is tested.
#pragma once

#include <arpa/inet.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <spawn.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <ctime>
#include <mutex>

#if defined(__linux__) && !defined(QUORATE_POSIX_ONLY)
#define QUORATE_USE_LINUX 1
#define QUORATE_USE_GLIBC(minor) (__GLIBC__ == 2 && __GLIBC_MINOR__ >= (minor))
#else
#define QUORATE_USE_LINUX 0
#define QUORATE_USE_GLIBC(minor) 0
extern "C" char** environ;
#endif

// Unless noted otherwise, these functions report failure with -1 and errno.
namespace quorate::portability {

inline char** Environment() {
  return environ;
}

#if QUORATE_USE_LINUX

// A monotonic clock that also advances while the machine is suspended.
inline constexpr clockid_t kBootClock = CLOCK_BOOTTIME;

// Child processes inherit none of these stream sockets.
inline int OpenSocket(int family) {
  return ::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);
}
inline int OpenSocketPair(int (&ends)[2]) {
  return ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends);
}

// Neither call blocks or raises SIGPIPE. The socket may be left in non-blocking mode.
inline ssize_t TrySend(int socket, const void* data, std::size_t size) {
  return ::send(socket, data, size, MSG_NOSIGNAL | MSG_DONTWAIT);
}
inline ssize_t TryReceive(int socket, void* data, std::size_t size, int flags = 0) {
  return ::recv(socket, data, size, flags | MSG_DONTWAIT);
}

// Also accepts the short forms that resolvers accept, such as 127.1.
inline bool IsIpv4Address(const char* text) {
  in_addr ignored{};
  return ::inet_aton(text, &ignored) != 0;
}

#else

// This clock may stop during a suspend, so a bounded read just after one can exceed its bound.
inline constexpr clockid_t kBootClock = CLOCK_MONOTONIC;

// A process that another thread starts between the two calls inherits the socket.
inline int OpenSocket(int family) {
  const int socket = ::socket(family, SOCK_STREAM, 0);
  if (socket >= 0) ::fcntl(socket, F_SETFD, FD_CLOEXEC);
  return socket;
}
inline int OpenSocketPair(int (&ends)[2]) {
  if (::socketpair(AF_UNIX, SOCK_STREAM, 0, ends) != 0) return -1;
  for (const int end : ends) ::fcntl(end, F_SETFD, FD_CLOEXEC);
  return 0;
}

inline bool MakeNonBlocking(int socket) {
  const int flags = ::fcntl(socket, F_GETFL);
  if (flags < 0) return false;
  return (flags & O_NONBLOCK) != 0 || ::fcntl(socket, F_SETFL, flags | O_NONBLOCK) == 0;
}
inline ssize_t TrySend(int socket, const void* data, std::size_t size) {
  return MakeNonBlocking(socket) ? ::send(socket, data, size, MSG_NOSIGNAL) : -1;
}
inline ssize_t TryReceive(int socket, void* data, std::size_t size, int flags = 0) {
  return MakeNonBlocking(socket) ? ::recv(socket, data, size, flags) : -1;
}

// inet_addr() returns its error value for the broadcast address, which inet_pton() accepts.
inline bool IsIpv4Address(const char* text) {
  in_addr ignored{};
  return ::inet_addr(text) != static_cast<in_addr_t>(-1) ||
         ::inet_pton(AF_INET, text, &ignored) == 1;
}

#endif

inline constexpr std::size_t kMaxEntropyBytes = 256;

// Fills at most kMaxEntropyBytes with random bytes that are suitable for keys.
inline int GetEntropy(void* data, std::size_t size) {
#if QUORATE_USE_GLIBC(25)
  return ::getentropy(data, size);
#else
  const int file = ::open("/dev/urandom", O_RDONLY | O_CLOEXEC);
  if (file < 0) return -1;
  ssize_t got = 0;
  while ((got = ::read(file, data, size)) < 0 && errno == EINTR) continue;
  const int error = got < 0 ? errno : EIO;
  ::close(file);
  if (got == static_cast<ssize_t>(size)) return 0;
  errno = error;
  return -1;
#endif
}

// Makes posix_spawn() close the descriptors from `first` upward in the child.
inline void CloseOnSpawnFrom(posix_spawn_file_actions_t& actions, int first) {
#if QUORATE_USE_GLIBC(34)
  ::posix_spawn_file_actions_addclosefrom_np(&actions, first);
#else
  constexpr long kMaxProbed = 1 << 16;  // The process limit can be a billion.
  const long limit = ::sysconf(_SC_OPEN_MAX);
  const long end = limit < 0 ? kMaxProbed : std::min(limit, kMaxProbed);
  for (int descriptor = first; descriptor < end; ++descriptor) {
    const int flags = ::fcntl(descriptor, F_GETFD);
    if (flags >= 0 && (flags & FD_CLOEXEC) == 0) {
      ::posix_spawn_file_actions_addclose(&actions, descriptor);
    }
  }
#endif
}

struct TcpCounters {
  std::uint64_t acknowledged_bytes = 0;
  std::uint32_t unsent_bytes = 0;
  std::uint32_t packets_past_loss = 0;      // that the peer has acknowledged selectively
  std::uint64_t received_bytes = 0;         // in order
  std::uint32_t received_out_of_order = 0;  // packets
  std::uint32_t sent_packets = 0;           // with data, including retransmissions
  std::uint32_t resent_packets = 0;
  std::uint32_t spurious_packets = 0;  // retransmissions of packets that had arrived
  std::uint32_t round_trip_us = 0;
  std::uint32_t min_round_trip_us = 0;
};

// The kernel's counters for one connection. They are zero where they are not available.
inline TcpCounters ReadTcpCounters([[maybe_unused]] int socket) {
  TcpCounters counters;
#if QUORATE_USE_LINUX
  // The C library's tcp_info lacks the newer fields, and the kernel's header conflicts with it.
  // These offsets are part of the kernel's stable interface.
  constexpr int kSackedAt = 28;
  constexpr int kRttAt = 68;
  constexpr int kTotalRetransAt = 100;
  constexpr int kBytesAckedAt = 120;
  constexpr int kBytesReceivedAt = 128;
  constexpr int kNotsentBytesAt = 144;
  constexpr int kMinRttAt = 148;
  constexpr int kDataSegsOutAt = 156;
  constexpr int kDsackDupsAt = 216;
  constexpr int kRcvOoopackAt = 224;
  std::array<char, kRcvOoopackAt + sizeof(std::uint32_t)> info{};
  socklen_t size = info.size();
  if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, info.data(), &size) != 0) return counters;
  const auto load = [&](auto& field, int at) {
    std::memcpy(&field, info.data() + at, sizeof field);
  };
  load(counters.packets_past_loss, kSackedAt);
  load(counters.acknowledged_bytes, kBytesAckedAt);
  load(counters.unsent_bytes, kNotsentBytesAt);
  load(counters.received_bytes, kBytesReceivedAt);
  load(counters.received_out_of_order, kRcvOoopackAt);
  load(counters.sent_packets, kDataSegsOutAt);
  load(counters.resent_packets, kTotalRetransAt);
  load(counters.spurious_packets, kDsackDupsAt);
  load(counters.round_trip_us, kRttAt);
  load(counters.min_round_trip_us, kMinRttAt);
#endif
  return counters;
}

// Like sigqueue(), but for the calling thread. Returns false if it fails or is not available.
inline bool QueueSignalToThisThread([[maybe_unused]] int number, [[maybe_unused]] void* value) {
#if QUORATE_USE_GLIBC(11)
  return ::pthread_sigqueue(::pthread_self(), number, sigval{.sival_ptr = value}) == 0;
#else
  return false;
#endif
}

// Makes dlclose() leave the shared object that contains `address` loaded. It has no effect on a
// program. POSIX.1-2008 has no equivalent, so there is no fallback.
inline void KeepLoaded([[maybe_unused]] const void* address) {
#if QUORATE_USE_LINUX
  Dl_info object{};
  if (::dladdr(address, &object) == 0) return;
  // The loader knows the object by this name, even if the file has gone since.
  if (::dlopen(object.dli_fname, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE) == nullptr) {
    ::dlerror();  // Clears the message, which the application would take for its own.
  }
#endif
}

// Waits on the monotonic clock. `mutex` must be locked. Returns false at the deadline, and true
// after a notification or a spurious wake-up. timed_wait.h says why the standard call is only the
// fallback.
inline bool WaitUntil(std::condition_variable& changed, std::mutex& mutex,
                      std::chrono::steady_clock::time_point deadline) {
#if QUORATE_USE_GLIBC(30)
  const std::chrono::nanoseconds time = deadline.time_since_epoch();
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
  timespec until{};
  until.tv_sec = seconds.count();
  until.tv_nsec = (time - seconds).count();
  return ::pthread_cond_clockwait(changed.native_handle(), mutex.native_handle(), CLOCK_MONOTONIC,
                                  &until) == 0;
#else
  std::unique_lock lock(mutex, std::adopt_lock);
  const std::cv_status status = changed.wait_until(lock, deadline);
  static_cast<void>(lock.release());
  return status == std::cv_status::no_timeout;
#endif
}

}  // namespace quorate::portability
