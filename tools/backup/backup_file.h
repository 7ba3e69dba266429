// tools/backup: `quorate backup` and `quorate snapshot`. Read backup.cc (the commands) first.
// backup_source.h chooses the member, and read_back.h verifies a stored file.
// backup_series.h and directory_lock.h implement --dir. confirm_backup.cc makes a stream count.
//
// The file that a backup is written to (its form: storage/files/backup.h).
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/file_system.h"
#include "base/result.h"
#include "storage/files/manifest.h"

namespace quorate::tools {

// The path that stands for stdout, to which the same bytes go as they come, whatever happens later:
// what is cut short is no backup, and each reader of one notices.
inline constexpr const char* kStdout = "-";
inline constexpr std::string_view kPartialBackupSuffix = ".tmp";
// The lock has a file of its own, because on SMB it forbids I/O through other descriptors.
inline constexpr std::string_view kBackupLockSuffix = ".tmp.lock";

// Like FileSystem::SyncDirectory(), but succeeds on network file systems that have no such call.
storage::Status SyncBackupDirectory(storage::FileSystem& files, const std::string& path);

// Written as PATH.tmp, and given its name once it is whole and durable: whatever goes wrong, PATH
// is as it was before, and PATH.tmp is gone. Not thread-safe.
class BackupFile {
 public:
  // kExists: there is a PATH, and `replace` is not set; or another backup to PATH is under way.
  // kNoSpace: the disk has too little room for all of it; the message says how much is needed.
  static storage::Result<std::unique_ptr<BackupFile>> Create(storage::FileSystem& files,
                                                             const std::string& path, bool replace,
                                                             const storage::Manifest& manifest);
  // Whether a backup may be written to `path`; to know it before a snapshot is taken for it.
  static storage::Status Check(storage::FileSystem& files, const std::string& path, bool replace);

  // Removes what is not finished.
  ~BackupFile();
  BackupFile(const BackupFile&) = delete;
  BackupFile& operator=(const BackupFile&) = delete;

  // The bytes of the manifest's files, one file after the other. kCorrupt: a file that they
  // complete does not match its checksum. Rows may have any size, and only Finish() checks them.
  storage::Status Append(std::string_view bytes);
  // After the last Append(): syncs the file, verifies it from the disk and renames it to PATH.
  storage::Status Finish();

  // Of the whole backup. With rows, it is an estimate until Finish().
  std::uint64_t bytes() const { return bytes_; }

 private:
  BackupFile(storage::FileSystem& files, std::string path, bool replace,
             const storage::Manifest& manifest);

  storage::Status Begin();
  void Unlock();
  storage::Status Write(std::string_view bytes);
  storage::Status WriteToCurrentFile(std::string_view bytes);
  storage::Status CheckCompleted();
  storage::Status Explain(const storage::Error& error) const;

  storage::FileSystem& files_;
  const std::string path_;
  const std::string temporary_;
  const bool replace_;
  storage::Manifest manifest_;
  const std::string header_;
  std::uint64_t bytes_;
  // Of PATH.tmp: two writers would mix. Held as long as there is one to remove.
  std::unique_ptr<storage::FileLock> lock_;
  std::unique_ptr<storage::File> file_;
  std::uint64_t offset_ = 0;
  std::size_t number_ = 0;           // of the file whose bytes come next
  std::uint64_t bytes_of_file_ = 0;  // of that, so far
  std::uint32_t crc_ = 0;
};

}  // namespace quorate::tools
