#include "jepsen/hook/read_fault.h"

#include <fnmatch.h>
#include <sys/stat.h>
#include <sys/uio.h>

#include <atomic>
#include <cerrno>
#include <cstdint>

#include "jepsen/hook/file_hang.h"
#include "jepsen/hook/mapped_order.h"

namespace quorate::hook {
namespace {

// A flush writes its tables as new-*, and RocksDB reads them before it renames them.
constexpr const char* kTables = "*/@(*.sst|new-+([a-z]))";

struct Order {
  std::atomic<std::int64_t> failures_left;  // the harness sets it last
  std::atomic<std::int64_t> failed;
  std::atomic<std::int64_t> successes_left;  // before the first failure
  std::atomic<std::uint64_t> device;
  std::atomic<std::uint64_t> inode;  // 0 selects every offset of every table
  std::atomic<std::int64_t> offset;
};

// NOLINTNEXTLINE: null until this library has been initialized
Order* const kOrder = MapOrder<Order>("QUORATE_READ_FAULT");

bool IsSelected(int file, off_t offset, std::size_t size) {
  if (kOrder->inode == 0) return ::fnmatch(kTables, PathOf(file).c_str(), FNM_EXTMATCH) == 0;
  if (kOrder->offset < offset || kOrder->offset >= offset + static_cast<off_t>(size)) return false;
  struct stat status{};
  return ::fstat(file, &status) == 0 && status.st_dev == kOrder->device &&
         status.st_ino == kOrder->inode;
}

}  // namespace

bool FailReadIfOrdered(int file, off_t offset, std::size_t size, int flags) {
  if (kOrder == nullptr || kOrder->failures_left <= 0) return false;
  if (!IsSelected(file, offset, size)) return false;
  if ((flags & RWF_NOWAIT) != 0) {  // Only data that is not in the page cache can be unreadable.
    errno = EAGAIN;
    return true;
  }
  if (kOrder->successes_left.fetch_sub(1) > 0) return false;
  if (kOrder->failures_left.fetch_sub(1) <= 0) return false;
  ++kOrder->failed;
  errno = EIO;
  return true;
}

}  // namespace quorate::hook
