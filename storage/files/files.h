// File system access and file formats that do not need RocksDB. Reading order of this folder:
//
//   files.h                   this file: operations on whole files and directories
//   posix_file_system.h       the real FileSystem; direct_file.h is its O_DIRECT path
//   checksummed_text.h        small text files with a checksum
//   manifest.h backup.h       the list of a snapshot's files; a snapshot as one backup file
//   backup_rows.h             a backup that holds a snapshot's rows instead of its files
//   copy_on_write.h           turns copy-on-write off for the log's directory
//   input_file.h              opens a named file or stdin
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/file_system.h"
#include "base/result.h"

namespace quorate::storage {

// Removes a directory and the files in it. Fine if there is none. A crash half way leaves a part;
// call again.
Status RemoveTree(FileSystem& files, const std::string& directory);
Status RemoveIfExists(FileSystem& files, const std::string& path);

// Makes `directory`/`name` hold exactly `text`, durably and atomically: written beside it, synced,
// renamed, synced. On kNoSpace nothing has changed and nothing is left behind.
Status ReplaceFile(FileSystem& files, const std::string& directory, const std::string& name,
                   std::string_view text);
// All of a file that is expected to be small. kCorrupt: it holds more than `max_bytes`.
Result<std::string> ReadSmallFile(FileSystem& files, const std::string& path,
                                  std::size_t max_bytes);

// Calls `use` with [offset, offset + bytes) of the file, piece by piece and in order. kCorrupt: the
// file ends before.
Status ReadPieces(const File& file, std::uint64_t offset, std::uint64_t bytes,
                  const std::function<Status(std::string_view piece)>& use);
// The checksum of those bytes; errors as above.
Result<std::uint32_t> ChecksumOf(const File& file, std::uint64_t offset, std::uint64_t bytes);

}  // namespace quorate::storage
