#include "storage/state/db/state_reader.h"

#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>

#include <utility>

#include "raft/injected_bugs.h"
#include "storage/state/db/merged_cursor.h"
#include "storage/state/env/disk_reads.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {
namespace {

// RocksDB's global statistics would cost more, and include scans and compactions.
CacheLookups BlockLookupsOfThisThread() {
  if (rocksdb::GetPerfLevel() < rocksdb::kEnableCount) rocksdb::SetPerfLevel(rocksdb::kEnableCount);
  const rocksdb::PerfContext& counters = *rocksdb::get_perf_context();
  return {counters.block_cache_hit_count, counters.block_read_count};
}

// Replaces a reference by the whole record.
rocksdb::Status ResolveStored(const Engine& engine, Family family, std::string_view name,
                              rocksdb::PinnableSlice& stored) {
  const std::optional<ValueReference> reference = ValueReference::Parse(stored.ToStringView());
  if (!reference || !HoldsRecord(family, name)) return {};
  std::string record;
  rocksdb::Status status =
      engine.values->Resolve(family, name, *reference, CachedReadOptions(), record);
  stored.Reset();
  *stored.GetSelf() = std::move(record);
  stored.PinSelf();
  return status;
}

rocksdb::Status ReadStoredRecord(const Engine& engine, std::string_view key,
                                 const rocksdb::ReadOptions& read, bool with_value,
                                 rocksdb::PinnableSlice& stored) {
  const CacheLookups before = BlockLookupsOfThisThread();
  auto status = engine.db->Get(read, engine.data.get(), rocksdb::Slice(key), &stored);
  if (status.ok() && with_value) status = ResolveStored(engine, Family::kRecords, key, stored);
  if (status.IsBusy()) return status;
  const CacheLookups after = BlockLookupsOfThisThread();
  engine.block_lookups.Add({after.hits - before.hits, after.misses - before.misses});
  return status;
}

}  // namespace

void StateReader::Prefetch(std::span<const std::string_view> keys) const {
  constexpr std::size_t kBytes = 256;  // the hardware prefetches the rest of a longer value
  for (const std::string_view key : keys) cache_.FetchSlot(key);
  layers_->PrefetchRecords(keys, kBytes);
  for (const std::string_view key : keys) cache_.FetchRecord(key, kBytes);
}

bool StateReader::IsInMemory(std::string_view key) const {
  MemtableLayers::ReadPoint read_point;
  return cache_.MayHave(key) ||
         layers_->Find(Family::kRecords, key, MemtableLayers::Reader::kWriter, read_point,
                       [](auto /*stored*/) {});
}

Result<bool> GetFromRocksDb(const Engine& engine, std::string_view key,
                            const rocksdb::ReadOptions& read, std::optional<Record>& record,
                            rocksdb::PinnableSlice& stored) {
  const rocksdb::Status status = ReadStoredRecord(engine, key, read, /*with_value=*/true, stored);
  if (status.IsBusy()) return false;
  if (status.IsNotFound()) return true;
  if (!status.ok()) return FailRocksDb(status, "reading a key");
  record = DecodeRecord(stored.ToStringView());
  if (!record) return FailForm();
  return true;
}

Result<std::optional<SharedRecord>> GetSharedFromRocksDb(const Engine& engine, std::string_view key,
                                                         const rocksdb::ReadOptions& read,
                                                         bool with_value) {
  rocksdb::PinnableSlice stored;
  const rocksdb::Status status = ReadStoredRecord(engine, key, read, with_value, stored);
  if (status.IsNotFound()) return std::nullopt;
  if (status.IsBusy()) return Fail(ErrorCode::kIo, "the database was busy while it read a key");
  if (!status.ok()) return FailRocksDb(status, "reading a key");
  const std::optional<ValueReference> reference = ValueReference::Parse(stored.ToStringView());
  if (!reference) return SharedRecord::Decode(Bytes::Copy(stored.ToStringView()));
  return SharedRecord::Decode(Bytes::Copy(reference->prefix), reference->value_bytes);
}

Result<std::optional<std::string>> GetRowFromRocksDb(const Engine& engine, std::string_view name,
                                                     const rocksdb::ReadOptions& read) {
  rocksdb::PinnableSlice value;
  auto status = engine.db->Get(read, engine.meta.get(), rocksdb::Slice(name), &value);
  if (status.ok()) status = ResolveStored(engine, Family::kRows, name, value);
  if (status.IsNotFound()) return std::nullopt;
  if (!status.ok()) return FailRocksDb(status, "reading a row");
  return value.ToString();
}

// A value that is in memory is always returned, so that watchers need not read it.
Result<std::optional<SharedRecord>> StateReader::GetShared(std::string_view key,
                                                           bool with_value) const {
  std::optional<Bytes> found;
  const auto copy = [&](std::optional<std::string_view> stored) {
    if (stored) found = Bytes::Copy(*stored);
  };
  MemtableLayers::ReadPoint read_point;
  if (!layers_->Find(Family::kRecords, key, MemtableLayers::Reader::kWriter, read_point, copy)) {
    std::string cached;
    if (!cache_.Get(key, cached)) return GetSharedFromRocksDb(engine_, key, {}, with_value);
    copy(cached);
  }
  if (!found) return std::nullopt;
  return SharedRecord::Decode(*std::move(found));
}

Result<std::optional<SharedRecord>> StateReader::GetHead(std::string_view key) const {
  Result<std::optional<SharedRecord>> found = std::nullopt;
  const auto copy = [&](std::optional<std::string_view> stored) {
    if (stored) found = SharedRecord::CopyHead(*stored);
  };
  MemtableLayers::ReadPoint read_point;
  if (!layers_->Find(Family::kRecords, key, MemtableLayers::Reader::kWriter, read_point, copy)) {
    return GetShared(key, /*with_value=*/false);
  }
  return found;
}

Result<std::optional<std::string>> StateReader::GetRow(std::string_view name) const {
  std::optional<std::string> value;
  MemtableLayers::ReadPoint read_point;
  const auto copy = [&](std::optional<std::string_view> stored) { value = stored; };
  if (layers_->Find(Family::kRows, name, MemtableLayers::Reader::kWriter, read_point, copy)) {
    return value;
  }
  return GetRowFromRocksDb(engine_, name, {});
}

// The layers are taken before RocksDB is read, so a flush in between hides nothing.
Result<std::unique_ptr<Cursor>> StateReader::NewCursor(Family family, std::string_view first,
                                                       std::string_view last) const {
  MemtableLayers::Stack stack = layers_->Current();
  stack.at.index = Memtable::kNewest;  // including what the current entry has written ahead
  // A cursor that must not wait is likely to fail, and RocksDB's iterator would repeat that error
  // after a later seek. It therefore shares no state with the cursors of commands.
  bool isolated = NoWaiting::Current() != nullptr;
  QUORATE_INJECTED_BUG(kExpiredView) {
    if (!MemtableLayers::View(layers_, [] {}).stack()) stack.layers = {std::make_shared<Layer>(1)};
    isolated = true;
  }
  if (isolated) {
    return std::make_unique<MergedCursor>(std::move(stack), engine_, family, rocksdb::ReadOptions(),
                                          first, last);
  }
  return std::make_unique<MergedCursor>(std::move(stack), engine_, family, rocksdb::ReadOptions(),
                                        first, last, kAscending, &layers_->EmptySpansOf(family),
                                        SpareOf(family));
}

}  // namespace quorate::storage
