#include "tools/backup/directory_lock.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <system_error>
#include <thread>

#include "tools/backup/backup_file.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

constexpr std::chrono::hours kMaxDirectoryWait{1};
constexpr std::chrono::milliseconds kDirectoryPollInterval{50};

class DirectoryLock final : public storage::FileLock {
 public:
  explicit DirectoryLock(int descriptor) : descriptor_(descriptor) {}
  ~DirectoryLock() override { ::close(descriptor_); }
  DirectoryLock(const DirectoryLock&) = delete;
  DirectoryLock& operator=(const DirectoryLock&) = delete;

 private:
  const int descriptor_;
};

std::unexpected<storage::Error> UnusableDirectory(const std::string& path) {
  const std::string reason = std::generic_category().message(errno);
  return storage::Fail(storage::ErrorCode::kIo,
                       "cannot store backups in " + path + ": " + reason +
                           ". Choose a directory that this user can read and write");
}

storage::Status CreateDirectoriesDurably(storage::FileSystem& files,
                                         const std::filesystem::path& path) {
  const storage::Result<bool> exists = files.Exists(path);
  if (!exists) return storage::Forward(exists);
  if (*exists) return {};
  if (path.has_parent_path()) {
    QUORATE_RETURN_IF_ERROR(CreateDirectoriesDurably(files, path.parent_path()));
  }
  QUORATE_RETURN_IF_ERROR(files.CreateDirectory(path));
  return SyncBackupDirectory(files, path / "..");
}

}  // namespace

storage::Result<std::unique_ptr<storage::FileLock>> LockBackupDirectory(
    storage::FileSystem& files, const std::string& path, const Interrupt& interrupt) {
  QUORATE_RETURN_IF_ERROR(CreateDirectoriesDurably(files, path));
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return UnusableDirectory(path);
  std::unique_ptr<storage::FileLock> lock = std::make_unique<DirectoryLock>(descriptor);
  if (::access(path.c_str(), W_OK) != 0) return UnusableDirectory(path);
  const auto deadline = std::chrono::steady_clock::now() + kMaxDirectoryWait;
  for (bool first = true; ::flock(descriptor, LOCK_EX | LOCK_NB) != 0; first = false) {
    if (errno != EWOULDBLOCK) return UnusableDirectory(path);
    if (first) PrintError("waiting for another backup into " + path + " to finish");
    if (interrupt.raised() || std::chrono::steady_clock::now() > deadline) {
      return storage::Fail(
          storage::ErrorCode::kLocked,
          "another backup into " + path + " is still running. Stop it, or run backups less often");
    }
    std::this_thread::sleep_for(kDirectoryPollInterval);
  }
  return lock;
}

}  // namespace quorate::tools
