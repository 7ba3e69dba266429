#include "storage/state/db/merged_cursor.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/situation.h"
#include "storage/state/env/cached_reads.h"
#include "storage/state/memory/prefetch.h"
#include "storage/state/values/value_batch.h"

namespace quorate::storage {
namespace {

// Batches start small, for short scans. Resolving one blocks writes, so their growth is limited.
constexpr std::size_t kFirstBatchKeys = 8;
constexpr std::size_t kMaxBatchKeys = 64;
constexpr std::size_t kUsualRecordBytes = 256;
constexpr std::size_t kBlockPrefetchBytes = 1024;
// A longer value has a block to itself. Scans mostly leave such blocks to the page cache, because
// they would displace the keys from the block cache.
constexpr std::size_t kTableBlockBytes = 4 << 10;
// A move consults the empty spans each time it has stepped over this many deleted rows.
constexpr std::uint64_t kSkipsPerLeap = 16;
// A look ahead steps over this many deleted rows for each value, which is faster than a disk read.
constexpr std::size_t kSkipsPerValueAhead = 64;

std::unique_ptr<TableIterator> TakeSpare(SpareIterator* spare,
                                         const std::vector<std::shared_ptr<const Layer>>& layers) {
  if (spare == nullptr || spare->oldest_layer != layers.back()->number) return nullptr;
  return std::move(spare->iterator);
}

std::size_t CountKeysBelow(std::span<const Memtable::SortKey> keys, std::string_view bound) {
  const auto is_below = [bound](const Memtable::SortKey& one) { return one.key->text() < bound; };
  return static_cast<std::size_t>(std::ranges::partition_point(keys, is_below) - keys.begin());
}

}  // namespace

MemtableCursor::MemtableCursor(const Memtable& table, Mutex& mutex, raft::Index at,
                               std::string_view start, KeyOrder order)
    : mutex_(mutex), at_(at), order_(order), batch_keys_(kFirstBatchKeys) {
  const NoWaiting* const no_waiting = NoWaiting::Current();
  auto runs = no_waiting != nullptr && no_waiting->max_sorted_keys
                  ? table.TrySortedRuns(mutex, *no_waiting->max_sorted_keys)
                  : table.SortedRuns(mutex);
  busy_ = !runs;
  if (!runs) return;
  for (std::shared_ptr<const Memtable::Run>& run : *runs) {
    const std::span<const Memtable::SortKey> keys(*run);
    runs_.push_back({std::move(run), keys});
  }
  SeekRuns(start);
}

void MemtableCursor::Seek(std::string_view start) {
  if (!Valid()) return;
  if (!order_.IsAfterStart(batch_.back().text, start)) return SeekRuns(start);
  while (!order_.IsAfterStart(key(), start)) ++next_;
}

void MemtableCursor::Approach(std::string_view target) {
  while (next_ + 1 < batch_.size() && batch_[next_ + 1].text >= target) ++next_;
  if (!Valid() || batch_.back().text < target) return;
  for (auto& [run, rest] : runs_) {
    rest = rest.first(std::min(CountKeysBelow(rest, target) + 1, rest.size()));
  }
  batch_keys_ = kFirstBatchKeys;
}

void MemtableCursor::SeekRuns(std::string_view start) {
  for (auto& [run, rest] : runs_) {
    const std::size_t below = CountKeysBelow(rest, start);
    rest = order_.descending && !start.empty() ? rest.first(below) : rest.subspan(below);
  }
  std::erase_if(runs_, [](const RunPosition& one) { return one.rest.empty(); });
  batch_keys_ = kFirstBatchKeys;
  Fill();
}

const Memtable::Key* MemtableCursor::NextKey() {
  const auto precedes = [this](const auto& a, const auto& b) {
    return order_.descending ? Memtable::Less(b.back(), a.back())
                             : Memtable::Less(a.front(), b.front());
  };
  std::span<const Memtable::SortKey>* next = nullptr;
  for (auto& [run, rest] : runs_) {
    if (!rest.empty() && (next == nullptr || precedes(rest, *next))) next = &rest;
  }
  if (next == nullptr) return nullptr;
  return order_.descending ? std::exchange(*next, next->first(next->size() - 1)).back().key
                           : std::exchange(*next, next->subspan(1)).front().key;
}

void MemtableCursor::Fill() {
  next_ = 0;
  batch_.clear();
  while (batch_.empty()) {
    batch_.reserve(batch_keys_);
    while (batch_.size() < batch_keys_) {
      const Memtable::Key* const key = NextKey();
      if (key == nullptr) break;
      key->PrefetchData(kUsualRecordBytes);
      batch_.push_back({key});
    }
    if (batch_.empty()) return;
    batch_keys_ = std::min(2 * batch_keys_, kMaxBatchKeys);
    ResolveVersions();
  }
  if (count_situation != nullptr) AssertBatchInOrder();
}

// This is too costly for production.
void MemtableCursor::AssertBatchInOrder() const {
  const auto precedes = [this](const Item& a, const Item& b) {
    return order_.Precedes(a.text, b.text);
  };
  QUORATE_ASSERT(std::ranges::is_sorted(batch_, precedes), "a batch is in the cursor's order");
}

// Drops the keys that were first written after index `at_`.
void MemtableCursor::ResolveVersions() {
  auto kept = batch_.begin();
  const MutexLock lock(mutex_);
  for (const Item& item : batch_) {
    if (const Memtable::Version* const version = item.key->At(at_)) {
      *kept++ = {item.key, item.key->text(), version->stored()};
    }
  }
  batch_.erase(kept, batch_.end());
}

MergedCursor::MergedCursor(MemtableLayers::Stack stack, const Engine& engine, Family family,
                           const rocksdb::ReadOptions& read, std::string_view first,
                           std::string_view last, KeyOrder order, EmptySpans* empty_spans,
                           SpareIterator* spare)
    : engine_(engine),
      snapshot_(read.snapshot),
      family_(family),
      caches_values_(read.fill_cache && empty_spans == nullptr),
      stack_(std::move(stack)),
      order_(order),
      end_(order.EndOf({first, last})),
      spare_(spare),
      rocksdb_(engine, family, read, end_,
               /*pauses=*/empty_spans != nullptr, order, TakeSpare(spare, stack_.layers)),
      slow_ranges_(engine.SlowRangesOf(family)),
      empty_spans_(empty_spans),
      puts_at_start_(empty_spans != nullptr ? empty_spans->puts() : 0),
      stretch_{std::string(order.StartOf({first, last}))} {
  QUORATE_ASSERT(!stack_.layers.empty(), "without its layers a cursor would miss recent writes");
  QUORATE_ASSERT(!order.descending || (empty_spans == nullptr && spare == nullptr),
                 "empty spans and spare iterators serve only ascending cursors");
  for (const auto& layer : stack_.layers) {
    memtables_.emplace_back((*layer)[family], *stack_.mutex, stack_.at.index, stretch_.start,
                            order);
    if (memtables_.back().busy()) value_status_ = rocksdb::Status::Busy("a memtable is unsorted");
  }
  rocksdb_.Seek(stretch_.start);
  LoadRocksDbRecord();
  FindNextLive();
}

MergedCursor::~MergedCursor() {
  ReportStretch();
  if (spare_ == nullptr || rocksdb_.failed()) return;  // it may repeat its error in another range
  *spare_ = {std::move(rocksdb_).Release(), stack_.layers.back()->number};
}

void MergedCursor::Next() {
  ++stretch_.live_rows;
  SkipCurrentKey();
  FindNextLive();
}

void MergedCursor::Seek(std::string_view target) {
  ReportStretch();
  stretch_ = {std::string(target), rocksdb_.skipped()};
  // A seek searches every table, and one step often suffices, as for a lease with one key. A cursor
  // with empty spans pauses among deleted rows, so its step is short.
  if (empty_spans_ != nullptr && rocksdb_key_ && *rocksdb_key_ < target) {
    rocksdb_.Next();
    LoadRocksDbRecord();
  }
  SeekSources(target);
  FindNextLive();
}

// Each source moves to its own lowest row from `target` on.
void MergedCursor::Approach(std::string_view target) {
  if (!order_.descending) return;
  for (MemtableCursor& table : memtables_) table.Approach(target);
  if (rocksdb_key_ && *rocksdb_key_ > target) {
    rocksdb_.SeekLowest(target);
    LoadRocksDbRecord();
  }
  FindNextLive();
}

void MergedCursor::SeekSources(std::string_view target) {
  for (MemtableCursor& table : memtables_) table.Seek(target);
  if (rocksdb_.paused() ? rocksdb_.key() <= target
                        : rocksdb_key_ && !order_.IsAfterStart(*rocksdb_key_, target)) {
    rocksdb_.Seek(target);
    LoadRocksDbRecord();
  }
}

// Moves to the next key that is not deleted. If several sources have a key, the newest one
// wins. A paused RocksDB continues only when the memtables have caught up with it.
void MergedCursor::FindNextLive() {
  Crossing crossing{rocksdb_.skipped()};
  reference_.reset();
  while (value_status_.ok() && !rocksdb_.failed()) {
    source_ = nullptr;
    for (MemtableCursor& table : memtables_) {
      if (table.Valid() && (source_ == nullptr || order_.Precedes(table.key(), source_->key()))) {
        source_ = &table;
      }
    }
    if (rocksdb_.paused() && (source_ == nullptr || rocksdb_.key() <= source_->key())) {
      valid_ = Leap(rocksdb_.key(), crossing);
      if (!valid_) return;
      continue;
    }
    if (rocksdb_key_ && (source_ == nullptr || order_.Precedes(*rocksdb_key_, source_->key()))) {
      return StopAtRocksDbRecord(*rocksdb_key_);
    }
    valid_ = source_ != nullptr && order_.IsBeforeEnd(source_->key(), end_);
    if (!valid_) return;
    key_ = source_->key();
    if (const auto& stored = source_->stored()) return SetStored(*stored);
    if (empty_spans_ != nullptr && rocksdb_.skipped() - crossing.skipped >= kSkipsPerLeap) {
      valid_ = Leap(key_, crossing);
    } else {
      valid_ = rocksdb_.MaySkip(key_);
      if (valid_) SkipCurrentKey();
    }
    if (!valid_) return;
  }
  valid_ = false;  // The keys of the memtables alone would pass for the rest of the range.
}

// Records that the move has found no live row below `name`, and continues after the spans that are
// known from there on. Returns false if the cursor ends.
bool MergedCursor::Leap(std::string_view name, Crossing& crossing) {
  if (crossing.from && empty_spans_->puts() == puts_at_start_) {
    empty_spans_->Add(*crossing.from, name, rocksdb_.skipped() - crossing.skipped);
  }
  EmptySpans::Chain chain = empty_spans_->Follow(name, end_);
  stretch_.leapt_rows += chain.rows;
  crossing.skipped = rocksdb_.skipped();
  if (!end_.empty() && chain.end >= end_) return false;
  SeekSources(crossing.from.emplace(std::move(chain.end)));
  return true;
}

// Rows that were leapt over count too, because scans still pay for them, and their spans take
// memory. The range ends where RocksDB is, which runs ahead of the memtables.
void MergedCursor::ReportStretch() {
  const std::uint64_t rows = rocksdb_.skipped() - stretch_.skipped_before + stretch_.leapt_rows;
  if (rows < std::max(SlowRange::kMinRows, stretch_.live_rows)) return;
  const bool at_end = rocksdb_.exhausted() || (!valid_ && empty_spans_ != nullptr);
  const auto [first, last] = order_.Between(stretch_.start, at_end ? end_ : rocksdb_.key());
  slow_ranges_.Add({.span = {std::string(first), std::string(last)},
                    .rows = rows,
                    .skipped = rows,
                    .in_memtables = rocksdb_.skipped_in_memtables() > 0});
}

// Advances every source that is at the current key. RocksDB supplies the key only if no memtable
// has it, and a memtable's keys never move, so `key_` needs no copy.
void MergedCursor::SkipCurrentKey() {
  if (source_ != nullptr) {
    for (MemtableCursor& table : memtables_) {
      if (&table == source_ || (table.Valid() && table.key() == key_)) table.Next();
    }
    if (rocksdb_key_ != key_) return;
  }
  rocksdb_.Next();
  LoadRocksDbRecord();
}

void MergedCursor::LoadRocksDbRecord() {
  rocksdb_key_.reset();
  if (!rocksdb_.Valid()) return;
  rocksdb_key_ = rocksdb_.key();
  rocksdb_value_ = rocksdb_.value();
  // The following records are adjacent in the block, but RocksDB finds each only through its
  // predecessor, which costs one cache miss after another.
  if (order_.descending) return;  // RocksDB has decoded the preceding ones to find this one
  Prefetch(rocksdb_value_.data() + kBlockPrefetchBytes,
           rocksdb_value_.size() + rocksdb_key_->size());
}

void MergedCursor::StopAtRocksDbRecord(std::string_view name) {
  source_ = nullptr;
  key_ = name;
  valid_ = true;
  SetStored(rocksdb_value_);
}

void MergedCursor::SetStored(std::string_view stored) {
  stored_ = stored;
  if (!stored_.starts_with(ValueReference::kMarker) || !HoldsRecord(family_, key_)) return;
  reference_ = ValueReference::Parse(stored_);
  resolved_.clear();
}

// A command counts sizes before it looks at the error, and must count the same on every replica.
std::string_view MergedCursor::Resolve(const ValueReference& reference) const {
  if (!resolved_.empty() || ResolveFromCache(reference)) return resolved_;
  const bool cached = caches_values_ && reference.value_bytes < kTableBlockBytes;
  const rocksdb::ReadOptions read = cached ? rocksdb::ReadOptions() : CachedReadOptions();
  value_status_ = window_.Read(
      [this](std::size_t count) { return LoadNextValues(count); },
      [&] { return engine_.values->Resolve(family_, key_, reference, read, resolved_); });
  if (!value_status_.ok()) resolved_.assign(outline().bytes, '\0');
  return resolved_;
}

// The cached record may be older or newer than the cursor's. Equal heads have equal mod_indexes,
// and only the last value that an entry writes to a key ever reaches the cache or the disk.
bool MergedCursor::ResolveFromCache(const ValueReference& reference) const {
  return cache_ != nullptr && cache_->Get(key_, resolved_) &&
         resolved_.starts_with(reference.prefix) && resolved_.size() == outline().bytes;
}

// A second cursor finds the values, because this one cannot move back.
std::size_t MergedCursor::LoadNextValues(std::size_t count) const {
  const SkipLimit limit(count * kSkipsPerValueAhead);
  rocksdb::ReadOptions read;
  read.snapshot = snapshot_;
  read.fill_cache = false;
  ValueBatch batch(family_, count);
  const std::string start = order_.Before(key_);
  const auto [first, last] = order_.Between(start, end_);
  for (MergedCursor ahead(stack_, engine_, family_, read, first, last, order_);
       ahead.Valid() && !batch.full(); ahead.Next()) {
    batch.Add(ahead.key_, ahead.stored_.size(), ahead.reference_);
  }
  return batch.Load(*engine_.values);
}

Status MergedCursor::status() const {
  if (!value_status_.ok()) return FailRocksDb(value_status_, "reading a value");
  return rocksdb_.status().ok() ? Status() : FailRocksDb(rocksdb_.status(), "scanning");
}

}  // namespace quorate::storage
