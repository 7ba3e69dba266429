#include "tests/sim/clients/history_audit.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"
#include "storage/state/history/read_history.h"
#include "tests/sim/state/model_keys.h"

namespace quorate::sim {
namespace {

Records RecordsUnder(std::string_view prefix, const Records& records) {
  Records selected;
  for (const auto& [key, record] : records) {
    if (key.starts_with(prefix)) selected.emplace(key, record);
  }
  return selected;
}

// A get and a scan of the keys with one prefix, as of one index.
struct PastRead {
  raft::NodeId node = raft::kNoNode;
  std::string prefix;
  raft::Index index = 0;
  Records expected{};
  std::set<std::string, std::less<>> changed{};  // after the index

  void CheckKey(std::string_view key, const storage::RecordHead* head, std::string_view value,
                bool reported_as_changed) const {
    const auto record = expected.find(key);
    const bool same = record == expected.end()
                          ? head == nullptr
                          : head != nullptr && IsSameVersion(*head, value, record->second);
    if (!same) Fail("returns another record for " + std::string(key));
    if (reported_as_changed != changed.contains(key)) {
      Fail("is wrong about later changes of " + std::string(key));
    }
  }

  [[noreturn]] void Fail(const std::string& what) const {
    Violate("past-reads-see-their-index", "a read of '" + prefix + "' as of " +
                                              std::to_string(index) + " at node " +
                                              std::to_string(node) + " " + what);
  }
};

void CheckPastRead(const storage::ReadableState& state, const PastRead& read) {
  std::set<std::string, std::less<>> unvisited = read.changed;
  for (const auto& [key, record] : read.expected) unvisited.insert(key);
  for (const std::string& key : unvisited) {
    const auto [record, changed] = storage::GetAsOf(state, key, read.index).value();
    read.CheckKey(key, record ? &*record : nullptr, record ? record->value : "", changed);
  }
  const auto visit = [&](const storage::PastKey& past) {
    read.CheckKey(past.key, past.head ? &*past.head : nullptr, past.value, past.changed);
    unvisited.erase(std::string(past.key));
    return true;
  };
  const storage::Status scanned =
      storage::ForEachAsOf(state, read.prefix, EndOfPrefix(read.prefix), read.index, visit);
  if (!scanned) read.Fail("fails: " + scanned.error().message);
  if (!unvisited.empty()) read.Fail("misses " + *unvisited.begin());
}

storage::Outcome ExpectedOutcome(const HistorySettings& settings, raft::Index since,
                                 raft::Index index) {
  if (!settings.prefix) return storage::Outcome::kNoHistory;
  if (since >= index) return storage::Outcome::kFutureIndex;
  return since < settings.floor ? storage::Outcome::kCompacted : storage::Outcome::kDone;
}

bool IsSameItem(const wire::ScanPage::Item& item, const Records::value_type& expected) {
  const auto& [key, record] = expected;
  return item.key() == key && item.value() == record.value && item.lease() == record.lease &&
         item.mod_index() == record.mod_index && item.version() == record.version &&
         item.create_index() == record.create_index;
}

}  // namespace

HistoryCounts& HistoryCounts::operator+=(const HistoryCounts& other) {
  past_reads += other.past_reads;
  restored_reads += other.restored_reads;
  first_state_reads += other.first_state_reads;
  events += other.events;
  transactions += other.transactions;
  conflicts += other.conflicts;
  compacted += other.compacted;
  retention_steps += other.retention_steps;
  expired_leases += other.expired_leases;
  return *this;
}

HistoryAudit::HistoryAudit(const Environment& environment, Random random)
    : env_(environment), random_(random) {
  for (const std::string_view prefix : {env_.plan.history.prefix, std::string_view("Ha")}) {
    watchers_.emplace_back(std::string(prefix), random_.Fork());
  }
}

// A cluster may begin again until it is bootstrapped, and executes no command before that.
void HistoryAudit::OnApply(const AppliedEntry& step) {
  const Invariants& log = env_.invariants;
  const raft::Index index = step.entry.index;
  if (index == 1 && step.state.configuration) {
    past_.OnFirstEntry(step.state.configuration->feature_version);
  }
  if (!log.founded() || index < log.founded_at() || index <= past_.last()) return;
  wire::Command command;
  if (step.entry.kind == raft::EntryKind::kCommand) {
    const bool parsed = command.ParseFromString(std::string(step.entry.data.view()));
    QUORATE_ASSERT(parsed, "simulated clients send valid commands");
  }
  if (command.has_range_transaction()) CheckTransaction(step, command.range_transaction());
  leases_.Add(step, command, past_.RecordsAt(index - 1));
  past_.Add(log, step, command);
}

// Handles only the transactions of history_client.cc.
void HistoryAudit::CheckTransaction(const AppliedEntry& step,
                                    const wire::RangeTransaction& transaction) {
  const raft::Index index = step.entry.index;
  const std::string& prefix = transaction.compare(0).range().first();
  const raft::Index since = transaction.compare(0).unchanged_since();
  const HistorySettings& settings = past_.SettingsAt(index - 1);
  const std::string name = "the transaction at " + std::to_string(index) + " on '" + prefix +
                           "' as of " + std::to_string(since);
  const storage::Outcome outcome = step.applied.outcome;
  if (outcome != ExpectedOutcome(settings, since, index)) {
    Violate("compacted-only-below-the-floor", name + " has outcome " +
                                                  std::to_string(static_cast<int>(outcome)) +
                                                  " with floor " + std::to_string(settings.floor));
  }
  counts_.compacted += outcome == storage::Outcome::kCompacted ? 1 : 0;
  if (outcome != storage::Outcome::kDone) return;
  wire::WriteResult written;
  const bool parsed = written.ParseFromString(step.applied.result);
  const wire::RangeTransactionResult& result = written.range_transaction();
  QUORATE_ASSERT(parsed && result.results_size() > 0, "each branch begins with a read");
  if (result.succeeded() != past_.Changes(prefix, since, index - 1).empty()) {
    Violate("transactions-notice-each-change",
            name + (result.succeeded() ? " misses a change" : " fails without a change"));
  }
  const Records expected = RecordsUnder(prefix, past_.RecordsAt(since));
  if (!std::ranges::equal(result.results(0).items(), expected, IsSameItem)) {
    Violate("past-reads-see-their-index", name + " reads other records");
  }
  ++(result.succeeded() ? counts_.transactions : counts_.conflicts);
}

void HistoryAudit::OnAnswer(raft::Index index, SimTime sent) {
  past_.OnAnswer(index, sent);
  leases_.OnAnswer(index, sent);
}

const Node* HistoryAudit::ChooseNode(const Nodes& nodes) {
  const Node& node = *nodes[1 + random_.Below(nodes.size() - 1)];
  if (!node.up() || node.wiped() || past_.last() == 0) return nullptr;
  const raft::Index applied = node.state_machine().applied().index;
  return applied >= env_.invariants.founded_at() && applied <= past_.last() ? &node : nullptr;
}

void HistoryAudit::Poll(const Nodes& nodes) {
  if (const Node* node = ChooseNode(nodes)) ReadPast(*node);
  for (DurableWatcher& watcher : watchers_) {
    if (const Node* node = ChooseNode(nodes)) counts_.events += watcher.Poll(*node, past_);
  }
}

void HistoryAudit::ReadPast(const Node& node) {
  const ModelView state(node.state_machine().state());
  const raft::Index applied = state.at().index;
  const HistorySettings& settings = past_.SettingsAt(applied);
  if (!settings.Matches(storage::ReadHistoryStatus(state).value())) {
    Violate("the-floor-follows-the-log", "node " + std::to_string(node.id()) +
                                             " has stored other settings at index " +
                                             std::to_string(applied));
  }
  if (!settings.prefix) return;
  const raft::Index above = random_.Chance(0.2) ? 0 : random_.Below(applied - settings.floor + 1);
  PastRead read{node.id(), random_.Chance(0.3) ? *settings.prefix : "Hb", settings.floor + above};
  read.expected = RecordsUnder(read.prefix, past_.RecordsAt(read.index));
  for (const auto& [index, key] : past_.Changes(read.prefix, read.index, applied)) {
    read.changed.insert(key);
  }
  CheckPastRead(state, read);
  ++counts_.past_reads;
  counts_.first_state_reads += read.index == 1 ? 1 : 0;
  counts_.restored_reads += env_.invariants.history() > 0 ? 1 : 0;
}

void HistoryAudit::CheckTimes() const {
  past_.CheckRetention(env_.invariants);
  leases_.CheckNotEarly(env_.invariants);
}

void HistoryAudit::BeginIncarnation(const ModelState& backup) {
  counts_ = counts();
  past_ = PastStates(backup);
  leases_ = LeaseAudit(backup, env_.events.now());
  for (DurableWatcher& watcher : watchers_) watcher.OnRestore();
}

HistoryCounts HistoryAudit::counts() const {
  HistoryCounts counts = counts_;
  counts.retention_steps += past_.retention_steps();
  counts.expired_leases += leases_.expired();
  return counts;
}

}  // namespace quorate::sim
