// A preloaded library that imitates a file system or a sandbox without certain operations.
// For example, FAIL_LINK=1 makes every link() fail with errno 1.
#include <dlfcn.h>
#include <sys/stat.h>
#include <sys/types.h>

#include <cerrno>
#include <cstdlib>

namespace {

template <typename... Arguments>
int CallUnless(const char* variable, const char* function, Arguments... arguments) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe)
  if (const char* const error = std::getenv(variable)) {
    errno = static_cast<int>(std::strtol(error, nullptr, 10));
    return -1;
  }
  return reinterpret_cast<int (*)(Arguments...)>(::dlsym(RTLD_NEXT, function))(arguments...);
}

}  // namespace

// NOLINTBEGIN(readability-identifier-naming)
extern "C" {

int link(const char* from, const char* to) noexcept {
  return CallUnless("FAIL_LINK", "link", from, to);
}

int fallocate(int file, int mode, off_t offset, off_t bytes) {
  return CallUnless("FAIL_FALLOCATE", "fallocate", file, mode, offset, bytes);
}

int sync_file_range(int file, off_t offset, off_t bytes, unsigned flags) {
  if (bytes == 0) return 0;  // RocksDB tests the call in this way, and asserts that it works.
  return CallUnless("FAIL_SYNC_RANGE", "sync_file_range", file, offset, bytes, flags);
}

int rename(const char* from, const char* to) noexcept {
  struct stat status{};
  const bool directory = ::stat(from, &status) == 0 && S_ISDIR(status.st_mode);
  return CallUnless(directory ? "FAIL_RENAME_DIRECTORY" : "QUORATE_FAIL_RENAME_FILE", "rename",
                    from, to);
}

int rmdir(const char* path) noexcept {
  return CallUnless("FAIL_RMDIR", "rmdir", path);
}

}  // extern "C"
// NOLINTEND(readability-identifier-naming)
