#include "storage/state/db/space/defragment_pass.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <utility>

#include "storage/state/db/space/garbage_estimator.h"
#include "storage/state/db/space/span_compactor.h"
#include "storage/state/db/space/value_sweeper.h"
#include "storage/state/env/open_iterator.h"
#include "storage/state/env/table_size.h"

namespace quorate::storage {
namespace {

// Smaller tables of the last level share a key range, so that their garbage adds up.
constexpr std::uint64_t kMinRangeBytes = 16 << 20;
// A smaller saving may be only the metadata of the tables that a compaction would merge.
constexpr std::uint64_t kMinRangeSaving = 32 << 10;

// The disk space of the selected entries in [begin, end), or nullopt after an error.
std::optional<std::uint64_t> MeasureEntries(const Engine& engine,
                                            rocksdb::ColumnFamilyHandle& family,
                                            const rocksdb::Slice& begin, const rocksdb::Slice& end,
                                            const std::function<bool(std::string_view)>& selects,
                                            const std::stop_token& stop) {
  rocksdb::ReadOptions read;
  read.fill_cache = false;
  read.iterate_upper_bound = &end;
  const auto entry = OpenIterator(*engine.db, read, family);
  entry->Seek(begin);
  std::uint64_t bytes = 0;
  const auto status =
      MeasureTableSize(engine.db->GetOptions(&family), *entry, selects, stop, bytes);
  engine.corruption().Note(status);
  return status.ok() ? std::optional(bytes) : std::nullopt;
}

// Returns 0 after an error.
std::uint64_t MeasureUnusedValues(const Engine& engine, const TableInfo& table,
                                  const std::stop_token& stop) {
  const auto holders = HoldersIn(engine, engine.snapshots.TakeAll(*engine.db));
  if (!holders) return 0;
  const auto unused = [&](std::string_view name) { return (*holders)->Find(name).IsGarbage(); };
  const std::optional<std::uint64_t> bytes = MeasureEntries(
      engine, *engine.values->family(), table.first, table.last + '\0', unused, stop);
  return std::min(bytes.value_or(0), table.bytes);
}

bool IsWorthRewriting(std::uint64_t garbage, std::uint64_t stored, const DefragmentPolicy& policy) {
  return 100 * garbage > stored * policy.min_garbage_percent;
}

}  // namespace

DefragmentPass::DefragmentPass(const Engine& engine)
    : engine_(engine), sequence_(engine.db->GetLatestSequenceNumber()) {
  if (engine.values->family() != nullptr) {
    ListValueTables("", ValueName{std::numeric_limits<raft::Index>::max(), ""}.Encode());
  }
  AddRanges(Family::kRecords);
  AddRanges(Family::kRows);
}

void DefragmentPass::ListValueTables(const std::string& first, const std::string& last) {
  std::deque<TableInfo> tables;
  for (TableInfo& table : ListTables(engine_, *engine_.values->family())) {
    if (table.last >= first && table.first <= last) tables.push_back(std::move(table));
  }
  std::ranges::sort(tables, {}, &TableInfo::first);
  value_tables_ = std::move(tables);
}

void DefragmentPass::AddRanges(Family family) {
  std::string begin;
  std::string end;
  std::uint64_t bytes = 0;
  for (const TableInfo& table : ListTables(engine_, family)) {
    end = std::max(end, table.last + '\0');
    if (table.level != kLastLevel) continue;
    if (bytes >= kMinRangeBytes) {
      ranges_.push_back({family, {std::exchange(begin, table.first), table.first}});
      bytes = 0;
    }
    bytes += table.bytes;
  }
  if (begin < end) ranges_.push_back({family, {begin, end}});
}

ReclaimStep DefragmentPass::Run(const DefragmentPolicy& policy, const std::stop_token& stop) {
  if (HasSnapshotBefore(engine_, sequence_)) return ReclaimStep::kBlocked;
  if (!value_tables_.empty()) {
    const ReclaimStep step = DefragmentValues(value_tables_.front(), policy, stop);
    if (step == ReclaimStep::kBlocked) {  // by a sweep, which replaces the table
      ListValueTables(value_tables_.front().first, value_tables_.back().last);
    } else {
      value_tables_.pop_front();
    }
    return step;
  }
  if (ranges_.empty()) return ReclaimStep::kIdle;
  Range& range = ranges_.front();
  range.has_garbage = range.has_garbage || HasGarbage(range, policy, stop);
  const ReclaimStep step = range.has_garbage ? Compact(range, policy) : ReclaimStep::kSkipped;
  if (step != ReclaimStep::kBlocked) ranges_.pop_front();
  return step;
}

ReclaimStep DefragmentPass::DefragmentValues(const TableInfo& table, const DefragmentPolicy& policy,
                                             const std::stop_token& stop) const {
  const std::uint64_t garbage = MeasureUnusedValues(engine_, table, stop);
  const std::uint64_t live = table.bytes - garbage;
  if (!IsWorthRewriting(garbage, table.bytes, policy) || live > policy.free_bytes / 2 ||
      !engine_.HasRoom(live, /*try_it=*/live > 0)) {
    return ReclaimStep::kSkipped;
  }
  return SweepValueTables(engine_, {table.name}, live);
}

// An iterator cannot show the garbage of these families, so the live entries are measured.
bool DefragmentPass::HasGarbage(const Range& range, const DefragmentPolicy& policy,
                                const std::stop_token& stop) const {
  rocksdb::ColumnFamilyHandle& family = engine_.Of(range.family);
  const std::string end = range.span.end.value_or("");
  const rocksdb::Range keys(range.span.begin, end);
  std::uint64_t stored = 0;
  engine_.corruption().Note(engine_.db->GetApproximateSizes(&family, &keys, 1, &stored));
  const auto all = [](std::string_view /*key*/) { return true; };
  const std::uint64_t live =
      MeasureEntries(engine_, family, range.span.begin, end, all, stop).value_or(stored);
  return stored >= live + kMinRangeSaving && IsWorthRewriting(stored - live, stored, policy);
}

// Later flushes are left out, because each range would otherwise merge them into a whole level.
ReclaimStep DefragmentPass::Compact(const Range& range, const DefragmentPolicy& policy) const {
  const SpanCompactor compactor(engine_, range.family, sequence_);
  TableInfos tables = compactor.Tables();
  if (std::ranges::any_of(CompactionInputs(tables, range.span, 0, kLastLevel),
                          &TableInfo::compacting)) {
    return ReclaimStep::kBlocked;
  }
  // Every byte counts as live, so that the plan cannot underestimate the space that it needs.
  for (TableInfo& table : tables) table.samples = {{.key = table.first, .weight = table.bytes}};
  const std::optional<ReclaimPlan> plan =
      PlanSpan(tables, range.span, std::numeric_limits<std::uint64_t>::max(),
               {.free_bytes = policy.free_bytes, .may_split = MaySplit(tables)});
  const bool fits = plan && engine_.HasRoom(plan->output_bytes + 1, /*try_it=*/true);
  return fits ? compactor.Execute(*plan) : ReclaimStep::kSkipped;
}

}  // namespace quorate::storage
