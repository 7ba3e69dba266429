// Estimates the garbage in the tables of one column family, from their samples.
#pragma once

#include <chrono>
#include <memory>
#include <set>
#include <stop_token>
#include <string>

#include "storage/state/db/engine.h"
#include "storage/state/db/memtable_layers.h"
#include "storage/state/tombstones/reclaim_plan.h"

namespace quorate::storage {

// The family's current tables, without samples.
TableInfos ListTables(const Engine& engine, rocksdb::ColumnFamilyHandle& family);
inline TableInfos ListTables(const Engine& engine, Family family) {
  return ListTables(engine, engine.Of(family));
}
// After an error a table has no samples, and the caller should try again later.
void LoadSamples(const Engine& engine, rocksdb::ColumnFamilyHandle& family,
                 const std::vector<TableInfo*>& tables, const std::stop_token& stop);

// All state is derived from the tables, so a restart loses nothing. Only the reclaimer's thread
// uses it.
class GarbageEstimator {
 public:
  GarbageEstimator(const Engine& engine, Family family) : engine_(engine), family_(family) {}

  // Looks up the samples of new tables, and again those of the tables that they overlap. The
  // repeated lookups use at most a twentieth of the time, and are postponed beyond that.
  void Update(const std::stop_token& stop);
  const TableInfos& tables() const { return tables_; }

  // Predicts tables() after a flush of the active memtable.
  TableInfos AfterFlush(const std::shared_ptr<MemtableLayers>& layers) const;

 private:
  using Clock = std::chrono::steady_clock;

  void ClassifySamples(TableInfo& table, const std::stop_token& stop) const;

  const Engine& engine_;
  const Family family_;
  TableInfos tables_;
  std::set<std::string> outdated_;  // tables whose samples must be looked up again
  Clock::time_point next_recheck_;
};

}  // namespace quorate::storage
