// Single-key operations, as commands of their own or within a transaction. Applier thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/proto/wire.pb.h"
#include "storage/state/allowance/allowance.h"
#include "storage/state/commands/features.h"
#include "storage/state/commands/leases/lease_access.h"
#include "storage/state/commands/step_budget.h"
#include "storage/state/commands/ttl_expiry.h"
#include "storage/state/commands/visit_pricer.h"
#include "storage/state/failed_comparison.h"
#include "storage/state/key_space.h"
#include "storage/state/ranges/command_parts.h"

namespace quorate::storage {

// The state that an operation changes, and the properties of its command.
struct MutationContext {
  KeySpace& keys;
  TtlExpiry& ttl_expiry;
  LeaseAccess& leases;  // sees the state before the command
  VisitBudget& visits;  // shared with `leases`
  VisitPricer& pricer;
  const WorkLimits& limits;
  Features features;           // at the command's log index
  raft::Index index = 0;       // the command's log index, the mod_index of its writes
  std::uint64_t session = 0;   // the command's session, or 0
  std::uint64_t clock_us = 0;  // the cluster clock when the command is executed
  const HistoryStatus& history;
  bool has_leases = false;      // any lease exists
  std::uint64_t& copied_bytes;  // of values that never reach the key space, which counts the rest
  FailedComparisonPtr& failed_comparison;
  MeteredKeys* meter = nullptr;        // null if the command has no allowance
  std::uint64_t max_result_bytes = 0;  // 0: no limit

  // Removes the key's row in its lease before a put that need not read the record. It does so only
  // if the key has history, where the record is read anyway. An allowance pays for that read.
  Status DetachFromLease(std::string_view key) const;
  // Writes a record, and the rows that index it by session, deadline and lease.
  // `current` is the replaced record, if the caller has it.
  void Write(std::string_view key, const RecordHead& head, std::string_view value,
             const SharedRecord* current = nullptr) const;
  // Removes those rows of a record that is about to be replaced or deleted.
  void RemoveIndexRows(std::string_view key, const RecordHead& head) const;
  // Older releases skip the unknown field, so a put's lease counts only once every member knows it.
  template <typename Message>
  std::uint64_t LeaseOf(const Message& put) const {
    return features.Has(feature::kHistory) ? put.lease() : 0;
  }
  // The deadline of a key that this command gives `ttl_us`, or 0 if the key does not expire.
  std::uint64_t DeadlineFor(std::uint64_t ttl_us) const {
    return TtlExpiry::DeadlineFor(features, clock_us, ttl_us);
  }
  // The session that a key stays attached to in a write that keeps its lease.
  std::uint64_t KeptSession(const RecordHead& current) const;
  StepBudget NewStep() const { return {features, limits}; }
  // The same command, working on `other` instead of `keys`. The caller checks the result's size.
  MutationContext With(KeySpace& other) const {
    return {other, ttl_expiry, leases,   visits,  pricer,     limits,       features,
            index, session,    clock_us, history, has_leases, copied_bytes, failed_comparison,
            meter};
  }
};

// The result of one operation. The state has changed only if the outcome is kDone.
struct OperationOutcome {
  Outcome outcome = Outcome::kDone;
  bool found = false;         // as in Applied
  std::uint64_t have = 0;     // as in Applied
  std::string value{};        // as in wire::WriteResult
  raft::Index mod_index = 0;  // the mod_index of `value`, if that is a previous value
};

Result<OperationOutcome> ToOperationOutcome(const Checked<>& step);

// The value as increments and comparisons read it. An absent key counts as 0. Returns nullopt if
// the value is not a signed 64-bit decimal number.
std::optional<std::int64_t> NumericValue(const std::optional<SharedRecord>& record);

// Executes a single-key write. Returns nullopt if the message is any other kind of operation.
std::optional<Result<OperationOutcome>> ExecuteValue(const wire::Command& command,
                                                     const MutationContext& context);
std::optional<Result<OperationOutcome>> ExecuteValue(const wire::Operation& operation,
                                                     const MutationContext& context);

}  // namespace quorate::storage
