// Tells a lack of inodes from a lack of space. The kernel reports both as ENOSPC.
#pragma once

#include <sys/statvfs.h>

#include <cstdint>
#include <string>

namespace quorate::storage {

inline constexpr char kNoInodesText[] = "the file system has no free inodes";

// Use it only to explain a failure, because some file systems report meaningless inode counts.
inline bool LacksInodes(const std::string& directory) {
  // A flush creates several files, and removes them again when it fails.
  constexpr std::uint64_t kMinFreeInodes = 8;
  // XFS and ZFS allocate inodes from the free space, and so report none when they are full.
  constexpr std::uint64_t kMinFreeBytes = 1 << 20;
  struct statvfs status{};
  return ::statvfs(directory.c_str(), &status) == 0 && status.f_files > 0 &&
         status.f_favail < kMinFreeInodes &&
         std::uint64_t{status.f_bavail} * status.f_frsize >= kMinFreeBytes;
}

// The same for the directory in which `path` could not be created.
inline bool LacksInodesFor(const std::string& path) {
  return LacksInodes(path.substr(0, path.rfind('/') + 1) + ".");
}

}  // namespace quorate::storage
