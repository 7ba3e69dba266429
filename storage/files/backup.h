// A backup: one file that holds a whole snapshot.
//
//   "quorate backup 1\n" | length of the manifest u64 | manifest (manifest.h) | its files, one
//   after the other
//
// Every byte is covered by a checksum: the manifest's own, and those in it. A backup of rows
// (backup_rows.h) starts with "quorate backup 3".
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/file_system.h"
#include "base/result.h"
#include "storage/files/manifest.h"

namespace quorate::storage {

// The configuration of a backup that was converted from etcd, which has no members. Such a backup
// starts with "quorate backup 2", so that older releases reject it.
raft::Configuration ConvertedConfiguration();

// The bytes in front of the files' contents; what writes a backup file puts these, then the files.
std::string BackupHeader(const Manifest& manifest);

struct BackupContents {
  Manifest manifest;
  std::uint64_t files_begin = 0;  // where the first file's bytes are
};
// Reads only the header. kMismatch: not a backup, or a newer format. kCorrupt: damaged or cut short.
Result<BackupContents> ReadBackupHeader(const File& file);
// The same, and checks that the file is as long as it says.
Result<BackupContents> OpenBackup(const File& file);
// Hands the bytes of one of its files, which begin at `begin`, to `take` piece by piece, each with
// its place in the file, and checks them.
Status ReadBackedUp(const File& backup, const SnapshotFile& wanted, std::uint64_t begin,
                    const std::function<Status(std::uint64_t at, std::string_view bytes)>& take);
// Reads all of it and checks every checksum.
Status VerifyBackup(const File& file, const BackupContents& contents);

}  // namespace quorate::storage
