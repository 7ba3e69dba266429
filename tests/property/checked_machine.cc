#include "tests/property/checked_machine.h"

#include "base/assert.h"
#include "src/server/scheduler/write_demand.h"
#include "storage/state/allowance/allowance.h"
#include "storage/state/commands/features.h"

namespace quorate::property {
namespace {

std::string DescribeWork(const storage::Work& work) {
  return "reads " + std::to_string(work.rows_read) + " rows, " + std::to_string(work.bytes_read) +
         " bytes and writes " + std::to_string(work.rows_written) + " rows, " +
         std::to_string(work.bytes_written) + " bytes";
}

bool ExceedsBound(const storage::Work& work, const storage::Work& bound) {
  return work.rows_read > bound.rows_read || work.bytes_read > bound.bytes_read ||
         work.rows_written > bound.rows_written || work.bytes_written > bound.bytes_written;
}

// Only these commands have parts that compare, count or select.
bool MayVisit(const wire::Command& command, storage::Features features) {
  return features.Has(storage::feature::kVisitPrices) &&
         (command.has_range_transaction() || command.transaction().compare_size() > 0 ||
          !command.session().guard_key().empty());
}

// Visits pay for their keys, and for every value that they return.
bool HasUnpaidVisits(const storage::Applied& applied, std::uint64_t reserved, bool may_visit) {
  if (!may_visit) return applied.visited_rows != 0 || applied.unused_bytes != 0;
  // A staged value pays only half the price, and each item has fields besides its value.
  constexpr std::uint64_t kResultBytesPerUnit = 3 * storage::kValueBytesPerUnit;
  return storage::kRowPrice * applied.visited_rows > reserved ||
         applied.visited_rows > applied.work.rows_read ||
         applied.unused_bytes > applied.work.bytes_read ||
         applied.result.size() > kResultBytesPerUnit * reserved;
}

// `reserved` is the cost that the scheduler charges. The read that exceeds it may be of any record.
bool ExceedsReservation(const storage::Applied& applied, std::uint64_t reserved,
                        const CostLimits& limits) {
  // A value is read, rewritten, returned, and read and written again for the history.
  constexpr std::uint64_t kCopies = 5;
  const storage::Work& work = applied.work;
  const std::uint64_t last_read =
      applied.outcome == storage::Outcome::kDeferred ? limits.key_bytes + limits.value_bytes : 0;
  return work.rows_read + work.rows_written > reserved ||
         work.bytes_read - applied.unused_bytes + work.bytes_written >
             kCopies * storage::kValueBytesPerUnit * reserved + last_read;
}

}  // namespace

std::string WorkFinding(wire::Command::OperationCase operation) {
  return "work of " + std::to_string(operation);
}

// It has only what the leader knows when it admits the command.
storage::Work CheckedMachine::Declare(const wire::Command& command, raft::Index index) {
  const auto access = access_.Get();
  std::string_view user;
  if (access != nullptr && access->enforced) user = command.user();
  CostFacts facts{.history = history_.status(),
                  .session = tracker_.OnAdmitted(command, index, user),
                  .limits = limits_,
                  .has_large_deletes = features_.Has(storage::feature::kLargeDeletes)};
  if (access != nullptr) {
    facts.checks_lease_keys = MayCheckLeaseKeys(
        command, *access, [this](std::string_view name) { return keys_.GetRow(name); });
  }
  return WorstCaseWork(command, facts);
}

storage::Applied CheckedMachine::Apply(const raft::Entry& entry, Findings& findings) {
  wire::Command parsed;
  const wire::Command* const command = storage::ParseEntry(entry, parsed);
  const storage::Work declared =
      command != nullptr ? Declare(*command, entry.index) : storage::Work();
  carried_ = parsed.starts_chain() ? 0 : std::max(0, sessions_.balances().Get(parsed.chain()));
  recorder_.BeginEntry(entry.index);
  const storage::Result<storage::Applied> applied = storage::Execute(
      entry, command, recorder_,
      {sessions_, deadlines_, access_, history_, leases_, global_, features_, limits_.work});
  QUORATE_ASSERT(applied && recorder_.status(), "a map never fails to answer");
  sessions_.WriteRows(keys_);
  history_.WriteRows(keys_);
  tracker_.OnFinished(entry.index, *applied);
  if (ExceedsBound(applied->work, declared)) {
    findings.try_emplace(WorkFinding(parsed.operation_case()),
                         "entry " + std::to_string(entry.index) + " " +
                             DescribeWork(applied->work) + ", but declares that it " +
                             DescribeWork(declared));
  }
  if (command != nullptr && command->allowance() != 0 &&
      (expects_allowances_ || features_.Has(storage::feature::kAllowances))) {
    CheckAllowance(entry, *command, *applied, findings);
  }
  return *applied;
}

// The work must fit into what the command has not passed on, so that no allowance is spent twice.
void CheckedMachine::CheckAllowance(const raft::Entry& entry, const wire::Command& command,
                                    const storage::Applied& applied, Findings& findings) {
  const std::uint64_t own = command.allowance();
  const std::uint64_t budget = features_.Has(storage::feature::kMixedWrites) ? command.budget() : 0;
  const std::uint64_t available = std::max(own, std::min(own + carried_, budget));
  const std::uint64_t passed_on =
      budget == 0 ? 0 : std::max(0, sessions_.balances().Get(command.chain()));
  const server::WriteDemand demand =
      server::DemandOf(command, entry.data.size(), history_.status());
  const std::uint64_t cost = available - passed_on + demand.fixed;
  if (passed_on <= std::min(available, budget) && !ExceedsReservation(applied, cost, limits_) &&
      !HasUnpaidVisits(applied, cost, MayVisit(command, features_))) {
    return;
  }
  findings.try_emplace(kBeyondAllowance, "entry " + std::to_string(entry.index) + ", operation " +
                                             std::to_string(command.operation_case()) + ", " +
                                             DescribeWork(applied.work) + " at a cost of " +
                                             std::to_string(cost) + ", and passes on " +
                                             std::to_string(passed_on));
}

void CheckedMachine::Restore(raft::Index index) {
  state_.at.index = index;
  state_ = sim::Restored(state_);
  sessions_.Clear();
  global_.CloseAll(keys_);
  const auto clock = state_.rows.find(storage::Sessions::kClockRow);
  const bool loaded =
      history_.Load(keys_, index) &&
      (clock == state_.rows.end() || sessions_.LoadRow(clock->first, clock->second));
  QUORATE_ASSERT(loaded, "a restored state can be loaded");
}

}  // namespace quorate::property
