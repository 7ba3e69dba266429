// Executes commands on a state in memory, and compares the work of each with its declared bound.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "storage/state/commands/execute.h"
#include "storage/state/watch/change_recorder.h"
#include "tests/property/session_tracker.h"
#include "tests/property/work_bound.h"
#include "tests/sim/state/model_keys.h"

namespace quorate::property {

// The first example of each kind of violation.
using Findings = std::map<std::string, std::string>;

inline constexpr const char* kBeyondAllowance = "work beyond the allowance";

class CheckedMachine {
 public:
  explicit CheckedMachine(const CostLimits& limits) : limits_(limits) {}

  // A violation is recorded as "work of N", where N is the operation's field in wire::Command.
  storage::Applied Apply(const raft::Entry& entry, Findings& findings);
  // Continues from a restored backup of the state at `index`.
  void Restore(raft::Index index);
  // Checks allowances even at feature versions that ignore them, as a control.
  void ExpectAllowances() { expects_allowances_ = true; }

  const sim::ModelState& state() const { return state_; }
  const storage::ReadableState& keys() const { return keys_; }
  const storage::ChangeLog& changes() const { return changes_; }
  storage::SessionStats sessions() const { return sessions_.stats(); }
  const storage::Leases& leases() const { return leases_; }
  // The balance that the last command's chain had before it, or 0 for a debt.
  std::uint64_t carried() const { return carried_; }

 private:
  storage::Work Declare(const wire::Command& command, raft::Index index);
  void CheckAllowance(const raft::Entry& entry, const wire::Command& command,
                      const storage::Applied& applied, Findings& findings);

  const CostLimits limits_;
  bool expects_allowances_ = false;
  std::uint64_t carried_ = 0;
  SessionTracker tracker_;
  sim::ModelState state_;
  sim::ModelKeys keys_{state_};
  storage::Sessions sessions_;
  storage::TtlExpiry deadlines_;
  storage::AccessStore access_;
  storage::History history_;
  storage::Leases leases_;
  storage::GlobalState global_;
  storage::Features features_;
  storage::ChangeLog changes_{0, 4 << 10};
  storage::ChangeRecorder recorder_{keys_, changes_, history_};
};

std::string WorkFinding(wire::Command::OperationCase operation);

}  // namespace quorate::property
