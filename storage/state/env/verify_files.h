// Reads the files of an open database again, without the block cache.
#pragma once

#include <rocksdb/db.h>

#include <string>

namespace quorate::storage {

// `name` is relative to the database. A file that has been deleted counts as intact.
rocksdb::Status VerifyFile(rocksdb::DB& db, const std::string& name);
// Returns the first error. Files that `finding` names go first, which affects only the duration.
rocksdb::Status VerifyFiles(rocksdb::DB& db, const std::string& finding);

}  // namespace quorate::storage
