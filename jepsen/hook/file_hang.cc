#include "jepsen/hook/file_hang.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <ctime>
#include <string>

#include "jepsen/hook/mapped_order.h"
#include "jepsen/hook/read_fault.h"
#include "jepsen/simulator/library/wrap.h"

namespace quorate::hook {
namespace {

struct Order {
  std::atomic<std::uint64_t> call;     // a FileCall, or 0
  std::atomic<std::uint64_t> blocked;  // counts the calls that have had to wait
  std::array<char, 240> pattern;       // of absolute paths; it changes only while `call` is 0
};

// NOLINTNEXTLINE: null until this library has been initialized
Order* const kOrder = MapOrder<Order>("QUORATE_HANG");

bool IsOrdered(FileCall call) {
  return kOrder != nullptr && kOrder->call.load() == static_cast<std::uint64_t>(call);
}

bool IsOrdered(FileCall call, const char* path) {
  return IsOrdered(call) && ::fnmatch(kOrder->pattern.data(), path, FNM_EXTMATCH) == 0;
}

void HangIfOrdered(FileCall call, const char* path) {
  if (!IsOrdered(call, path)) return;
  ++kOrder->blocked;
  constexpr timespec kPause{.tv_sec = 0, .tv_nsec = 20'000'000};
  // libfaketime would change the duration of nanosleep().
  while (IsOrdered(call, path)) ::syscall(SYS_nanosleep, &kPause, nullptr);
}

}  // namespace

std::string PathOf(int file) {
  std::array<char, PATH_MAX> path{};
  const int before = errno;
  const std::string link = "/proc/self/fd/" + std::to_string(file);
  const ssize_t size = ::readlink(link.c_str(), path.data(), path.size());
  errno = before;
  return {path.data(), size < 0 ? 0 : static_cast<std::size_t>(size)};
}

void HangIfOrdered(FileCall call, int file) {
  if (IsOrdered(call)) HangIfOrdered(call, PathOf(file).c_str());
}

extern "C" {

int HangingOpen(const char* path, int flags, mode_t mode) {
  HangIfOrdered(FileCall::kOpen, path);
  return QUORATE_REAL(open)(path, flags, mode);
}

ssize_t HangingRead(int file, void* data, std::size_t size) {
  HangIfOrdered(FileCall::kRead, file);
  return QUORATE_REAL(read)(file, data, size);
}

ssize_t HangingReadAt(int file, void* data, std::size_t size, off_t offset) {
  HangIfOrdered(FileCall::kRead, file);
  if (FailReadIfOrdered(file, offset, size, /*flags=*/0)) return -1;
  return QUORATE_REAL(pread)(file, data, size, offset);
}

// The data of a file that hangs is not in the page cache.
ssize_t HangingReadParts(int file, const iovec* parts, int count, off_t offset, int flags) {
  if ((flags & RWF_NOWAIT) == 0) {
    HangIfOrdered(FileCall::kRead, file);
  } else if (IsOrdered(FileCall::kRead) && IsOrdered(FileCall::kRead, PathOf(file).c_str())) {
    errno = EAGAIN;
    return -1;
  }
  std::size_t size = 0;
  for (int part = 0; part < count; ++part) size += parts[part].iov_len;
  if (FailReadIfOrdered(file, offset, size, flags)) return -1;
  return QUORATE_REAL(preadv2)(file, parts, count, offset, flags);
}

ssize_t HangingWrite(int file, const void* data, std::size_t size) {
  HangIfOrdered(FileCall::kWrite, file);
  return QUORATE_REAL(write)(file, data, size);
}

int HangingRename(const char* from, const char* to) {
  HangIfOrdered(FileCall::kRename, to);
  return QUORATE_REAL(rename)(from, to);
}

int HangingLink(const char* from, const char* to) {
  HangIfOrdered(FileCall::kRename, to);
  return QUORATE_REAL(link)(from, to);
}

int HangingUnlink(const char* path) {
  HangIfOrdered(FileCall::kUnlink, path);
  return QUORATE_REAL(unlink)(path);
}

}  // extern "C"

QUORATE_REPLACE(open, HangingOpen);
QUORATE_REPLACE(open64, HangingOpen);
QUORATE_REPLACE(read, HangingRead);
QUORATE_REPLACE(pread, HangingReadAt);
QUORATE_REPLACE(pread64, HangingReadAt);
QUORATE_REPLACE(preadv2, HangingReadParts);
QUORATE_REPLACE(write, HangingWrite);
QUORATE_REPLACE(rename, HangingRename);
QUORATE_REPLACE(link, HangingLink);
QUORATE_REPLACE(unlink, HangingUnlink);

}  // namespace quorate::hook
