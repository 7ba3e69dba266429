#include "storage/state/db/space/span_compactor.h"

#include <rocksdb/version.h>

#include <string>
#include <vector>

#include "storage/state/db/space/garbage_estimator.h"

namespace quorate::storage {

// RocksDB 8 and later empty a level that so small a database does not need. That would rewrite
// everything that the split was meant to spare.
bool MaySplit(const TableInfos& tables) {
  std::uint64_t bytes = 0;
  for (const TableInfo& table : tables) {
    if (table.level == kLastLevel) bytes += table.bytes;
  }
  return ROCKSDB_MAJOR < 8 || bytes > kBaseLevelBytes;
}

bool HasSnapshotBefore(const Engine& engine, std::uint64_t sequence) {
  std::uint64_t oldest = 0;  // 0: there is none
  engine.db->GetIntProperty(rocksdb::DB::Properties::kOldestSnapshotSequence, &oldest);
  return oldest != 0 && oldest < sequence;
}

TableInfos SpanCompactor::Tables() const {
  TableInfos tables = ListTables(engine_, family_);
  std::erase_if(tables, [this](const TableInfo& table) {
    return table.level == 0 && table.largest_sequence > max_sequence_;
  });
  return tables;
}

ReclaimStep SpanCompactor::Execute(const ReclaimPlan& plan) const {
  if (!plan.split) return Compact(plan.span, 0, kLastLevel);
  engine_.splitter->SplitAt({plan.span.begin, plan.span.end.value_or("")});
  const ReclaimStep step = Compact(plan.span, 0, kLastLevel - 1);
  engine_.splitter->SplitAt({});
  return step == ReclaimStep::kCompacted ? Compact(plan.span, kLastLevel - 1, kLastLevel) : step;
}

ReclaimStep SpanCompactor::Compact(const KeySpan& span, int first_level, int last_level) const {
  const TableInfos tables = Tables();
  std::vector<std::string> names;
  for (const TableInfo* table : CompactionInputs(tables, span, first_level, last_level)) {
    names.push_back(table->name);
  }
  if (names.empty()) return ReclaimStep::kCompacted;
  rocksdb::ColumnFamilyHandle& family = engine_.Of(family_);
  return engine_.CompactTables(family, names, last_level,
                               engine_.db->GetOptions(&family).target_file_size_base);
}

}  // namespace quorate::storage
