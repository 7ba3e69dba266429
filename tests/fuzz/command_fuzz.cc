// Executes arbitrary commands on a small state that has history. The input is a series of encoded
// commands, each after one byte with its length.
#include <map>
#include <string>
#include <utility>

#include "base/assert.h"
#include "client/proto/protobuf_log.h"
#include "storage/state/commands/execute.h"
#include "storage/state/history/read_history.h"
#include "storage/state/watch/change_recorder.h"
#include "tests/fuzz/command_seeds.h"
#include "tests/fuzz/target.h"
#include "tests/sim/state/model_keys.h"

namespace quorate::fuzz {
namespace {

constexpr raft::Index kMaxEntries = 24;

// The index and the value of each key.
using Versions = std::map<std::string, std::pair<raft::Index, std::string>>;

class SmallStateMachine {
 public:
  raft::Index applied() const { return states_.size() - 1; }

  void Apply(std::string_view encoded) {
    const raft::Entry entry{1, applied() + 1, raft::EntryKind::kCommand, Bytes::Copy(encoded)};
    wire::Command command;
    recorder_.BeginEntry(entry.index);
    const storage::Result<storage::Applied> answer =
        storage::Execute(entry, storage::ParseEntry(entry, command), recorder_,
                         {sessions_, deadlines_, access_, history_, leases_, global_, features_});
    QUORATE_ASSERT(answer && recorder_.status(), "no command makes the state unreadable");
    sessions_.WriteRows(keys_);
    history_.WriteRows(keys_);
    Versions now;
    for (const auto& [key, record] : state_.data) now[key] = {record.mod_index, record.value};
    QUORATE_ASSERT(answer->outcome == storage::Outcome::kDone || now == states_.back(),
                   "a rejected command changes no key");
    states_.push_back(std::move(now));
  }

  void CheckPastStates() const {
    const storage::HistoryStatus& history = history_.status();
    QUORATE_ASSERT(storage::ReadHistoryStatus(keys_) == history, "the status is stored");
    for (raft::Index index = history.floor; history.enabled && index <= applied(); ++index) {
      Versions read;
      const auto add = [&](const storage::PastKey& past) {
        if (past.head)
          read[std::string(past.key)] = {past.head->mod_index, std::string(past.value)};
        return true;
      };
      const storage::Status scanned =
          storage::ForEachAsOf(keys_, history.prefix, PrefixEnd(history.prefix), index, add);
      Versions expected = states_[index];
      std::erase_if(expected, [&](const auto& key) { return !history.Covers(key.first); });
      QUORATE_ASSERT(scanned && read == expected, "a read of the past sees the state of its index");
    }
  }

 private:
  sim::ModelState state_;
  sim::ModelKeys keys_{state_};
  storage::Sessions sessions_;
  storage::TtlExpiry deadlines_;
  storage::AccessStore access_;
  storage::History history_;
  storage::Leases leases_;
  storage::GlobalState global_;
  storage::Features features_{raft::kFeatureVersion};
  storage::ChangeLog changes_{0, 4 << 10};
  storage::ChangeRecorder recorder_{keys_, changes_, history_};
  std::vector<Versions> states_{1};  // by index
};

}  // namespace

void RunOne(std::string_view input) {
  wire::SilenceProtobufLog();
  SmallStateMachine machine;
  while (!input.empty() && machine.applied() < kMaxEntries) {
    const std::string_view command = input.substr(1, static_cast<unsigned char>(input[0]));
    input.remove_prefix(1 + command.size());
    machine.Apply(command);
  }
  machine.CheckPastStates();
}

// Each seed ends after another command, so that mutations often hit the last state.
std::vector<std::string> Seeds() {
  std::vector<std::string> seeds;
  std::string series;
  for (const wire::Command& command : HistoryCommands()) {
    series += static_cast<char>(command.ByteSizeLong()) + command.SerializeAsString();
    seeds.push_back(series);
  }
  return seeds;
}

}  // namespace quorate::fuzz
