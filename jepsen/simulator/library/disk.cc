#include "jepsen/simulator/library/disk.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>

#include "jepsen/simulator/library/power_cut.h"
#include "jepsen/simulator/library/turn.h"
#include "jepsen/simulator/library/wrap.h"

namespace quorate::whole {
namespace {

constexpr std::uint64_t kCacheMissOneIn = 4;
constexpr Time kMaxReadTime = 200us;
constexpr std::uint64_t kSlowSyncOneIn = 200;
constexpr Time kMaxSlowSyncTime = 50ms;
constexpr Time kHangPollInterval = 1ms;

struct stat StatusOf(int fd) {
  struct stat status{};
  Syscall(SYS_fstat, fd, &status);
  return status;
}

// The node's log output is not on its disk.
bool IsTracked(int fd) {
  return ThisMachine().disk.tracked && fd > STDERR_FILENO;
}

void PassBreakpoint(DiskCall call) {
  Breakpoint& point = ThisMachine().disk.breakpoint;
  while (point.stopped_at != 0) SleepFor(kHangPollInterval);
  if ((point.counted_calls & call) == 0 || --point.calls_left != 0) return;
  point.stopped_at = call;
  while (point.stopped_at != 0) SleepFor(kHangPollInterval);
}

// Waits while the disk hangs. Returns false if the call must fail.
bool ReachDisk(DiskCall call) {
  Disk& disk = ThisMachine().disk;
  while (disk.hanging) SleepFor(kHangPollInterval);
  PassBreakpoint(call);
  return !disk.failing && (disk.fails_in == 0 || --disk.fails_in != 0);
}

enum class Change : std::uint8_t { kWrite, kReserve, kTruncate };

// Returns a negative error number if the change of [offset, offset + size) must fail.
long Prepare(Change change, int fd, std::int64_t offset, std::int64_t size) {
  if (!IsTracked(fd)) return 0;
  if (!ReachDisk(kWriteCall)) return -EIO;
  Disk& disk = ThisMachine().disk;
  const struct stat status = StatusOf(fd);
  if (const std::int64_t growth = offset + size - status.st_size;
      disk.full && change != Change::kTruncate && growth > 0) {
    if (growth > disk.free_bytes) return -ENOSPC;
    disk.free_bytes -= growth;
  }
  const std::int64_t written = change == Change::kWrite ? size : 0;
  const std::int64_t rest = status.st_size - offset;
  RememberChange(disk, fd, status.st_ino, {Now(), status.st_size, offset, written},
                 change == Change::kTruncate ? rest : std::min(rest, written));
  return 0;
}

}  // namespace

bool ReadFails(int fd) {
  return IsTracked(fd) && ThisMachine().disk.failing;
}

long WriteFile(int fd, std::string_view bytes) {
  if (IsTracked(fd)) {
    const bool appends = (Syscall(SYS_fcntl, fd, F_GETFL) & O_APPEND) != 0;
    const long offset = appends ? StatusOf(fd).st_size : Syscall(SYS_lseek, fd, 0, SEEK_CUR);
    if (const long error = Prepare(Change::kWrite, fd, offset, std::ssize(bytes))) return error;
  }
  return Syscall(SYS_write, fd, bytes.data(), bytes.size());
}

extern "C" {

long WriteAt(int fd, const char* data, std::size_t size, off_t offset) {
  Step(1us + Time(size / 2));
  TheWorld().Record(static_cast<std::uint64_t>(offset), {data, size});
  const long error = Prepare(Change::kWrite, fd, offset, static_cast<std::int64_t>(size));
  return SetErrno(error != 0 ? error : Syscall(SYS_pwrite64, fd, data, size, offset));
}

long ReadAt(int fd, void* data, std::size_t size, off_t offset) {
  return SetErrno(ReadFails(fd) ? -EIO : Syscall(SYS_pread64, fd, data, size, offset));
}

// The seed decides what the page cache holds.
long ReadIfCached(int fd, const iovec* parts, int count, off_t offset, int flags) {
  Step();
  if (Chance& chance = TheWorld().disk; chance.OneIn(kCacheMissOneIn)) {
    if ((flags & RWF_NOWAIT) != 0) return SetErrno(-EAGAIN);
    SleepFor(chance.Below(kMaxReadTime));
  }
  return SetErrno(ReadFails(fd) ? -EIO : Syscall(SYS_preadv, fd, parts, count, offset));
}

long Truncate(int fd, off_t size) {
  const long error = Prepare(Change::kTruncate, fd, size, 0);
  return SetErrno(error != 0 ? error : Syscall(SYS_ftruncate, fd, size));
}

// Only the size changes, because a tmpfs would allocate all that memory.
long Reserve(int fd, int mode, off_t offset, off_t size) {
  if (mode == FALLOC_FL_KEEP_SIZE) return 0;
  if (mode != 0) return SetErrno(-EOPNOTSUPP);
  const long error = Prepare(Change::kReserve, fd, offset, size);
  return SetErrno(error != 0
                      ? error
                      : Syscall(SYS_ftruncate, fd, std::max(StatusOf(fd).st_size, offset + size)));
}

// An fsync covers the changes before its start, and counts only at its end.
long Sync(int fd) {
  World& world = JoinedWorld();
  const Time began = Now();
  const Time usual = world.conditions.sync_time;
  const bool slow = world.conditions.stall_one_in != 0 && world.disk.OneIn(kSlowSyncOneIn);
  SleepFor(usual + world.disk.Below(slow ? kMaxSlowSyncTime : usual));
  if (!IsTracked(fd)) return 0;
  const struct stat status = StatusOf(fd);
  if (!ReachDisk(S_ISDIR(status.st_mode) ? kDirectorySyncCall : kFileSyncCall))
    return SetErrno(-EIO);
  if (S_ISDIR(status.st_mode)) RememberEntries(Self()->process->machine, fd);
  auto& unsynced = ThisMachine().disk.unsynced;
  std::erase_if(unsynced[status.st_ino],
                [&](const UnsyncedChange& change) { return change.at <= began; });
  if (unsynced[status.st_ino].empty()) unsynced.erase(status.st_ino);
  return 0;
}

long Rename(const char* from, const char* to) {
  if (Self() != nullptr) PassBreakpoint(kRenameCall);
  return SetErrno(Syscall(SYS_rename, from, to));
}

long Unlink(const char* path) {
  if (Self() != nullptr) PassBreakpoint(kUnlinkCall);
  return SetErrno(Syscall(SYS_unlink, path));
}

int GetDiskSpace(const char* path, struct statvfs* space) {
  if (QUORATE_REAL(statvfs)(path, space) != 0) return -1;
  space->f_blocks = Disk::kBytes / space->f_frsize;
  space->f_bfree = space->f_bavail =
      static_cast<fsblkcnt_t>(ThisMachine().disk.free_bytes) / space->f_frsize;
  return 0;
}

}  // extern "C"

QUORATE_REPLACE(pwrite, WriteAt);
QUORATE_REPLACE(pwrite64, WriteAt);
QUORATE_REPLACE(pread, ReadAt);
QUORATE_REPLACE(pread64, ReadAt);
QUORATE_REPLACE(preadv2, ReadIfCached);
QUORATE_REPLACE(preadv64v2, ReadIfCached);
QUORATE_REPLACE(ftruncate, Truncate);
QUORATE_REPLACE(ftruncate64, Truncate);
QUORATE_REPLACE(fallocate, Reserve);
QUORATE_REPLACE(fallocate64, Reserve);
QUORATE_REPLACE(fsync, Sync);
QUORATE_REPLACE(fdatasync, Sync);
QUORATE_REPLACE(rename, Rename);
QUORATE_REPLACE(unlink, Unlink);
QUORATE_REPLACE(statvfs, GetDiskSpace);
QUORATE_REPLACE(statvfs64, GetDiskSpace);

}  // namespace quorate::whole
