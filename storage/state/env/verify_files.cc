#include "storage/state/env/verify_files.h"

#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <cstdint>
#include <vector>

namespace quorate::storage {
namespace {

rocksdb::Status VerifyTable(rocksdb::Options options, const std::string& path) {
  rocksdb::BlockBasedTableOptions uncached;
  uncached.no_block_cache = true;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(uncached));
  rocksdb::SstFileReader reader(options);
  const rocksdb::Status opened = reader.Open(path);
  return opened.ok() ? reader.VerifyChecksum() : opened;
}

}  // namespace

rocksdb::Status VerifyFile(rocksdb::DB& db, const std::string& name) {
  const std::string path = db.GetName() + "/" + name;
  rocksdb::Status status;
  if (name.ends_with(".sst")) {
    status = VerifyTable(db.GetOptions(), path);
  } else if (name.starts_with("MANIFEST-")) {
    std::vector<std::string> families;
    status = rocksdb::DB::ListColumnFamilies(db.GetDBOptions(), db.GetName(), &families);
  } else {
    std::string contents;
    status = rocksdb::ReadFileToString(db.GetEnv(), path, &contents);
  }
  return status.ok() || db.GetEnv()->FileExists(path).IsNotFound() ? rocksdb::Status() : status;
}

rocksdb::Status VerifyFiles(rocksdb::DB& db, const std::string& finding) {
  std::vector<std::string> names;  // each starts with a slash
  std::uint64_t manifest_bytes = 0;
  rocksdb::Status status = db.GetLiveFiles(names, &manifest_bytes, /*flush_memtable=*/false);
  std::partition(names.begin(), names.end(),
                 [&](const std::string& name) { return finding.find(name) != std::string::npos; });
  for (const std::string& name : names) {
    if (status.ok()) status = VerifyFile(db, name.substr(1));
  }
  return status;
}

}  // namespace quorate::storage
