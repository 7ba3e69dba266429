// The audit's own copy of every state of an incarnation, and the rules for versions and the floor.
// The copies come from the current records after each entry, and never from history rows.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/proto/wire.pb.h"
#include "tests/sim/checkers/invariants.h"
#include "tests/sim/state/model_state_machine.h"

namespace quorate::sim {

using Records = decltype(ModelState::data);

// The settings of the history, as they follow from the log.
struct HistorySettings {
  std::optional<std::string> prefix;  // nullopt while history is off
  raft::Index floor = 0;
  std::uint64_t retention_us = 0;

  bool Covers(std::string_view key) const { return prefix && key.starts_with(*prefix); }
  bool Matches(const storage::HistoryStatus& status) const;
};

// TTLs are not versioned, so this ignores the deadline.
bool IsSameVersion(const storage::RecordHead& head, std::string_view value,
                   const storage::Record& expected);

class PastStates {
 public:
  // `first` is the state with which the incarnation starts.
  explicit PastStates(const ModelState& first = {});

  // Takes the feature version of entry 1, which a restored cluster never applies.
  void OnFirstEntry(std::uint32_t feature_version) { first_version_ = feature_version; }
  // Adds the state after the next entry. `command` is empty unless the entry is a command.
  void Add(const Invariants& log, const AppliedEntry& step, const wire::Command& command);
  // A client learned that the command which it sent at `sent` was executed at `index`.
  void OnAnswer(raft::Index index, SimTime sent) { sent_[index] = sent; }
  // Checks in true time that the retention removed no state early.
  void CheckRetention(const Invariants& log) const;

  raft::Index last() const { return last_; }  // 0 until the first entry is added
  const Records& RecordsAt(raft::Index index) const { return *At(index).records; }
  const HistorySettings& SettingsAt(raft::Index index) const { return At(index).settings; }
  // The keys with this prefix that the entries in (after, through] put or deleted, by index.
  std::multimap<raft::Index, std::string> Changes(std::string_view prefix, raft::Index after,
                                                  raft::Index through) const;
  std::uint64_t retention_steps() const { return retention_steps_.size(); }

 private:
  struct State {
    std::shared_ptr<const Records> records;
    HistorySettings settings;
    std::vector<std::string> changed_keys;
  };
  // The entry at `index` raised the floor because of the retention.
  struct RetentionStep {
    raft::Index index = 0;
    HistorySettings settings;
  };

  const State& At(raft::Index index) const { return std::prev(states_.upper_bound(index))->second; }
  void Execute(const AppliedEntry& step, const wire::Command& command, HistorySettings& settings);

  std::map<raft::Index, State> states_;  // has index 0, and each entry after it
  raft::Index last_ = 0;
  std::uint32_t first_version_ = 0;
  bool had_keys_ = false;
  std::map<raft::Index, SimTime> sent_;
  std::vector<RetentionStep> retention_steps_;
};

}  // namespace quorate::sim
