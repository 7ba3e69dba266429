#include "storage/state/db/sst_ingester.h"

#include <rocksdb/sst_file_writer.h>

#include <string>

#include "base/progress.h"
#include "client/common/mutex.h"
#include "storage/state/env/table_deletion_guard.h"

namespace quorate::storage {
namespace {

// RocksDB does not recognize these file names, so it never deletes them.
std::string PathOf(const Engine& engine, Family family) {
  return engine.db->GetName() + (family == Family::kRecords ? "/new-records" : "/new-rows");
}

// An existing file is removed and never overwritten, because RocksDB may hold a hard link to it.
Status Remove(const Engine& engine, Family family) {
  const std::string path = PathOf(engine, family);
  const auto status = engine.db->GetEnv()->DeleteFile(path);
  const bool removed = status.ok() || status.IsNotFound() || status.IsPathNotFound();
  return removed ? Status() : FailRocksDb(status, "removing " + path);
}

// The table is frozen, so its values are read in place.
rocksdb::Status AddSorted(const Memtable& table, const BackgroundPause& pause,
                          rocksdb::SstFileWriter& file) {
  constexpr std::size_t kPrefetchDistance = 8;
  constexpr std::size_t kPrefetchBytes = 256;
  Mutex unshared_mutex;  // there is no writer to exclude
  Memtable::Run keys;
  pause.Wait();
  const auto runs = table.SortedRuns(unshared_mutex);
  // The last runs are the shortest.
  for (std::size_t i = runs.size(); i-- > 0;) keys = Memtable::Merge(*runs[i], keys);
  rocksdb::Status status;
  for (std::size_t i = 0; i < keys.size() && status.ok(); ++i) {
    if (i + kPrefetchDistance < keys.size()) {
      keys[i + kPrefetchDistance].key->PrefetchData(kPrefetchBytes);
    }
    pause.Wait();
    NoteProgress();
    const rocksdb::Slice key(keys[i].key->text());
    const auto stored = keys[i].key->newest->stored();
    status = stored ? file.Put(key, *stored) : file.Delete(key);
  }
  return status;
}

}  // namespace

Status SstIngester::Prepare(const Layer& layer) {
  QUORATE_RETURN_IF_ERROR(engine_.GoOn());
  // Without this check, each failing attempt would use up the remaining disk space. The free space
  // does not reflect a quota, so after a failure the check tries a real allocation.
  if (!engine_.HasRoom(layer.bytes(), /*try_it=*/last_attempt_failed_)) {
    return Fail(ErrorCode::kNoSpace, "not enough disk space to flush the database");
  }
  files_.clear();
  QUORATE_RETURN_IF_ERROR(WriteSst(layer, Family::kRecords));
  return WriteSst(layer, Family::kRows);
}

Status SstIngester::WriteSst(const Layer& layer, Family family) {
  if (layer[family].empty()) return {};
  const std::string path = PathOf(engine_, family);
  QUORATE_RETURN_IF_ERROR(Remove(engine_, family));
  rocksdb::ColumnFamilyHandle& handle = engine_.Of(family);
  const rocksdb::Options options = engine_.db->GetOptions(&handle);
  rocksdb::SstFileWriter file(rocksdb::EnvOptions(options), options, &handle,
                              /*invalidate_page_cache=*/false, rocksdb::Env::IO_HIGH);
  auto status = file.Open(path);
  if (status.ok()) status = AddSorted(layer[family], engine_.flush_pause, file);
  if (status.ok()) status = file.Finish();  // also syncs the file
  if (!status.ok()) return FailRocksDb(status, "writing " + path);
  rocksdb::IngestExternalFileArg& argument = files_.emplace_back();
  argument.column_family = &handle;
  argument.external_files = {path};
  argument.options.move_files = true;
  argument.options.write_global_seqno = false;  // that would modify a finished file
  return {};
}

Status SstIngester::Link() {
  const TableDeletionGuard guard;
  const auto status = engine_.db->IngestExternalFiles(files_);
  if (status.ok()) return {};
  engine_.listener->NoteFailure();  // GoOn() deletes the kept files that are not needed
  return FailRocksDb(status, "ingesting new tables");
}

void SstIngester::RemoveTemporaryFiles() {
  static_cast<void>(Remove(engine_, Family::kRecords));
  static_cast<void>(Remove(engine_, Family::kRows));
}

}  // namespace quorate::storage
