#include "storage/state/db/cached_past.h"

#include <rocksdb/db.h>

#include <algorithm>
#include <cstddef>
#include <limits>
#include <memory>
#include <string>

#include "storage/state/env/open_iterator.h"
#include "storage/state/history/history_rows.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {
namespace {

// Sorting and merging this many memtable keys takes a fraction of a millisecond.
constexpr std::size_t kMaxKeysSortedAtOnce = 2'048;
constexpr std::size_t kMaxSkippedTombstones = 64;

// The search for the first row in [first, last). Each source lowers `last` to the row it finds.
struct FirstPastRow {
  std::string first;
  std::string last;
  std::string stored{};  // of the row at `last`; empty if there is none, or the key was absent

  void Take(std::string_view name, std::string_view value) {
    last = name;
    stored = value;
  }
};

// Both searches return false if they cannot tell at once, or meet a row that is being removed.
bool SearchMemtable(const Memtable& table, Mutex& mutex, FirstPastRow& row) {
  const auto runs = table.TrySortedRuns(mutex, kMaxKeysSortedAtOnce);
  if (!runs) return false;
  const auto before = [&](const Memtable::SortKey& one) { return one.key->text() < row.first; };
  std::string_view name = row.last;
  for (const auto& run : *runs) {
    const auto found = std::partition_point(run->begin(), run->end(), before);
    if (found != run->end()) name = std::min(name, found->key->text());
  }
  if (name == row.last) return true;
  const MutexLock lock(mutex);
  const Memtable::Version* const version = table.Get(name);
  const auto stored = version != nullptr ? version->stored() : std::nullopt;
  if (stored) row.Take(name, *stored);
  return stored.has_value();
}

bool SearchBlockCache(const Engine& engine, FirstPastRow& row) {
  const std::string last = row.last;
  const rocksdb::Slice upper_bound(last);
  rocksdb::ReadOptions read;
  read.read_tier = rocksdb::kBlockCacheTier;
  read.iterate_upper_bound = &upper_bound;
  read.max_skippable_internal_keys = kMaxSkippedTombstones;
  // The iterator may be the last user of files that a compaction has replaced.
  read.background_purge_on_iterator_cleanup = true;
  const auto rows = OpenIterator(*engine.db, read, engine.Of(Family::kRows));
  rows->Seek(row.first);
  if (!rows->Valid()) return rows->status().ok();
  row.Take(rows->key().ToStringView(), rows->value().ToStringView());
  return true;
}

// Returns nullopt if the row is malformed, or refers to a value that is not in the block cache.
std::optional<Record> DecodeCached(const Engine& engine, const FirstPastRow& row) {
  const std::optional<ValueReference> reference = ValueReference::Parse(row.stored);
  if (!reference) return DecodeRecord(row.stored);
  rocksdb::ReadOptions cached;
  cached.read_tier = rocksdb::kBlockCacheTier;
  std::string whole;
  const auto status = engine.values->Resolve(Family::kRows, row.last, *reference, cached, whole);
  return status.ok() ? DecodeRecord(whole) : std::nullopt;
}

}  // namespace

// The layers are taken before RocksDB is read, so a flush in between hides nothing.
std::optional<ReadOutcome> TryReadReplaced(const MemtableLayers& layers, const Engine& engine,
                                           std::string_view key, raft::Index index) {
  FirstPastRow row{.first = PastRow(key, index + 1),
                   .last = PastRow(key, std::numeric_limits<raft::Index>::max())};
  const MemtableLayers::Stack stack = layers.Current();
  for (const auto& layer : stack.layers) {
    if (!SearchMemtable((*layer)[Family::kRows], *stack.mutex, row)) return std::nullopt;
  }
  if (!SearchBlockCache(engine, row)) return std::nullopt;
  if (row.stored.empty()) return ReadOutcome{std::nullopt, stack.at};
  std::optional<Record> record = DecodeCached(engine, row);
  if (!record) return std::nullopt;
  return ReadOutcome{std::move(record), stack.at};
}

}  // namespace quorate::storage
