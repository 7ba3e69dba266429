#include "storage/state/db/space/garbage_estimator.h"

#include <rocksdb/metadata.h>
#include <rocksdb/sst_file_reader.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <optional>
#include <random>
#include <utility>
#include <vector>

#include "client/common/mutex.h"
#include "storage/state/db/state_reader.h"
#include "storage/state/env/open_iterator.h"

namespace quorate::storage {
namespace {

using State = Sample::State;

// Rechecks are this many times their duration apart, which bounds their share of a core. A database
// with many files therefore notices its garbage later.
constexpr int kRestPerRecheck = 20;
constexpr std::size_t kMemtableSamples = 64;

std::string FileName(const std::string& path) {
  return std::filesystem::path(path).filename();
}

// A table of an older release has no samples, and is read to get them. The reader skips tombstones,
// so one sample stands for all of them.
std::vector<Sample> ReadSamples(const rocksdb::Options& options, const std::string& path,
                                const TableInfo& table, CorruptionRecord& corruption,
                                const std::stop_token& stop) {
  rocksdb::SstFileReader reader(options);
  const rocksdb::Status opened = reader.Open(path);
  corruption.Note(opened);
  if (!opened.ok()) return {};
  rocksdb::ReadOptions read;
  read.fill_cache = false;
  Sampler sampler;
  const auto entry = OpenIterator(reader, read);
  for (entry->SeekToFirst(); entry->Valid() && !stop.stop_requested(); entry->Next()) {
    sampler.Add(entry->key().ToStringView(), entry->value().ToStringView());
  }
  corruption.Note(entry->status());
  std::vector<Sample> samples = sampler.samples();
  if (const std::uint64_t tombstones = reader.GetTableProperties()->num_deletions; tombstones > 0) {
    samples.push_back({.key = table.first,
                       .weight = tombstones * EntryWeight(table.first.size()),
                       .state = State::kDeleted});
  }
  return samples;
}

// Samples a memtable. The caller holds the mutex of its layers.
std::vector<Sample> SampleMemtable(const Memtable& table) {
  const std::vector<const Memtable::Key*>& keys = table.keys();
  const std::size_t count = std::min(keys.size(), kMemtableSamples);
  std::minstd_rand random;
  std::vector<Sample> samples;
  std::uint64_t total = 0;
  for (std::size_t i = 0; i < count; ++i) {
    const std::size_t begin = i * keys.size() / count;
    const std::size_t represented = (i + 1) * keys.size() / count - begin;
    const Memtable::Key& key = *keys[begin + random() % represented];
    const auto stored = key.newest->stored();
    samples.push_back({.key = std::string(key.text()),
                       .weight = represented * EntryWeight(key.size + stored.value_or("").size()),
                       .state = stored ? State::kLive : State::kDeleted});
    total += samples.back().weight;
  }
  // The memory of replaced values counts as database size until the flush. The table's own overhead
  // is less than the weight of its entries.
  if (count > 0 && table.bytes() > 2 * total) {
    samples.push_back({.key = samples.front().key,
                       .weight = table.bytes() - 2 * total,
                       .state = State::kOverwritten});
  }
  return samples;
}

// A value that is replaced by one of similar size frees no space, and is no reason to flush.
State StateAfterFlush(const Sample& sample, const Memtable& memtable) {
  const Memtable::Version* const version = memtable.Get(sample.key);
  if (version == nullptr) return State::kLive;
  const auto stored = version->stored();
  if (!stored) return State::kDeleted;
  return 2 * stored->size() < sample.value_bytes ? State::kOverwritten : State::kLive;
}

}  // namespace

TableInfos ListTables(const Engine& engine, rocksdb::ColumnFamilyHandle& family) {
  rocksdb::ColumnFamilyMetaData metadata;
  engine.db->GetColumnFamilyMetaData(&family, &metadata);
  TableInfos tables;
  for (const rocksdb::LevelMetaData& level : metadata.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      tables.push_back({.name = file.relative_filename,
                        .level = level.level,
                        .first = file.smallestkey,
                        .last = file.largestkey,
                        .bytes = file.size,
                        .largest_sequence = file.largest_seqno,
                        .compacting = file.being_compacted ||  // plans avoid both kinds of table
                                      engine.corruption().Affects(file.relative_filename),
                        .samples = {}});
    }
  }
  return tables;
}

void GarbageEstimator::Update(const std::stop_token& stop) {
  std::map<std::string, std::vector<Sample>> known;
  for (TableInfo& table : tables_) {
    if (!table.samples.empty()) known.emplace(table.name, std::move(table.samples));
  }
  tables_ = ListTables(engine_, family_);
  std::vector<TableInfo*> added;
  for (TableInfo& table : tables_) {
    if (const auto found = known.find(table.name); found != known.end()) {
      table.samples = std::move(found->second);
    } else {
      added.push_back(&table);
    }
  }
  LoadSamples(engine_, engine_.Of(family_), added, stop);
  for (TableInfo* table : added) ClassifySamples(*table, stop);
  for (const TableInfo& table : tables_) {
    const auto overlaps = [&](const TableInfo* other) { return other->Overlaps(table); };
    if (known.contains(table.name) && std::ranges::any_of(added, overlaps)) {
      outdated_.insert(table.name);
    }
  }
  const Clock::time_point start = Clock::now();
  if (start < next_recheck_) return;
  for (TableInfo& table : tables_) {
    if (outdated_.contains(table.name)) ClassifySamples(table, stop);
  }
  outdated_.clear();
  next_recheck_ = start + kRestPerRecheck * (Clock::now() - start);
}

void LoadSamples(const Engine& engine, rocksdb::ColumnFamilyHandle& family,
                 const std::vector<TableInfo*>& tables, const std::stop_token& stop) {
  for (TableInfo* table : tables) {
    const rocksdb::Range range(table->first, table->last);
    rocksdb::TablePropertiesCollection overlapping;
    if (stop.stop_requested()) return;
    const auto status = engine.db->GetPropertiesOfTablesInRange(&family, &range, 1, &overlapping);
    engine.corruption().Note(status);
    if (!status.ok()) return;
    for (const auto& [path, properties] : overlapping) {
      if (FileName(path) != table->name) continue;
      const auto& collected = properties->user_collected_properties;
      const auto found = collected.find(kSamplesProperty);
      auto samples = found != collected.end() ? DecodeSamples(found->second) : std::nullopt;
      if (samples) {
        table->samples = std::move(*samples);
      } else {
        table->samples =
            ReadSamples(engine.db->GetOptions(&family), path, *table, engine.corruption(), stop);
      }
    }
  }
}

// A sample that cannot be read stays live.
void GarbageEstimator::ClassifySamples(TableInfo& table, const std::stop_token& stop) const {
  for (Sample& sample : table.samples) {
    if (sample.state == State::kDeleted || stop.stop_requested()) continue;
    rocksdb::PinnableSlice value;
    const auto status =
        engine_.db->Get(CachedReadOptions(), &engine_.Of(family_), sample.key, &value);
    engine_.corruption().Note(status);
    if (status.IsNotFound()) {
      sample.state = State::kDeleted;
    } else if (status.ok() && Fingerprint(value.ToStringView()) != sample.fingerprint) {
      sample.state = State::kOverwritten;
    }
  }
}

TableInfos GarbageEstimator::AfterFlush(const std::shared_ptr<MemtableLayers>& layers) const {
  const MemtableLayers::View view(layers, [] {});
  const std::optional<MemtableLayers::Stack> stack = view.stack();
  if (!stack) return tables_;
  const Memtable& memtable = (*stack->layers.front())[family_];
  TableInfo flushed;
  {
    const MutexLock lock(*stack->mutex);
    flushed.samples = SampleMemtable(memtable);
  }
  if (flushed.samples.empty()) return tables_;
  std::ranges::sort(flushed.samples, {}, &Sample::key);
  flushed.first = flushed.last = flushed.samples.front().key;
  const auto cover = [&](const std::string& key) {
    if (key < flushed.first) flushed.first = key;
    if (key > flushed.last) flushed.last = key;
  };
  for (const Sample& sample : flushed.samples) cover(sample.key);
  TableInfos tables = tables_;
  for (TableInfo& table : tables) {
    const MutexLock lock(*stack->mutex);
    for (Sample& sample : table.samples) {
      if (sample.state != State::kLive) continue;
      sample.state = StateAfterFlush(sample, memtable);
      if (sample.state != State::kLive) cover(sample.key);
    }
  }
  tables.insert(tables.begin(), std::move(flushed));
  return tables;
}

}  // namespace quorate::storage
