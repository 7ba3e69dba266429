// Reports an unreadable sector as corruption, which a node repairs. Other I/O errors are fatal.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>
#include <string>

namespace quorate::storage {

// Converts errno after a failure to open or read the file at `path`.
rocksdb::IOStatus ReadFailure(const std::string& path, const char* doing);

// Opens a file other than a table, such as the manifest. RocksDB's own class discards errno.
rocksdb::IOStatus OpenSequentialFile(const std::string& path,
                                     std::unique_ptr<rocksdb::FSSequentialFile>& file);

}  // namespace quorate::storage
