#include "src/server/startup/disk_checks.h"

#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <format>
#include <string_view>
#include <system_error>

#include "src/server/config/options.h"

namespace quorate::server {
namespace {

// RocksDB's target size of a table. It may write tables of twice that size, and a memtable may
// also exceed its size.
constexpr std::uint64_t kTargetTableBytes = 64 << 20;
constexpr mode_t kSnapshotDirectoryMode = 0750;

// Explains the errno of an operation that has just failed.
Validation<storage::Error> ValidateFailure(std::string_view operation, const std::string& path) {
  const int error = errno;
  if (error == ENOSPC || error == EDQUOT || error == EIO) return {};
  return storage::Fail(
      storage::ErrorCode::kInvalid,
      std::format("this node must be able to {} {}, but cannot: {}. Make this node's user the "
                  "owner of the whole data directory, or move it to a writable local file system "
                  "such as ext4 or XFS",
                  operation, path, std::generic_category().message(error)));
}

bool EnsureDirectory(const std::string& path) {
  return ::mkdir(path.c_str(), kSnapshotDirectoryMode) == 0 || errno == EEXIST;
}

}  // namespace

Validation<storage::Error> ValidateFileSizeLimit(const ServerOptions& options) {
  const std::uint64_t needed = std::max(
      {options.log.segment_bytes, 2 * options.database.memtable_bytes, 2 * kTargetTableBytes});
  rlimit limit{};
  if (::getrlimit(RLIMIT_FSIZE, &limit) != 0 || limit.rlim_cur >= needed) return {};
  return storage::Fail(
      storage::ErrorCode::kInvalid,
      std::format("the file size limit of this process is {} bytes, but log segments and tables "
                  "need at least {}. Remove it with `ulimit -f unlimited`, or with "
                  "LimitFSIZE=infinity under systemd",
                  limit.rlim_cur, needed));
}

// Recovery reports a missing log as corruption.
Validation<storage::Error> ValidateLogDirectory(const std::string& path) {
  if (::access(path.c_str(), R_OK | W_OK | X_OK) == 0 || errno == ENOENT) return {};
  return ValidateFailure("create log segments in", path);
}

Validation<storage::Error> ValidateSnapshotDirectory(const std::string& path) {
  const std::string trial = path + "/trial";
  const std::string staged = trial + ".tmp";
  static_cast<void>(::rmdir(trial.c_str()));  // Not every file system can replace a directory.
  if (!EnsureDirectory(path) || !EnsureDirectory(staged)) {
    return ValidateFailure("create snapshots in", path);
  }
  if (::rename(staged.c_str(), trial.c_str()) != 0) {
    auto verdict = ValidateFailure("rename directories in", path);
    static_cast<void>(::rmdir(staged.c_str()));
    return verdict;
  }
  if (::rmdir(trial.c_str()) != 0) return ValidateFailure("remove directories in", path);
  return {};
}

}  // namespace quorate::server
