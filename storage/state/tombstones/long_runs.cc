#include "storage/state/tombstones/long_runs.h"

#include <cstdint>

namespace quorate::storage {
namespace {

constexpr std::uint64_t kLongRunRows = 16 << 10;
constexpr std::uint64_t kAssumedReads = 16;

std::uint64_t SampledRows(const Sample& sample) {
  return sample.weight / EntryWeight(sample.key.size() + sample.value_bytes);
}

SlowRange LongestRunIn(const TableInfo& table) {
  SlowRange longest{.span = {}, .in_memtables = table.name.empty()};
  const Sample* first = nullptr;
  std::uint64_t rows = 0;
  for (const Sample& sample : table.samples) {
    if (sample.state == Sample::State::kLive) first = nullptr;
    if (sample.state != Sample::State::kDeleted || sample.value_bytes != 0) continue;
    if (first == nullptr) {
      first = &sample;
      rows = 0;
      continue;
    }
    rows += SampledRows(sample);
    if (rows <= longest.rows) continue;
    longest.span = {first->key, sample.key + '\0'};
    longest.rows = rows;
  }
  longest.skipped = kAssumedReads * longest.rows;
  return longest;
}

std::uint64_t LiveRowsIn(const TableInfos& tables, const KeySet::Span& span) {
  std::uint64_t rows = 0;
  for (const TableInfo& table : tables) {
    if (table.last < span.first || !span.EndsAfter(table.first)) continue;
    for (const Sample& sample : table.samples) {
      const bool inside = sample.key >= span.first && span.EndsAfter(sample.key);
      if (inside && sample.state == Sample::State::kLive) rows += SampledRows(sample);
    }
  }
  return rows;
}

}  // namespace

// Neighbours in one table may have many live rows of other tables between them.
std::optional<SlowRange> FindLongRun(const TableInfos& tables) {
  std::optional<SlowRange> longest;
  for (const TableInfo& table : tables) {
    const SlowRange run = LongestRunIn(table);
    if (run.rows < (longest ? longest->rows : kLongRunRows)) continue;
    if (LiveRowsIn(tables, run.span) < run.rows / 8) longest = run;
  }
  return longest;
}

}  // namespace quorate::storage
