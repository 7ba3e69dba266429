#include "storage/state/db/recent_changes_file.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>

#include <cstddef>
#include <string>

#include "storage/state/watch/saved_changes.h"

namespace quorate::storage {
namespace {

// Each flush writes the file again, so it is small compared with a memtable.
constexpr std::size_t kRecentChangesFileBytes = 4 << 20;

// RocksDB does not recognize the name, so it never deletes or copies the file.
std::string RecentChangesFilePath(const Engine& engine) {
  return engine.db->GetName() + "/recent-changes";
}

}  // namespace

// A crash in between loses little: the whole layer that is being flushed is then applied again.
void WriteRecentChangesFile(const Engine& engine, const ChangeLog& log, raft::Index through) {
  rocksdb::Env* const env = rocksdb::Env::Default();
  const std::string path = RecentChangesFilePath(engine);
  env->DeleteFile(path).PermitUncheckedError();
  const std::string saved = SaveChanges(log, through, kRecentChangesFileBytes);
  // RocksDB deletes the file if the write fails.
  rocksdb::WriteStringToFile(env, saved, path, /*should_sync=*/false).PermitUncheckedError();
}

void ReadRecentChangesFile(const Engine& engine, raft::Index applied, ChangeLog& log) {
  std::string saved;
  if (rocksdb::ReadFileToString(rocksdb::Env::Default(), RecentChangesFilePath(engine), &saved)
          .ok()) {
    RestoreChanges(saved, applied, log);
  }
}

}  // namespace quorate::storage
