// Translates the errors of the file system into those that RocksDB can handle.
#pragma once

#include <rocksdb/file_system.h>

#include <cstdint>
#include <memory>

namespace quorate::storage {

// Wraps `files` so that EDQUOT is reported as a full disk. RocksDB can resume after a full disk,
// but treats a quota error like any other I/O error, which only a restart clears.
// If hard links or syncs of a range are unavailable, RocksDB then copies or syncs the whole file.
std::shared_ptr<rocksdb::FileSystem> WithTranslatedErrors(
    const std::shared_ptr<rocksdb::FileSystem>& files);

// Counts the failures for lack of space, including those whose cause RocksDB does not pass on.
std::uint64_t NoSpaceErrorsOnThisThread();

}  // namespace quorate::storage
