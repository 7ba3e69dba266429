// Frees the disk space of separate values that nothing refers to (values/value_reference.h).
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <vector>

#include "storage/state/db/engine.h"
#include "storage/state/db/memtable_layers.h"
#include "storage/state/tombstones/reclaim_plan.h"
#include "storage/state/values/sweep_plan.h"
#include "storage/state/values/value_holders.h"

namespace quorate::storage {

// Samples choose the tables, and the sweep then looks every value up. All state is derived from the
// tables, so a restart loses nothing. Not thread-safe.
class ValueSweeper {
 public:
  ValueSweeper(const Engine& engine, std::shared_ptr<MemtableLayers> layers);

  // Runs at most one plan. Overrides the policy's `free_bytes`.
  ReclaimStep Run(SweepPolicy policy, const std::stop_token& stop);

 private:
  using Clock = std::chrono::steady_clock;
  struct Table {
    TableInfo info;
    std::vector<ValueUse> uses{};                      // of its samples
    std::vector<rocksdb::SequenceNumber> judged_by{};  // the states in which those were looked up
  };

  Result<std::unique_ptr<ValueHolders>> HoldersIn(const std::vector<SharedSnapshot>& states) const;
  void ListValueTables(const std::stop_token& stop);
  Status JudgeSamples(const std::stop_token& stop);
  // With `unflushed`, it predicts the amounts after the next flush.
  std::vector<ValueAmounts> Amounts(const MemtableLayers::Stack* unflushed) const;
  bool FlushFreesSpace(const SweepPolicy& policy) const;
  ReclaimStep Sweep(const SweepPlan& plan);

  const Engine& engine_;
  const std::shared_ptr<MemtableLayers> layers_;
  std::vector<Table> tables_;  // in log order
  Clock::time_point next_judgement_;
  bool failed_ = false;
};

}  // namespace quorate::storage
