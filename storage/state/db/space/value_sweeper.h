// Frees the disk space of separate values that nothing refers to (values/value_reference.h).
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "storage/state/db/engine.h"
#include "storage/state/db/memtable_layers.h"
#include "storage/state/env/cpu_share.h"
#include "storage/state/tombstones/reclaim_plan.h"
#include "storage/state/values/sweep_plan.h"
#include "storage/state/values/value_holders.h"

namespace quorate::storage {

// `states` come from SnapshotSet::TakeAll().
Result<std::unique_ptr<ValueHolders>> HoldersIn(const Engine& engine,
                                                const std::vector<SharedSnapshot>& states);
// Rewrites adjacent tables without their garbage, of which about `live_bytes` remain. Any thread.
ReclaimStep SweepValueTables(const Engine& engine, const std::vector<std::string>& names,
                             std::uint64_t live_bytes);

// Samples choose the tables, and the sweep then looks every value up. All state is derived from the
// tables, so a restart loses nothing. Not thread-safe.
class ValueSweeper {
 public:
  ValueSweeper(const Engine& engine, std::shared_ptr<MemtableLayers> layers);

  // Runs at most one plan. Overrides the policy's `free_bytes`.
  ReclaimStep Run(SweepPolicy policy, const std::stop_token& stop);

 private:
  struct Table {
    TableInfo info;
    std::vector<ValueUse> uses{};                      // of its samples
    std::vector<rocksdb::SequenceNumber> judged_by{};  // the states in which those were looked up
  };

  Status Plan(const SweepPolicy& policy, const std::stop_token& stop);
  void ListValueTables(const std::stop_token& stop);
  Status JudgeSamples(const std::stop_token& stop);
  // With `unflushed`, it predicts the amounts after the next flush.
  std::vector<ValueAmounts> Amounts(const MemtableLayers::Stack* unflushed) const;
  bool FlushFreesSpace(const SweepPolicy& policy) const;
  ReclaimStep Sweep(const SweepPlan& plan);

  const Engine& engine_;
  const std::shared_ptr<MemtableLayers> layers_;
  std::vector<Table> tables_;                    // in log order
  std::optional<std::uint64_t> listed_version_;  // of the family, if all samples were loaded
  std::deque<SweepPlan> plans_;  // for tables_, which changes only together with them
  // The cost of these grows with the number of tables, and writes compete for the same cores.
  CpuShare judging_{/*percent=*/2};
  CpuShare planning_{/*percent=*/1};
  CpuShare predicting_{/*percent=*/1};
  bool failed_ = false;
};

}  // namespace quorate::storage
