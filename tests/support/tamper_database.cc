// Makes a stopped node's database differ from the others, with valid checksums, for tests of
// `quorate verify`.
#include <iostream>
#include <string>
#include <vector>

#include "storage/state/db/engine.h"
#include "storage/state/stored_record.h"

namespace {

namespace storage = quorate::storage;

rocksdb::Status Tamper(const storage::Engine& engine, const std::vector<std::string>& words) {
  rocksdb::WriteOptions write;
  write.disableWAL = true;
  const std::string& action = words[0];
  rocksdb::ColumnFamilyHandle* const family =
      action == "delete-row" ? engine.meta.get() : engine.data.get();
  rocksdb::Status status = rocksdb::Status::InvalidArgument("unknown action " + action);
  if (action == "put" && words.size() == 3) {
    const storage::RecordPrefix prefix({.mod_index = 1});
    status = engine.db->Put(write, family, words[1], std::string(prefix.view()) + words[2]);
  } else if (action == "delete" || action == "delete-row") {
    status = engine.db->Delete(write, family, words[1]);
  }
  return status.ok() ? engine.db->Flush({}, family) : status;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 4) {
    std::println(std::cerr,
                 "usage: tamper-database DIRECTORY (put KEY VALUE | delete KEY | delete-row ROW)");
    return 2;
  }
  const auto engine = storage::OpenEngine(argv[1], {});
  const rocksdb::Status status = engine ? Tamper(**engine, {argv + 2, argv + argc})
                                        : rocksdb::Status::IOError(engine.error().message);
  if (!status.ok()) std::println(std::cerr, "tamper-database: {}", status.ToString());
  return status.ok() ? 0 : 1;
}
