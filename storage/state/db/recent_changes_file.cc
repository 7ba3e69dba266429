#include "storage/state/db/recent_changes_file.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>

#include "storage/state/history/history_rows.h"
#include "storage/state/watch/saved_changes.h"

namespace quorate::storage {
namespace {

// RocksDB does not recognize the name, so it never deletes or copies the file.
std::string RecentChangesFilePath(const Engine& engine) {
  return engine.db->GetName() + "/recent-changes";
}

// Reports no history if the layer has not changed it.
HistoryStatus HistoryIn(const Layer& layer) {
  const Memtable::Version* const row = layer[Family::kRows].Get(kHistoryStateRow);
  if (row == nullptr) return {};
  return DecodeHistoryState(std::optional<std::string>(row->stored()))
      .value_or(HistoryState())
      .status;
}

}  // namespace

// Each flush writes the file again, so under load it must be small compared with a memtable.
std::size_t RecentChangesBytes(std::uint64_t layer_bytes, std::uint64_t memtable_bytes) {
  constexpr std::uint64_t kMinBytes = 2 << 20;  // more than a block of the log with shared values
  constexpr std::uint64_t kMaxBytes = 4 << 20;
  return layer_bytes < memtable_bytes ? kMaxBytes
                                      : std::clamp(layer_bytes / 16, kMinBytes, kMaxBytes);
}

// A crash in between loses little: the whole layer that is being flushed is then applied again.
void WriteRecentChangesFile(const Engine& engine, const ChangeLog& log, const Layer& layer,
                            std::size_t max_bytes) {
  rocksdb::Env* const env = rocksdb::Env::Default();
  const std::string path = RecentChangesFilePath(engine);
  env->DeleteFile(path).PermitUncheckedError();
  const std::string saved = SaveChanges(log, layer.last.index, max_bytes, HistoryIn(layer));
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
