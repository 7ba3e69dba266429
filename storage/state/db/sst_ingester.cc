#include "storage/state/db/sst_ingester.h"

#include <rocksdb/snapshot.h>
#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <limits>
#include <optional>
#include <string>

#include "base/progress.h"
#include "base/situation.h"
#include "client/common/mutex.h"
#include "storage/state/commands/features.h"
#include "storage/state/env/table_deletion_guard.h"
#include "storage/state/env/table_ends.h"

namespace quorate::storage {
namespace {

// RocksDB does not recognize these file names, so it never deletes them.
constexpr std::string_view kNewRecords = "new-records";
constexpr std::string_view kNewRows = "new-rows";
constexpr std::string_view kNewValues = "new-values";
constexpr std::string_view kRecordsOverlap = "new-overlap-records";
constexpr std::string_view kRowsOverlap = "new-overlap-rows";

constexpr std::size_t kNeverSeparate = std::numeric_limits<std::size_t>::max();

std::string PathOf(const Engine& engine, std::string_view name) {
  return (engine.db->GetName() + '/').append(name);
}

// An existing file is removed and never overwritten, because RocksDB may hold a hard link to it.
Status Remove(const Engine& engine, std::string_view name) {
  const std::string path = PathOf(engine, name);
  const auto status = engine.db->GetEnv()->DeleteFile(path);
  const bool removed = status.ok() || status.IsNotFound() || status.IsPathNotFound();
  return removed ? Status() : FailRocksDb(status, "removing " + path);
}

// Snapshots carry tables to all members, so values stay in their records until all can read them.
Result<ValueSeparator> SeparatorFor(const Engine& engine, const Layer& layer) {
  const Result<raft::Position> flushed = engine.Position();
  if (!flushed) return Forward(flushed);
  const Memtable::Version* const changed = layer[Family::kRows].Get(kConfigurationKey);
  const Result<std::optional<raft::Configuration>> found =
      changed != nullptr ? raft::Configuration::Decode(changed->stored().value_or(""))
                         : engine.Configuration();
  if (!found) return Forward(found);
  const bool enabled = Features(*found).Has(feature::kSeparateValues);
  return ValueSeparator(*engine.db, flushed->index,
                        enabled ? engine.min_separate_bytes : kNeverSeparate);
}

// The table is frozen, so its values are read in place.
rocksdb::Status AddSorted(const Layer& layer, Family family, const BackgroundPause& pause,
                          ValueSeparator& separator, rocksdb::SstFileWriter& file) {
  constexpr std::size_t kPrefetchDistance = 8;
  constexpr std::size_t kPrefetchBytes = 256;
  Mutex unshared_mutex;  // there is no writer to exclude
  Memtable::Run keys;
  pause.Wait();
  const auto runs = layer[family].SortedRuns(unshared_mutex);
  // The last runs are the shortest.
  for (std::size_t i = runs.size(); i-- > 0;) keys = Memtable::Merge(*runs[i], keys);
  rocksdb::Status status;
  for (std::size_t i = 0; i < keys.size() && status.ok(); ++i) {
    if (i + kPrefetchDistance < keys.size()) {
      keys[i + kPrefetchDistance].key->PrefetchData(kPrefetchBytes);
    }
    pause.Wait();
    NoteProgress();
    const std::string_view key = keys[i].key->text();
    const auto stored = keys[i].key->newest->stored();
    status = stored ? file.Put(key, separator.Separate(family, key, *stored)) : file.Delete(key);
  }
  return status;
}

}  // namespace

Status SstIngester::IngestLayer(const Layer& layer, const std::function<void()>& before_link) {
  Status status = TryIngest(layer, Placement::kLowestLevel, before_link);
  if (status || status.error().code != ErrorCode::kCorrupt) return status;
  engine_.corruption().Note(status.error());
  return TryIngest(layer, Placement::kLevel0, before_link);
}

Status SstIngester::TryIngest(const Layer& layer, Placement placement,
                              const std::function<void()>& before_link) {
  Status status = Prepare(layer, placement);
  if (status) {
    before_link();
    status = Link(placement);
  }
  last_attempt_failed_ = !status;
  if (status) {
    SizeBaseLevels();
  } else {
    RemoveTemporaryFiles();
  }
  return status;
}

Status SstIngester::Prepare(const Layer& layer, Placement placement) {
  QUORATE_RETURN_IF_ERROR(engine_.GoOn());
  // Without this check, each failing attempt would use up the remaining disk space. The free space
  // does not reflect a quota, so after a failure the check tries a real allocation.
  if (!engine_.HasRoom(layer.bytes(), /*try_it=*/last_attempt_failed_)) {
    return Fail(ErrorCode::kNoSpace, "not enough disk space to flush the database");
  }
  files_.clear();
  table_bytes_ = {};
  const Result<ValueSeparator> chosen = SeparatorFor(engine_, layer);
  if (!chosen && placement == Placement::kLowestLevel) return Forward(chosen);
  ValueSeparator separator = chosen.value_or(ValueSeparator(*engine_.db, 0, kNeverSeparate));
  for (const Family family : {Family::kRecords, Family::kRows}) {
    if (layer[family].empty()) continue;
    if (placement == Placement::kLevel0) QUORATE_RETURN_IF_ERROR(WriteOverlap(layer, family));
    const auto fill = [&](rocksdb::SstFileWriter& file) {
      return AddSorted(layer, family, engine_.flush_pause, separator, file);
    };
    const std::string_view name = family == Family::kRecords ? kNewRecords : kNewRows;
    const Result<std::uint64_t> bytes = WriteSst(engine_.Of(family), name, fill);
    if (!bytes) return Forward(bytes);
    table_bytes_[static_cast<std::size_t>(family)] = *bytes;
  }
  return separator.new_values().empty() ? Status() : WriteValues(separator);
}

// RocksDB chooses a table's level by seeking its first key in older tables, which may be corrupt
// there. It skips that for tables that overlap each other, if a snapshot exists. Recent versions
// still place the first table, and then search only the levels above it. This one deletes the
// layer's last key, and the layer's own table overrides it in the same atomic step.
Status SstIngester::WriteOverlap(const Layer& layer, Family family) {
  const auto* const last = std::ranges::max(layer[family].keys(), {}, &Memtable::Key::text);
  const auto fill = [last](rocksdb::SstFileWriter& file) { return file.Delete(last->text()); };
  const std::string_view name = family == Family::kRecords ? kRecordsOverlap : kRowsOverlap;
  QUORATE_RETURN_IF_ERROR(WriteSst(engine_.Of(family), name, fill));
  return {};
}

Status SstIngester::WriteValues(const ValueSeparator& separator) {
  const rocksdb::Status created = engine_.values->CreateFamily();
  if (!created.ok()) return FailRocksDb(created, "creating the column family for values");
  const auto fill = [&](rocksdb::SstFileWriter& file) {
    for (const auto& [name, value] : separator.new_values()) {
      engine_.flush_pause.Wait();
      NoteProgress();
      if (auto status = file.Put(name, value); !status.ok()) return status;
    }
    return rocksdb::Status();
  };
  QUORATE_RETURN_IF_ERROR(WriteSst(*engine_.values->family(), kNewValues, fill));
  return {};
}

Result<std::uint64_t> SstIngester::WriteSst(
    rocksdb::ColumnFamilyHandle& family, std::string_view name,
    const std::function<rocksdb::Status(rocksdb::SstFileWriter&)>& fill) {
  const std::string path = PathOf(engine_, name);
  QUORATE_RETURN_IF_ERROR(Remove(engine_, name));
  const rocksdb::Options options = engine_.db->GetOptions(&family);
  rocksdb::SstFileWriter file(rocksdb::EnvOptions(options), options, &family,
                              /*invalidate_page_cache=*/false, rocksdb::Env::IO_HIGH);
  auto status = file.Open(path);
  if (status.ok()) status = fill(file);
  if (status.ok()) status = file.Finish();  // also syncs the file
  if (!status.ok()) return FailRocksDb(status, "writing " + path);
  if (files_.empty() || files_.back().column_family != &family) files_.emplace_back();
  rocksdb::IngestExternalFileArg& argument = files_.back();
  argument.column_family = &family;
  argument.external_files.push_back(path);
  argument.options.move_files = true;
  argument.options.write_global_seqno = false;  // that would modify a finished file
  return file.FileSize();
}

Status SstIngester::Link(Placement placement) {
  TableEnds ends;
  for (const rocksdb::IngestExternalFileArg& argument : files_) {
    for (const std::string& path : argument.external_files) {
      const auto loaded = ends.Load(engine_.db->GetOptions(argument.column_family), path);
      if (!loaded.ok()) return FailRocksDb(loaded, "reading " + path);
    }
  }
  std::optional<rocksdb::ManagedSnapshot> snapshot;  // see WriteOverlap()
  if (placement == Placement::kLevel0) snapshot.emplace(engine_.db.get());
  const TableDeletionGuard guard;
  const auto status = engine_.db->IngestExternalFiles(files_);
  QUORATE_SITUATION_IF("flush", status.ok());
  if (status.ok()) return {};
  engine_.listener->NoteFailure();  // GoOn() deletes the kept files that are not needed
  return FailRocksDb(status, "ingesting new tables");
}

void SstIngester::SizeBaseLevels() {
  for (const Family family : {Family::kRecords, Family::kRows}) {
    const auto i = static_cast<std::size_t>(family);
    if (table_bytes_[i] == 0) continue;
    const auto sized = base_levels_[i].OnFlush(*engine_.db, engine_.Of(family), table_bytes_[i]);
    if (!sized.ok()) engine_.listener->NoteFailure();  // the layer is durable nevertheless
  }
}

void SstIngester::RemoveTemporaryFiles() {
  for (const std::string_view name :
       {kNewRecords, kNewRows, kNewValues, kRecordsOverlap, kRowsOverlap}) {
    static_cast<void>(Remove(engine_, name));
  }
}

}  // namespace quorate::storage
