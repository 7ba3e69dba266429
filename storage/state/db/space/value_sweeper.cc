#include "storage/state/db/space/value_sweeper.h"

#include <algorithm>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

#include "base/situation.h"
#include "client/common/mutex.h"
#include "storage/state/db/space/garbage_estimator.h"
#include "storage/state/db/state_reader.h"
#include "storage/state/history/history_rows.h"

namespace quorate::storage {
namespace {

// Beyond 2,048 tables, each keeps fewer samples, which saves memory and lookups.
constexpr std::size_t kMaxValueSamples = 128 << 10;
constexpr std::size_t kMinSampleLimit = 16;
constexpr std::uint64_t kMinGarbageForFlush = 256 << 10;

// A value that is replaced by one of similar size frees no space, and is no reason to flush.
ValueUse UseAfterFlush(const Sample& sample, ValueUse use, const Layer& layer) {
  using Kind = ValueUse::Kind;
  const std::string_view key = ValueName::Parse(sample.key).value_or(ValueName()).key;
  const Memtable::Version* holder = nullptr;
  if (use.kind == Kind::kCurrent) holder = layer[Family::kRecords].Get(key);
  if (use.kind == Kind::kPast) holder = layer[Family::kRows].Get(PastRow(key, use.replaced_at));
  const bool freed =
      holder != nullptr && 2 * holder->stored().value_or("").size() < sample.value_bytes;
  return freed ? ValueUse{Kind::kDeleted} : use;
}

ValueAmounts AmountsOf(const TableInfo& table, const std::vector<ValueUse>& uses) {
  if (uses.empty()) return {.live = table.bytes, .live_disk_bytes = table.bytes};
  ValueAmounts amounts;
  for (std::size_t i = 0; i < uses.size(); ++i) {
    const bool deleted = uses[i].kind == ValueUse::Kind::kDeleted;
    std::uint64_t& garbage = deleted ? amounts.deleted : amounts.overwritten;
    (uses[i].IsGarbage() ? garbage : amounts.live) += table.samples[i].weight;
  }
  const double share =
      static_cast<double>(amounts.live) / static_cast<double>(amounts.live + amounts.garbage());
  amounts.live_disk_bytes = static_cast<std::uint64_t>(share * static_cast<double>(table.bytes));
  return amounts;
}

}  // namespace

Result<std::unique_ptr<ValueHolders>> HoldersIn(const Engine& engine,
                                                const std::vector<SharedSnapshot>& states) {
  auto holders = std::make_unique<ValueHolders>(*engine.db, *engine.meta, engine.corruption());
  for (const SharedSnapshot& snapshot : states) {
    rocksdb::ReadOptions read;
    read.snapshot = snapshot.get();
    const Result<raft::Position> at = engine.Position(read);
    if (!at) return Forward(at);
    const Result<HistoryState> history =
        GetRowFromRocksDb(engine, kHistoryStateRow, read).and_then(DecodeHistoryState);
    if (!history) return Forward(history);
    std::optional<raft::Index> past_from;
    if (history->status.floor != 0) past_from = history->status.removed_below;
    holders->Add({snapshot, at->index, past_from});
  }
  return holders;
}

ReclaimStep SweepValueTables(const Engine& engine, const std::vector<std::string>& names,
                             std::uint64_t live_bytes) {
  const auto holders = HoldersIn(engine, engine.snapshots.TakeAll(*engine.db));
  if (!holders) {
    engine.corruption().Note(holders.error());
    return ReclaimStep::kFailed;
  }
  const ValueStore::Sweep sweep([&](std::string_view name) {
    return (*holders)->Find(name).IsGarbage() && engine.deferred_values.Release(name);
  });
  // RocksDB reserves this much disk space, or else the size of the inputs.
  const std::uint64_t max_table_bytes = live_bytes / 2 * 3 + (2 << 20);
  QUORATE_SITUATION("values-swept");
  return engine.CompactTables(*engine.values->family(), names, kLastLevel, max_table_bytes);
}

ValueSweeper::ValueSweeper(const Engine& engine, std::shared_ptr<MemtableLayers> layers)
    : engine_(engine), layers_(std::move(layers)) {}

ReclaimStep ValueSweeper::Run(SweepPolicy policy, const std::stop_token& stop) {
  if (engine_.values->family() == nullptr) return ReclaimStep::kIdle;
  policy.free_bytes = engine_.FreeBytes();
  // While planning rests, the earlier plans remain valid, because garbage never becomes live again.
  const bool is_current = !planning_.IsResting();
  if (const Status planned = is_current ? Plan(policy, stop) : Status(); !planned) {
    engine_.corruption().Note(planned.error());
    return ReclaimStep::kFailed;
  }
  while (!plans_.empty() && !stop.stop_requested()) {
    const SweepPlan plan = plans_.front();
    plans_.pop_front();
    if (plan.amounts.live_disk_bytes > policy.free_bytes / 2) continue;
    const ReclaimStep step = Sweep(plan);
    failed_ = step == ReclaimStep::kFailed;
    return step;
  }
  bool needs_flush = false;
  if (policy.may_flush && is_current && !predicting_.IsResting()) {
    predicting_.Run([&] { needs_flush = FlushFreesSpace(policy); });
  }
  return needs_flush ? ReclaimStep::kNeedsFlush : ReclaimStep::kIdle;
}

Status ValueSweeper::Plan(const SweepPolicy& policy, const std::stop_token& stop) {
  planning_.Run([&] { ListValueTables(stop); });
  Status judged;
  if (!judging_.IsResting()) judging_.Run([&] { judged = JudgeSamples(stop); });
  planning_.Run([&] {
    const std::vector<ValueAmounts> amounts = Amounts(nullptr);
    engine_.listener->pace().SetSweepBacklog(*engine_.db, SweepBacklog(amounts, policy));
    const std::vector<SweepPlan> plans = PlanSweeps(amounts, policy);
    plans_.assign(plans.begin(), plans.end());
  });
  return judged;
}

void ValueSweeper::ListValueTables(const std::stop_token& stop) {
  rocksdb::ColumnFamilyHandle& family = *engine_.values->family();
  std::uint64_t version = 0;
  engine_.db->GetIntProperty(&family, rocksdb::DB::Properties::kCurrentSuperVersionNumber,
                             &version);
  if (std::exchange(listed_version_, version) == version) return;
  std::unordered_map<std::string, Table> known;
  for (Table& table : std::exchange(tables_, {})) {
    const std::string name = table.info.name;
    if (!table.uses.empty()) known.emplace(name, std::move(table));
  }
  TableInfos listed = ListTables(engine_, family);
  std::ranges::sort(listed, {}, &TableInfo::first);
  for (TableInfo& info : listed) {
    if (const auto found = known.find(info.name); found != known.end()) {
      tables_.push_back(std::move(found->second));
    } else {
      LoadSamples(engine_, family, {&info}, stop);
      if (info.samples.empty()) listed_version_.reset();
      info.samples = Sampler::Thin(std::move(info.samples),
                                   std::max(kMaxValueSamples / listed.size(), kMinSampleLimit));
      std::vector<ValueUse> unknown(info.samples.size());
      tables_.push_back({std::move(info), std::move(unknown)});
    }
  }
}

Status ValueSweeper::JudgeSamples(const std::stop_token& stop) {
  const std::vector<SharedSnapshot> states = engine_.snapshots.TakeAll(*engine_.db);
  const Result<std::unique_ptr<ValueHolders>> holders = HoldersIn(engine_, states);
  if (!holders) return Forward(holders);
  std::vector<rocksdb::SequenceNumber> sequences(states.size());
  std::ranges::transform(states, sequences.begin(), &rocksdb::Snapshot::GetSequenceNumber);
  for (Table& table : tables_) {
    if (stop.stop_requested() || table.judged_by == sequences) continue;
    table.judged_by = sequences;
    for (std::size_t i = 0; i < table.uses.size(); ++i) {
      if (!table.uses[i].IsGarbage()) table.uses[i] = (*holders)->Find(table.info.samples[i].key);
    }
  }
  return {};
}

std::vector<ValueAmounts> ValueSweeper::Amounts(const MemtableLayers::Stack* unflushed) const {
  std::vector<ValueAmounts> amounts;
  amounts.reserve(tables_.size());
  for (const Table& table : tables_) {
    std::vector<ValueUse> uses = table.uses;
    if (unflushed != nullptr) {
      const MutexLock lock(*unflushed->mutex);
      for (std::size_t i = 0; i < uses.size(); ++i) {
        uses[i] = UseAfterFlush(table.info.samples[i], uses[i], *unflushed->layers.front());
      }
    }
    amounts.push_back(AmountsOf(table.info, uses));
    amounts.back().corrupt = engine_.corruption().Affects(table.info.name);
  }
  return amounts;
}

bool ValueSweeper::FlushFreesSpace(const SweepPolicy& policy) const {
  const MemtableLayers::Stack unflushed = layers_->Current();
  if (unflushed.at == engine_.Position().value_or(raft::Position())) return false;
  const std::vector<SweepPlan> plans = PlanSweeps(Amounts(&unflushed), policy);
  return !plans.empty() && plans.front().amounts.garbage() >= kMinGarbageForFlush;
}

ReclaimStep ValueSweeper::Sweep(const SweepPlan& plan) {
  // The free space does not show a quota. Only an attempt to allocate does.
  if (failed_ && !engine_.HasRoom(plan.amounts.live_disk_bytes + 1, /*try_it=*/true)) {
    return ReclaimStep::kFailed;
  }
  std::vector<std::string> names;
  for (std::size_t i = plan.begin; i < plan.end; ++i) names.push_back(tables_[i].info.name);
  return SweepValueTables(engine_, names, plan.amounts.live_disk_bytes);
}

}  // namespace quorate::storage
