#include "storage/state/env/table_deletion_guard.h"

#include <string>

namespace quorate::storage {
namespace {

thread_local std::vector<std::string>* kept_tables = nullptr;

// A failed attempt to write a new manifest makes the valid one look obsolete (RocksDB #12865 and
// #12882, fixed in 9.6).
bool MayBeCurrentManifest(rocksdb::FileSystem& files, const std::string& path) {
  const std::size_t name_at = path.rfind('/') + 1;
  const std::string name = path.substr(name_at);
  if (!name.starts_with("MANIFEST-")) return false;
  std::string current;
  const auto read =
      rocksdb::ReadFileToString(&files, path.substr(0, name_at) + "CURRENT", &current);
  return read.ok() ? current == name + '\n' : !read.IsPathNotFound();
}

class DeletionGuardFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "quorate.KeptTables"; }

  rocksdb::IOStatus DeleteFile(const std::string& name, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    if (kept_tables != nullptr && name.ends_with(".sst")) {
      kept_tables->push_back(name);
      return rocksdb::IOStatus::OK();
    }
    if (MayBeCurrentManifest(*target(), name)) return rocksdb::IOStatus::OK();
    return target()->DeleteFile(name, options, debug);
  }
};

}  // namespace

TableDeletionGuard::TableDeletionGuard() {
  kept_tables = &kept_;
}
TableDeletionGuard::~TableDeletionGuard() {
  kept_tables = nullptr;
}

std::shared_ptr<rocksdb::FileSystem> WithTableDeletionGuard(
    const std::shared_ptr<rocksdb::FileSystem>& files) {
  return std::make_shared<DeletionGuardFileSystem>(files);
}

}  // namespace quorate::storage
