#include "tools/backup/backup_file.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "base/crc32c.h"
#include "storage/files/backup.h"
#include "storage/files/backup_rows.h"
#include "storage/files/files.h"
#include "tools/backup/read_back.h"
#include "tools/common/replaced_file.h"

namespace quorate::tools {

namespace {

// Takes bytes in order only.
class StdoutFile final : public storage::File {
 public:
  storage::Result<std::string> Read(std::uint64_t /*offset*/, std::size_t /*size*/) const override {
    return storage::Fail(storage::ErrorCode::kInvalid, "stdout cannot be read");
  }
  storage::Status Write(std::uint64_t /*offset*/, std::string_view data) override {
    while (!data.empty()) {
      const ssize_t written = ::write(STDOUT_FILENO, data.data(), data.size());
      if (written < 0 && errno == EINTR) continue;
      if (written < 0) return Failed("writing to stdout failed");
      data.remove_prefix(static_cast<std::size_t>(written));
      bytes_ += static_cast<std::uint64_t>(written);
    }
    return {};
  }
  storage::Status Sync() override {
    const bool done = ::fdatasync(STDOUT_FILENO) == 0;
    return done || errno == EINVAL || errno == EROFS ? storage::Status()
                                                     : Failed("syncing stdout failed");
  }
  storage::Result<std::uint64_t> Size() const override { return bytes_; }

 private:
  static std::unexpected<storage::Error> Failed(const std::string& what) {
    return storage::Fail(storage::ErrorCode::kIo,
                         what + ": " + std::generic_category().message(errno));
  }

  std::uint64_t bytes_ = 0;
};

std::string DirectoryOf(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

}  // namespace

storage::Status SyncBackupDirectory(storage::FileSystem& files, const std::string& path) {
  const storage::Status synced = files.SyncDirectory(path);
  return !synced && synced.error().code == storage::ErrorCode::kInvalid ? storage::Status() : synced;
}

storage::Status BackupFile::Check(storage::FileSystem& files, const std::string& path,
                                  bool replace) {
  if (path == kStdout) return {};
  if (const auto target = FindFileToReplace(path); !target) {
    return storage::Fail(storage::ErrorCode::kExists, target.error() + ": choose another name");
  }
  const storage::Result<bool> exists = files.Exists(path);
  if (!exists) return storage::Forward(exists);
  if (!*exists || replace) return {};
  return storage::Fail(storage::ErrorCode::kExists,
                       path + " already exists: choose another name, or overwrite it with --force");
}

storage::Result<std::unique_ptr<BackupFile>> BackupFile::Create(storage::FileSystem& files,
                                                                const std::string& path,
                                                                bool replace,
                                                                const storage::Manifest& manifest) {
  const std::string target = path == kStdout ? path : FindFileToReplace(path).value_or(path);
  std::unique_ptr<BackupFile> backup(new BackupFile(files, target, replace, manifest));
  QUORATE_RETURN_IF_ERROR(Check(files, path, replace));
  QUORATE_RETURN_IF_ERROR(backup->Begin());
  return backup;
}

BackupFile::BackupFile(storage::FileSystem& files, std::string path, bool replace,
                       const storage::Manifest& manifest)
    : files_(files),
      path_(std::move(path)),
      temporary_(path_ + std::string(kPartialBackupSuffix)),
      replace_(replace),
      manifest_(manifest),
      header_(storage::BackupHeader(manifest)),
      bytes_(header_.size() + manifest.bytes()) {}

BackupFile::~BackupFile() {
  if (lock_ == nullptr) return;
  file_.reset();
  static_cast<void>(files_.Remove(temporary_));
  Unlock();
}

void BackupFile::Unlock() {
  static_cast<void>(files_.Remove(path_ + std::string(kBackupLockSuffix)));
  lock_.reset();
}

storage::Status BackupFile::Begin() {
  if (path_ == kStdout) {
    file_ = std::make_unique<StdoutFile>();
    return Write(header_);
  }
  const storage::Result<std::uint64_t> room = files_.FreeBytes(DirectoryOf(path_));
  if (!room) return storage::Forward(room);
  if (*room < bytes_) {
    return storage::Fail(storage::ErrorCode::kNoSpace, "the disk of " + path_ +
                                                           " is too full: the backup needs " +
                                                           std::to_string(bytes_) + " bytes, and " +
                                                           std::to_string(*room) + " are free");
  }
  auto lock = files_.Lock(path_ + std::string(kBackupLockSuffix));
  if (!lock && lock.error().code == storage::ErrorCode::kLocked) {
    return storage::Fail(storage::ErrorCode::kExists,
                         "another backup to " + path_ + " is in progress");
  }
  if (!lock) return Explain(lock.error());
  lock_ = std::move(*lock);
  QUORATE_RETURN_IF_ERROR(storage::RemoveIfExists(files_, temporary_));  // of a killed writer
  // A replacement stays private until it gets the permissions of the old file.
  const mode_t mask = ::umask(S_IRWXG | S_IRWXO);
  if (::access(path_.c_str(), F_OK) != 0) ::umask(mask);
  auto file = files_.Open(temporary_, storage::OpenMode::kCreate);
  ::umask(mask);
  if (!file) return Explain(file.error());
  file_ = std::move(*file);
  return Write(header_);
}

storage::Status BackupFile::Write(std::string_view bytes) {
  const storage::Status written = file_->Write(offset_, bytes);
  if (!written) return Explain(written.error());
  offset_ += bytes.size();
  return {};
}

storage::Status BackupFile::WriteToCurrentFile(std::string_view bytes) {
  QUORATE_RETURN_IF_ERROR(Write(bytes));
  crc_ = storage::Crc32c(bytes, crc_);
  bytes_of_file_ += bytes.size();
  return {};
}

storage::Status BackupFile::Append(std::string_view bytes) {
  if (storage::HoldsRows(manifest_)) return WriteToCurrentFile(bytes);
  while (!bytes.empty()) {
    QUORATE_RETURN_IF_ERROR(CheckCompleted());
    if (number_ == manifest_.files.size()) {
      return storage::Fail(storage::ErrorCode::kCorrupt,
                           "received more bytes than the snapshot contains");
    }
    const std::uint64_t left = manifest_.files[number_].bytes - bytes_of_file_;
    const std::string_view part = bytes.substr(0, std::min<std::uint64_t>(left, bytes.size()));
    QUORATE_RETURN_IF_ERROR(WriteToCurrentFile(part));
    bytes.remove_prefix(part.size());
  }
  return CheckCompleted();
}

// Goes on to the first file that lacks bytes; those before it are as they should be.
storage::Status BackupFile::CheckCompleted() {
  while (number_ < manifest_.files.size()) {
    const storage::SnapshotFile& expected = manifest_.files[number_];
    if (bytes_of_file_ < expected.bytes) return {};
    if (crc_ != expected.crc32c) {
      return storage::Fail(
          storage::ErrorCode::kCorrupt,
          "the file " + expected.name +
              " of the snapshot does not match its checksum: it was corrupted on the node's disk "
              "or in transit. The backup was discarded. Retry, or select another node with --node");
    }
    ++number_;
    bytes_of_file_ = 0;
    crc_ = 0;
  }
  return {};
}

storage::Status BackupFile::Finish() {
  if (storage::HoldsRows(manifest_)) {
    manifest_.files.front().bytes = bytes_of_file_;
    bytes_ = offset_;
  }
  QUORATE_RETURN_IF_ERROR(CheckCompleted());
  if (number_ < manifest_.files.size()) {
    return storage::Fail(storage::ErrorCode::kCorrupt,
                         "received fewer bytes than the snapshot contains");
  }
  const storage::Result<std::uint64_t> size = file_->Size();
  if (!size) return storage::Forward(size);
  if (*size != bytes_) {
    return storage::Fail(storage::ErrorCode::kIo,
                         temporary_ + " has " + std::to_string(*size) + " bytes instead of " +
                             std::to_string(bytes_) + ": another process may be writing to it");
  }
  if (const storage::Status synced = file_->Sync(); !synced) return Explain(synced.error());
  if (path_ == kStdout) return {};
  file_.reset();
  if (const storage::Status verified = ReadBackBackup(files_, temporary_); !verified) {
    return storage::Fail(verified.error().code,
                         "reading " + temporary_ + " back failed, so it was discarded. Check its " +
                             "disk (" + verified.error().message + ")");
  }
  QUORATE_RETURN_IF_ERROR(Check(files_, path_, replace_));  // it may have come meanwhile
  InheritPermissions(path_, temporary_);
  QUORATE_RETURN_IF_ERROR(files_.Rename(temporary_, path_));
  Unlock();
  return SyncBackupDirectory(files_, DirectoryOf(path_));
}

storage::Status BackupFile::Explain(const storage::Error& error) const {
  if (error.code != storage::ErrorCode::kNoSpace) return std::unexpected(error);
  return storage::Fail(storage::ErrorCode::kNoSpace,
                       "the disk of " + path_ + " is full: the backup needs " +
                           std::to_string(bytes_) + " bytes, and " + std::to_string(offset_) +
                           " were written. The partial file was discarded");
}

}  // namespace quorate::tools
