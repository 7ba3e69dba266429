#include "storage/state/db/database_view.h"

#include <string>
#include <utility>

#include "client/common/mutex.h"
#include "storage/state/cursor_series.h"
#include "storage/state/db/state_reader.h"
#include "storage/state/skip_limit.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {
namespace {

// A view that has visited this much stops filling the block cache, which it would only flush.
constexpr std::size_t kMaxCachedScanBytes = 64 << 20;
constexpr std::size_t kScanReadaheadBytes = 32 << 10;

std::unexpected<Error> FailExpired() {
  return Fail(ErrorCode::kExpired,
              "the scan expired because it kept too much memory in use while writes continued. "
              "Start it again");
}

// The version needs no lock, because writers leave it alone while a view can see it.
const Memtable::Version* FindInLayers(const MemtableLayers::Stack& stack, Family family,
                                      std::string_view name) {
  const MutexLock lock(*stack.mutex);
  for (const auto& layer : stack.layers) {
    if (const auto* const version = (*layer)[family].Get(name, stack.at.index)) return version;
  }
  return nullptr;
}

// An iterator keeps the family, the order and the skip limit with which it was opened.
SpareIterator* SpareOfSeries(const DatabaseView& view, Family family, KeyOrder order) {
  const SkipLimit* const limit = SkipLimit::Current();
  const bool limited = limit != nullptr && limit->max_per_cursor() != SkipLimit::kOnlyCount;
  if (family != Family::kRows || order.descending || limited) return nullptr;
  std::shared_ptr<SpareIterator>* const spare = CursorSeries::SpareOf(view);
  if (spare == nullptr) return nullptr;
  if (*spare == nullptr) *spare = std::make_shared<SpareIterator>();
  return spare->get();
}

}  // namespace

DatabaseView::DatabaseView(std::shared_ptr<const Engine> engine,
                           std::shared_ptr<MemtableLayers> layers,
                           MemtableLayers::Lifetime lifetime,
                           std::shared_ptr<const RecordCache> cache)
    : engine_(std::move(engine)),
      cache_(std::move(cache)),
      view_(
          std::move(layers),
          [this] {
            snapshot_ = engine_->snapshots.Take(*engine_->db);
            read_options_.snapshot = snapshot_.get();
          },
          lifetime) {
  read_options_.fill_cache = lifetime != MemtableLayers::Lifetime::kBulk;
}

Status DatabaseView::Visit(std::string_view first, std::string_view last, VisitOptions options,
                           const Visitor& visit) const {
  const auto [order, with_values, caching] = options;
  std::optional<MemtableLayers::Stack> stack = view_.stack();
  if (!stack) return FailExpired();
  rocksdb::ReadOptions read = read_options_;
  if (caching == Caching::kBypass) read.fill_cache = false;
  if (visited_bytes_ >= kMaxCachedScanBytes) {
    read.fill_cache = false;
    // RocksDB reads ahead only towards the end of a file.
    if (!order.descending) read.readahead_size = kScanReadaheadBytes;
  }
  MergedCursor cursor(std::move(*stack), *engine_, Family::kRecords, read, first, last, order);
  if (caching == Caching::kFill) cursor.UseCache(cache_.get());
  std::size_t bytes = 0;
  for (; cursor.Valid(); cursor.Next()) {
    std::string_view value = with_values ? cursor.stored() : cursor.outline().start;
    const std::optional<RecordHead> head = TakeRecordHead(value);
    if (!head) return FailRecordAt(cursor);
    if (!visit(cursor.key(), *head, value)) break;
    bytes += cursor.key().size() + value.size();
  }
  visited_bytes_ += bytes;
  return cursor.status();
}

Result<std::unique_ptr<Cursor>> DatabaseView::NewOrderedCursor(KeyOrder order, Family family,
                                                               std::string_view first,
                                                               std::string_view last) const {
  std::optional<MemtableLayers::Stack> stack = view_.stack();
  if (!stack) return FailExpired();
  auto cursor = std::make_unique<MergedCursor>(std::move(*stack), *engine_, family, read_options_,
                                               first, last, order, /*empty_spans=*/nullptr,
                                               SpareOfSeries(*this, family, order));
  if (family == Family::kRecords) cursor->UseCache(cache_.get());
  return cursor;
}

Result<std::optional<Record>> DatabaseView::Get(std::string_view key) const {
  Result<std::optional<ReadOutcome>> found = TryGet(key);
  if (!found) return Forward(found);
  std::optional<ReadOutcome>& outcome = *found;
  if (!outcome) return Fail(ErrorCode::kIo, "the database was busy while a view read a key");
  return std::move(outcome->record);
}

Result<std::optional<SharedRecord>> DatabaseView::GetShared(std::string_view key,
                                                            bool with_value) const {
  const std::optional<MemtableLayers::Stack> stack = view_.stack();
  if (!stack) return FailExpired();
  const Memtable::Version* const version = FindInLayers(*stack, Family::kRecords, key);
  if (version == nullptr) return GetSharedFromRocksDb(*engine_, key, read_options_, with_value);
  const std::optional<std::string_view> stored = version->stored();
  if (!stored) return std::nullopt;
  return SharedRecord::Decode(Bytes::Copy(*stored));
}

Result<std::optional<std::string>> DatabaseView::GetRow(std::string_view name) const {
  const std::optional<MemtableLayers::Stack> stack = view_.stack();
  if (!stack) return FailExpired();
  const Memtable::Version* const version = FindInLayers(*stack, Family::kRows, name);
  if (version == nullptr) return GetRowFromRocksDb(*engine_, name, read_options_);
  return std::optional<std::string>(version->stored());
}

Result<std::optional<ReadOutcome>> DatabaseView::TryGet(std::string_view key) const {
  ReadOutcome out;
  out.at = view_.at();
  const std::optional<MemtableLayers::Stack> stack = view_.stack();
  if (!stack) return FailExpired();
  if (const Memtable::Version* const version = FindInLayers(*stack, Family::kRecords, key)) {
    if (const auto stored = version->stored()) {
      out.record = DecodeRecord(*stored);
      if (!out.record) return FailForm();
    }
    return out;
  }
  rocksdb::PinnableSlice stored;
  const Result<bool> completed = GetFromRocksDb(*engine_, key, read_options_, out.record, stored);
  if (!completed) return Forward(completed);
  if (!*completed) return std::nullopt;
  return out;
}

Result<std::unique_ptr<MergedCursor>> DatabaseView::NewBulkCursor(Family family,
                                                                  std::string_view first,
                                                                  std::string_view last) const {
  std::optional<MemtableLayers::Stack> stack = view_.stack();
  if (!stack) return FailExpired();
  rocksdb::ReadOptions uncached = read_options_;
  uncached.fill_cache = false;
  return std::make_unique<MergedCursor>(std::move(*stack), *engine_, family, uncached, first, last);
}

}  // namespace quorate::storage
