#include "tests/sim/checkers/past_states.h"

#include <utility>

#include "client/proto/limits.h"
#include "storage/state/commands/features.h"
#include "storage/state/history/read_history.h"
#include "tests/sim/state/model_keys.h"

namespace quorate::sim {
namespace {

std::vector<std::string> ChangedKeys(const Records& before, const Records& after,
                                     raft::Index index) {
  std::vector<std::string> keys;
  for (const auto& [key, record] : after) {
    if (record.mod_index == index) keys.push_back(key);
  }
  for (const auto& [key, record] : before) {
    if (!after.contains(key)) keys.push_back(key);
  }
  return keys;
}

void CheckVersion(const std::string& key, const storage::Record& record, const Records& before,
                  const HistorySettings& settings) {
  const auto previous = before.find(key);
  const bool continues = settings.Covers(key) && previous != before.end();
  const raft::Index created = continues ? previous->second.create_index : record.mod_index;
  const std::uint64_t version = continues ? previous->second.version + 1 : 1;
  if (record.create_index == created && record.version == version) return;
  Violate("versions-count-writes", "entry " + std::to_string(record.mod_index) + " gave " + key +
                                       " version " + std::to_string(record.version) +
                                       " instead of " + std::to_string(version));
}

}  // namespace

bool HistorySettings::Matches(const storage::HistoryStatus& status) const {
  if (status.floor != floor || status.enabled != prefix.has_value()) return false;
  return !prefix || (status.prefix == *prefix && status.retention_us == retention_us);
}

bool IsSameVersion(const storage::RecordHead& head, std::string_view value,
                   const storage::Record& expected) {
  storage::RecordHead comparable = head;
  comparable.deadline_us = expected.deadline_us;
  return comparable == static_cast<const storage::RecordHead&>(expected) && value == expected.value;
}

PastStates::PastStates(const ModelState& first) {
  const storage::HistoryStatus status = storage::ReadHistoryStatus(ModelView(first)).value();
  State& state = states_[0];
  state.records = std::make_shared<const Records>(first.data);
  state.settings = {status.enabled ? std::optional(status.prefix) : std::nullopt, status.floor,
                    status.retention_us};
}

void PastStates::Add(const Invariants& log, const AppliedEntry& step,
                     const wire::Command& command) {
  const raft::Index index = step.entry.index;
  const State& before = At(index);
  State state{before.records, before.settings,
              ChangedKeys(*before.records, step.state.data, index)};
  for (const std::string& key : state.changed_keys) {
    const auto record = step.state.data.find(key);
    if (record == step.state.data.end()) continue;
    CheckVersion(key, record->second, *before.records, before.settings);
  }
  if (!state.changed_keys.empty()) state.records = std::make_shared<const Records>(step.state.data);
  had_keys_ = had_keys_ || !step.state.data.empty();
  const bool restored = last_ == 0 && state.settings.floor != 0;
  if (restored) state.settings.floor = log.start() + 1;
  if (step.applied.outcome == storage::Outcome::kDone) Execute(step, command, state.settings);
  if (!state.settings.Matches(step.history)) {
    Violate(restored ? "a-restore-raises-the-floor" : "the-floor-follows-the-log",
            "after entry " + std::to_string(index) + " the floor is " +
                std::to_string(step.history.floor) + ", and should be " +
                std::to_string(state.settings.floor) + " with the settings of the log");
  }
  states_[index] = std::move(state);
  last_ = index;
}

void PastStates::Execute(const AppliedEntry& step, const wire::Command& command,
                         HistorySettings& settings) {
  const raft::Index index = step.entry.index;
  const wire::ChangeHistory& change = command.change_history();
  if (change.has_enable()) {
    const bool is_new =
        first_version_ >= storage::feature::kEtcdMigration && !had_keys_ && settings.floor == 0;
    if (!settings.prefix) {
      settings = {change.enable(), is_new ? 1 : index, wire::kDefaultHistoryRetentionUs};
    }
    if (change.has_retention_us()) settings.retention_us = change.retention_us();
  } else if (change.has_disable() && settings.prefix) {
    settings = {std::nullopt, index, 0};
  } else if (command.has_compact_history()) {
    const raft::Index floor = command.compact_history().index();
    settings.floor = std::max(settings.floor, floor == 0 ? index - 1 : floor);
  } else if (command.has_maintain_history() && settings.retention_us != 0 &&
             step.history.floor > settings.floor && step.history.floor <= index) {
    settings.floor = step.history.floor;  // CheckRetention() judges the time
    retention_steps_.push_back({index, settings});
  }
}

// Simulated histories stay far below any size limit.
void PastStates::CheckRetention(const Invariants& log) const {
  for (const auto& [index, settings] : retention_steps_) {
    const SimTime retention{static_cast<std::int64_t>(settings.retention_us)};
    for (const auto& [written, sent] : sent_) {
      if (written >= settings.floor) break;
      if (log.CommittedBy(sent + retention - SimTime{1}) < index) continue;
      Violate("retention-is-honoured",
              "entry " + std::to_string(written) + " was sent at " + std::to_string(sent.count()) +
                  " us, and entry " + std::to_string(index) + " made its state unreadable within " +
                  std::to_string(retention.count()) + " us");
    }
  }
}

std::multimap<raft::Index, std::string> PastStates::Changes(std::string_view prefix,
                                                            raft::Index after,
                                                            raft::Index through) const {
  std::multimap<raft::Index, std::string> changes;
  for (auto it = states_.upper_bound(after); it != states_.end() && it->first <= through; ++it) {
    for (const std::string& key : it->second.changed_keys) {
      if (key.starts_with(prefix)) changes.emplace(it->first, key);
    }
  }
  return changes;
}

}  // namespace quorate::sim
