#include "tests/property/checked_machine.h"

#include "base/assert.h"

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

}  // namespace

std::string WorkFinding(wire::Command::OperationCase operation) {
  return "work of " + std::to_string(operation);
}

// It has only what the leader knows when it admits the command.
storage::Work CheckedMachine::Declare(const wire::Command& command, raft::Index index) {
  const auto access = access_.Get();
  std::string_view user;
  if (access != nullptr && access->enforced) user = command.user();
  server::CostFacts facts{.history = history_.status(),
                          .session = tracker_.OnAdmitted(command, index, user),
                          .limits = limits_};
  if (access != nullptr) {
    facts.checks_lease_keys = server::MayCheckLeaseKeys(
        command, *access, [this](std::string_view name) { return keys_.GetRow(name); });
  }
  return server::WorstCaseWork(command, facts);
}

storage::Applied CheckedMachine::Apply(const raft::Entry& entry, Findings& findings) {
  wire::Command parsed;
  const wire::Command* const command = storage::ParseEntry(entry, parsed);
  const storage::Work declared =
      command != nullptr ? Declare(*command, entry.index) : storage::Work();
  recorder_.BeginEntry(entry.index);
  const storage::Result<storage::Applied> applied = storage::Execute(
      entry, command, recorder_,
      {sessions_, deadlines_, access_, history_, leases_, features_, limits_.work});
  QUORATE_ASSERT(applied && recorder_.status(), "a map never fails to answer");
  sessions_.WriteRows(keys_);
  history_.WriteRows(keys_);
  tracker_.OnFinished(entry.index, &*applied);
  if (ExceedsBound(applied->work, declared)) {
    findings.try_emplace(WorkFinding(parsed.operation_case()),
                         "entry " + std::to_string(entry.index) + " " +
                             DescribeWork(applied->work) + ", but declares that it " +
                             DescribeWork(declared));
  }
  return *applied;
}

}  // namespace quorate::property
