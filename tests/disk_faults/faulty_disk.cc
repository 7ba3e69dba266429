#include "tests/disk_faults/faulty_disk.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstdarg>
#include <cstdio>
#include <filesystem>
#include <mutex>
#include <type_traits>

namespace quorate::storage::disk_faults {
namespace {

std::atomic<bool> armed{false};
std::mutex disk_mutex;
struct {
  std::string name;  // of the directory, whose path may contain symbolic links
  Fault fault;
  int operations = 0;
  std::string failed_file_type;
} injected;

bool HasStruck() {
  const std::lock_guard lock(disk_mutex);
  return injected.operations >= injected.fault.operation;
}

std::string PathOf(const char* path) {
  return path;
}

std::string PathOf(int file) {
  std::error_code ignored;
  return std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(file), ignored);
}

// `file` is a path or a descriptor.
bool Strikes(Fault::Kind kind, auto file) {
  if (!armed) return false;
  const std::lock_guard lock(disk_mutex);
  const Fault& fault = injected.fault;
  if (kind != fault.kind || fault.operation == 0) return false;
  std::string path = PathOf(file);
  if (path.find(injected.name) == std::string::npos || path.ends_with("/LOG")) return false;
  if (++injected.operations < fault.operation) return false;
  if (fault.duration == Fault::kOnce) return injected.operations == fault.operation;
  if (fault.duration == Fault::kFromThenOn) return true;
  path.erase(0, path.rfind('/'));
  std::erase_if(path, [](char letter) { return letter >= '0' && letter <= '9'; });
  if (injected.operations == fault.operation) injected.failed_file_type = path;
  return path == injected.failed_file_type && !std::is_pointer_v<decltype(file)>;
}

bool ReadFails(auto file) {
  if (!Strikes(Fault::kReadError, file)) return false;
  errno =
      std::array{EIO, EBADMSG, EUCLEAN}.at(static_cast<std::size_t>(injected.fault.operation % 3));
  return true;
}

bool WriteFails(auto file) {
  if (!Strikes(Fault::kWriteError, file) && !Strikes(Fault::kNoSpace, file)) return false;
  errno = injected.fault.kind == Fault::kNoSpace ? ENOSPC : EIO;
  return true;
}

template <typename Function>
Function* Real(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

}  // namespace

FaultyDisk::FaultyDisk(const std::string& directory, const Fault& fault) {
  const std::lock_guard lock(disk_mutex);
  injected = {std::filesystem::path(directory).filename(), fault, 0, {}};
  armed = true;
}

FaultyDisk::~FaultyDisk() {
  armed = false;
}

void ForEachFault(std::initializer_list<Fault::Kind> kinds,
                  const std::function<void(const Fault&)>& trial) {
  for (const Fault::Kind kind : kinds) {
    for (const auto duration : {Fault::kOnce, Fault::kFromThenOn, Fault::kSameFileType}) {
      if (duration == Fault::kSameFileType && kind != Fault::kNoSpace) continue;
      Fault fault{kind, duration};
      do {
        ++fault.operation;
        SCOPED_TRACE(testing::Message() << "kind " << +kind << ", duration " << +duration
                                        << ", operation " << fault.operation);
        trial(fault);
        if (testing::Test::HasFailure()) return;
      } while (HasStruck());
      EXPECT_GT(fault.operation, 1) << "the trial does not use the disk";
    }
  }
}

void ExpectCausedBy(const Fault& fault, const Error& error) {
  constexpr std::array kCodes = {ErrorCode::kCorrupt, ErrorCode::kCorrupt, ErrorCode::kIo,
                                 ErrorCode::kNoSpace};
  EXPECT_TRUE(HasStruck()) << error.message;
  EXPECT_EQ(error.code, kCodes.at(fault.kind)) << error.message;
}

extern "C" {

ssize_t pread(int file, void* to, size_t size, off_t offset) {
  if (armed && injected.fault.on_read) injected.fault.on_read();
  if (ReadFails(file)) return -1;
  const ssize_t got = ::pread64(file, to, size, offset);
  if (got > 0 && Strikes(Fault::kFlippedBit, file)) *static_cast<unsigned char*>(to) ^= 1U;
  return got;
}

ssize_t preadv2(int file, const iovec* parts, int /*count*/, off_t offset, int flags) {
  if (!armed || flags == 0) return pread(file, parts->iov_base, parts->iov_len, offset);
  errno = EAGAIN;
  return -1;
}

int open(const char* path, int flags, ...) {
  va_list arguments;
  va_start(arguments, flags);
  const bool creates = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE;
  const mode_t mode = creates ? va_arg(arguments, mode_t) : 0;
  va_end(arguments);
  if (creates ? WriteFails(path) : armed && PathOf(path).ends_with(".sst") && ReadFails(path))
    return -1;
  return ::openat(AT_FDCWD, path, flags, mode);
}

ssize_t write(int file, const void* from, size_t size) {
  static auto* const real = Real<ssize_t(int, const void*, size_t)>("write");
  return WriteFails(file) ? -1 : real(file, from, size);
}

int link(const char* from, const char* to) noexcept {
  return WriteFails(to) ? -1 : ::linkat(AT_FDCWD, from, AT_FDCWD, to, 0);
}

int rename(const char* from, const char* to) noexcept {
  return WriteFails(to) ? -1 : ::renameat(AT_FDCWD, from, AT_FDCWD, to);
}

// No test cuts the power, so these three save the time of the real calls.
int fsync(int file) {
  return WriteFails(file) ? -1 : 0;
}

int fdatasync(int file) {
  return fsync(file);
}

int fallocate(int file, int /*mode*/, off_t /*offset*/, off_t /*size*/) {
  return fsync(file);
}

// RocksDB sleeps for a second after each failed compaction.
int usleep(useconds_t /*microseconds*/) {
  return ::sched_yield();
}

}  // extern "C"

}  // namespace quorate::storage::disk_faults
