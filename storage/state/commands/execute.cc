#include "storage/state/commands/execute.h"

#include <google/protobuf/arena.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "client/proto/limits.h"
#include "client/proto/message_reuse.h"
#include "storage/state/backup_row.h"
#include "storage/state/commands/deferral.h"
#include "storage/state/commands/execute_range_transaction.h"
#include "storage/state/commands/execute_transaction.h"
#include "storage/state/commands/execute_value.h"
#include "storage/state/commands/idempotency.h"
#include "storage/state/operation_traits.h"
#include "storage/state/ranges/result_size.h"
#include "storage/state/record_at_cursor.h"

namespace quorate::storage {
namespace {

using KeyHeads = std::vector<std::pair<std::string, RecordHead>>;

// Returns the keys that fit into this step, and sets `resume` in the result if more follow.
Result<KeyHeads> ListKeysToDelete(const wire::DeleteRange& command, const MutationContext& context,
                                  wire::WriteResult& result) {
  const auto opened = context.keys.NewCursor(Family::kRecords, command.first(), command.last());
  if (!opened) return Forward(opened);
  Cursor& cursor = **opened;
  KeyHeads records;
  for (StepBudget step = context.NewStep(); cursor.Valid(); cursor.Next()) {
    const RecordAtCursor record = RecordAtCursor::Of(cursor.outline());
    if (!record.head) return FailRecordAt(cursor);
    if (records.size() == command.max_keys() || !step.has_bytes_left()) {
      result.set_resume(std::string(cursor.key()));
      break;
    }
    step.SpendBytes(cursor.key().size() + record.value_bytes);
    records.emplace_back(cursor.key(), *record.head);
  }
  QUORATE_RETURN_IF_ERROR(cursor.status());
  return records;
}

Result<OperationOutcome> Execute(const wire::DeleteRange& command, const MutationContext& context,
                                 wire::WriteResult& result) {
  if (command.max_keys() == 0 || command.max_keys() > wire::kMaxDeleteRangeKeys) {
    return OperationOutcome{.outcome = Outcome::kRejected};
  }
  Result<KeyHeads> records = ListKeysToDelete(command, context, result);
  if (!records) return Forward(records);
  std::size_t deleted = 0;
  for (auto& [key, head] : *records) {
    if (context.keys.StepIsFull()) {
      result.set_resume(std::move(key));
      break;
    }
    if (context.features.Has(feature::kBoundedWork)) context.RemoveIndexRows(key, head);
    context.keys.Delete(key);
    ++deleted;
  }
  result.set_deleted(deleted);
  return OperationOutcome{};
}

// Moves the values that the client gets back into `result`.
Result<OperationOutcome> Execute(const wire::Command& command, const MutationContext& context,
                                 wire::WriteResult& result) {
  if (command.has_transaction()) return Execute(command.transaction(), context, result);
  if (command.has_delete_range()) return Execute(command.delete_range(), context, result);
  std::optional<Result<OperationOutcome>> value = ExecuteValue(command, context);
  if (!value) return OperationOutcome{.outcome = Outcome::kRejected};
  Result<OperationOutcome>& operation = *value;
  if (!operation) return operation;
  if (!operation->value.empty()) result.set_value(std::move(operation->value));
  result.set_value_mod_index(operation->mod_index);
  return operation;
}

// Calls `execute` with an empty wire::WriteResult, and records its outcome in `applied`.
template <typename Function>
Status ExecuteWithResult(Applied& applied, const Function& execute) {
  // The arena saves an allocation for each operation of a transaction.
  alignas(std::max_align_t) std::array<char, 2048> first_block;
  google::protobuf::Arena arena(first_block.data(), first_block.size());
  wire::WriteResult& result = *wire::WriteResult::default_instance().New(&arena);
  const Result<OperationOutcome> operation = execute(result);
  if (!operation) return Forward(operation);
  applied.outcome = operation->outcome;
  applied.found = operation->found;
  applied.have = operation->have;
  if (operation->outcome == Outcome::kDone) applied.result = result.SerializeAsString();
  return {};
}

// A blind write needs no old record and returns no result. Most writes are blind. For a key that
// has history, the KeySpace itself reads the record that it replaces.
bool IsBlind(const wire::Command& command, const MutationContext& context) {
  const wire::Put& put = command.put();
  return command.has_put() && !ReadsOldRecord(put) && !put.attach() && context.LeaseOf(put) == 0;
}

Status ExecuteWrite(const wire::Command& command, const MutationContext& context,
                    Applied& applied) {
  if (IsBlind(command, context)) {
    QUORATE_RETURN_IF_ERROR(context.DetachFromLease(command.put().key()));
    context.keys.Put(command.put().key(), {.mod_index = applied.index}, command.put().value());
    applied.existed = context.keys.PutReplacedKey();
    applied.found = !context.features.Has(feature::kRangeUpdates) || applied.existed.value_or(true);
    return {};
  }
  QUORATE_RETURN_IF_ERROR(ExecuteWithResult(
      applied, [&](wire::WriteResult& result) { return Execute(command, context, result); }));
  if (command.has_put() && applied.outcome == Outcome::kDone) {
    applied.existed = context.keys.PutReplacedKey();
  }
  return {};
}

// A compaction affects the readers of every key under the prefix.
bool MayCompact(const wire::Command& command, const AccessPolicy* access, const History& history) {
  const std::string& prefix = history.status().prefix;
  return access == nullptr ||
         access->Allows(command.user(), Permission::kWrite, prefix, PrefixEnd(prefix));
}

// Older members see a command without an operation, and every node must answer as they do.
Outcome OutcomeOnOlderMembers(const AccessPolicy* access) {
  return access != nullptr && access->enforced ? Outcome::kDenied : Outcome::kRejected;
}

// For the operations outside OperationTraits::kHistoryFeature.
bool IsKnownToAllMembers(const wire::Command& command, Features features) {
  if (command.update_backups().has_sent_at_us()) return features.Has(feature::kSentBackups);
  if (command.has_update_backups()) return features.Has(feature::kBackupRecords);
  return features.Has(feature::kGlobalPrefixes) ||
         !(command.has_change_global() || command.has_update_notices());
}

// Returns kDone if a command of OperationTraits::kHistoryFeature may be executed.
Outcome AdmitHistoryFeature(const wire::Command& command, const Beside& beside,
                            const AccessPolicy* access) {
  if (!beside.features.Has(feature::kHistory)) return OutcomeOnOlderMembers(access);
  if (command.has_session() && (command.has_maintain_history() || command.has_expire_leases())) {
    return Outcome::kRejected;
  }
  const bool allowed =
      (access == nullptr || access->Allows(command)) &&
      (!command.has_compact_history() || MayCompact(command, access, beside.history));
  return allowed ? Outcome::kDone : Outcome::kDenied;
}

// Older releases skip the unknown field, so it counts only once every member knows it.
bool IsOpening(const wire::Command& command, Features features) {
  return command.has_opening() && features.Has(feature::kOpeningWrites);
}

// Returns 0 if the command has no session.
std::uint64_t SessionOf(const wire::Command& command, Features features, const Sessions& sessions) {
  if (IsOpening(command, features)) return sessions.tokens().SessionOf(command.opening().token());
  const std::string& token = command.close_session().token();
  if (!token.empty() && features.Has(feature::kOpeningWrites)) {
    return sessions.tokens().SessionOf(token);
  }
  if (command.has_keep_session()) return command.keep_session().id();
  if (command.has_close_session()) return command.close_session().id();
  return command.session().id();
}

// Only its owner may use a session, because session ids are easy to guess, cached responses can be
// requested again, and closing a session deletes keys. Until access control is enforced, a session
// without an owner is claimed by the first user who uses it.
bool MayUseSession(const wire::Command& command, const AccessPolicy& access, Features features,
                   Sessions& sessions) {
  const std::uint64_t id = SessionOf(command, features, sessions);
  if (id == 0) return true;
  if (access.enforced) {
    return sessions.BelongsTo(id, command.user()) ||
           (command.has_close_session() && features.Has(feature::kSessionShares) &&
            access.IsAdmin(command.user()));
  }
  sessions.Claim(id, command.user());
  return true;
}

Share ShareOf(const wire::Command& command, const AccessPolicy* access, Features features) {
  const bool limited = access != nullptr && access->enforced &&
                       features.Has(feature::kSessionShares) && !access->IsAdmin(command.user());
  return limited ? Share::kLimited : Share::kUnlimited;
}

void ExecuteAccessChange(const wire::Command& command, KeySpace& rows, const Beside& beside,
                         Applied& applied) {
  const AccessRules rules{.accepts_basis = beside.features.Has(feature::kMixedWrites),
                          .roles_must_exist = beside.features.Has(feature::kExistingRoles)};
  beside.access.Execute(command, rules, rows, applied);
  if (applied.outcome != Outcome::kDone) return;
  const auto& removed = command.change_access().removed_users();
  beside.sessions.EndSessionsOf({removed.begin(), removed.end()}, beside.features, rows);
}

// While all keys have history, a request for a prefix is already met. It may raise the limits, but
// must not discard the versions of other keys.
void ExecuteHistoryChange(wire::ChangeHistory change, const MutationContext& context,
                          History& history, Applied& applied) {
  const bool covers_all = history.status().enabled && history.status().prefix.empty();
  if (covers_all && !change.enable().empty() && change.enable().size() <= wire::kMaxKeyBytes &&
      context.features.Has(feature::kRangeUpdates)) {
    const auto lowers = [](std::uint64_t limit, std::uint64_t current) {
      return limit != 0 && (current == 0 || limit < current);
    };
    change.set_enable("");
    if (lowers(change.retention_us(), history.status().retention_us)) change.clear_retention_us();
    if (lowers(change.max_bytes(), history.status().max_bytes)) change.clear_max_bytes();
  }
  history.Change(change, context.keys, applied);
}

// The switch has no default, so the compiler reports a missing operation.
Status Dispatch(const wire::Command& command, const MutationContext& context, const Beside& beside,
                const AccessPolicy* access, Applied& applied) {
  switch (command.operation_case()) {
    case wire::Command::kPut:
    case wire::Command::kDelete:
    case wire::Command::kCompareAndSet:
    case wire::Command::kIncrement:
    case wire::Command::kAppend:
    case wire::Command::kTouch:
    case wire::Command::kTransaction:
    case wire::Command::kDeleteRange:
    case wire::Command::OPERATION_NOT_SET:  // also an unknown operation; ExecuteWrite() rejects it
      break;
    case wire::Command::kOpenSession:
    case wire::Command::kKeepSession:
    case wire::Command::kCloseSession:
    case wire::Command::kEndSessions:
    case wire::Command::kRevokeSessions:
      return beside.sessions.Execute(command, context.features,
                                     ShareOf(command, access, context.features), context.NewStep(),
                                     context.keys, applied);
    case wire::Command::kUpdateBackups:
      return ExecuteBackupUpdate(command.update_backups(), context.keys, applied);
    case wire::Command::kChangeGlobal:
      beside.global.Execute(command.change_global(), context.keys, applied);
      return {};
    case wire::Command::kUpdateNotices:
      beside.global.Execute(command.update_notices(), context.keys, applied);
      return {};
    case wire::Command::kVerify:
      return {};  // the database hashes its state after this entry
    case wire::Command::kExpire:
      if (command.expire().results() && context.features.Has(feature::kIdempotencyKeys)) {
        return ForgetResults(context.clock_us, context.keys);
      }
      return beside.deadlines.Expire(command.expire(), context.clock_us, context.features,
                                     context.NewStep(), context.keys);
    case wire::Command::kChangeAccess:
      ExecuteAccessChange(command, context.keys, beside, applied);
      return {};
    case wire::Command::kChangeHistory:
      ExecuteHistoryChange(command.change_history(), context, beside.history, applied);
      return {};
    case wire::Command::kCompactHistory:
      beside.history.Compact(command.compact_history(), context.keys, applied);
      return {};
    case wire::Command::kMaintainHistory:
      return beside.history.Maintain(context.clock_us, context.keys);
    case wire::Command::kRangeTransaction:
      return ExecuteWithResult(applied, [&](wire::WriteResult& result) {
        return ToOperationOutcome(ExecuteRangeTransaction(command.range_transaction(), context,
                                                          beside.history.status(),
                                                          *result.mutable_range_transaction()));
      });
    case wire::Command::kGrantLease:
    case wire::Command::kKeepLease:
    case wire::Command::kRevokeLease:
    case wire::Command::kExpireLeases:
      return ExecuteWithResult(applied, [&](wire::WriteResult& result) {
        return ToOperationOutcome(beside.leases.Execute(command, context, result));
      });
  }
  return ExecuteWrite(command, context, applied);
}

// The result stays stored, for an attempt with a higher limit.
void LimitStoredResult(const wire::Command& command, std::uint64_t limit, Applied& applied) {
  ResultSize size(limit);
  if (size.has_limit()) size.AddStored(command, applied.result);
  if (size.fits()) return;
  applied.outcome = Outcome::kResultLimit;
  applied.have = size.bytes();
  applied.found = applied.repeated = false;
  applied.executed = {applied.index, applied.term};
  applied.result = std::string();
}

// A write with an idempotency key is executed at most once while its result is stored.
template <typename Function>
Status ExecuteIdempotent(const wire::Command& command, const MutationContext& context,
                         Applied& applied, const Function& execute) {
  IdempotentWrite write(command, context.keys, context.features);
  QUORATE_RETURN_IF_ERROR(RunOrDefer(context, applied, [&]() -> Status {
    const Result<bool> admitted = write.Admit(applied);
    if (!admitted) return Forward(admitted);
    return *admitted ? execute() : Status();
  }));
  if (applied.repeated) LimitStoredResult(command, context.max_result_bytes, applied);
  write.Store(applied, context.clock_us);
  return {};
}

// Permissions are checked again here, because they may have changed since the request was admitted.
Status ExecuteIfAllowed(const wire::Command& command, const MutationContext& context,
                        const Beside& beside, const AccessPolicy* access, Applied& applied) {
  const OperationTraits traits = TraitsOf(command);
  if (traits.group == OperationTraits::kHistoryFeature) {
    applied.outcome = AdmitHistoryFeature(command, beside, access);
    if (applied.outcome != Outcome::kDone) return {};
  } else if (!IsKnownToAllMembers(command, beside.features)) {
    applied.outcome = OutcomeOnOlderMembers(access);
    return {};
  } else if (access != nullptr && !access->Allows(command)) {
    applied.outcome = Outcome::kDenied;
    return {};
  }
  const auto dispatch = [&] { return Dispatch(command, context, beside, access, applied); };
  if (traits.order != OperationTraits::kReadsFirst) return dispatch();
  if (command.has_idempotency() && context.features.Has(feature::kIdempotencyKeys)) {
    return ExecuteIdempotent(command, context, applied, dispatch);
  }
  return RunOrDefer(context, applied, dispatch);
}

// Older releases skip the unknown field, so a guard key counts only once every member knows it.
bool IsGuarded(const wire::Command& command, Features features) {
  return !command.session().guard_key().empty() && features.Has(feature::kGuardedWrites);
}

bool PassesGuard(const wire::SessionRef& session, const RecordHead& guard, Features features) {
  const bool is_fenced = session.guard_revision() != 0 && features.Has(feature::kGuardRevisions);
  return guard.owner == session.id() && (!is_fenced || guard.mod_index == session.guard_revision());
}

// The outcome does not show whether the guard key is absent or belongs to another session.
Status ExecuteGuarded(const wire::Command& command, const MutationContext& context,
                      const Beside& beside, const AccessPolicy* access, Applied& applied) {
  if (access != nullptr && !access->AllowsGuard(command)) {
    applied.outcome = Outcome::kDenied;
    return {};
  }
  const wire::SessionRef& session = command.session();
  QUORATE_RETURN_IF_ERROR(RunOrDefer(context, applied, [&]() -> Status {
    const auto found = context.pricer.Visit(/*with_values=*/false, [&] {
      return context.keys.GetShared(session.guard_key(), /*with_value=*/false);
    });
    if (!found) return Forward(found);
    const std::optional<SharedRecord>& guard = *found;
    if (!guard || !PassesGuard(session, guard->head, context.features)) {
      applied.outcome = Outcome::kLockLost;
    }
    return {};
  }));
  if (applied.outcome != Outcome::kDone) return {};
  return ExecuteIfAllowed(command, context, beside, access, applied);
}

// The transaction is seq 1 of the session that has the command's token. A retry finds that session,
// and gets its cached response.
Status ExecuteOpening(const wire::Command& command, MutationContext context, const Beside& beside,
                      const AccessPolicy* access, Applied& applied) {
  Sessions& sessions = beside.sessions;
  const std::string& token = command.opening().token();
  const bool has_transaction =
      command.has_transaction() ||
      (command.has_range_transaction() && context.features.Has(feature::kRangeOpenings));
  if (!has_transaction || command.has_session() || token.size() != wire::kOpeningTokenBytes) {
    applied.outcome = Outcome::kRejected;
    return {};
  }
  if (sessions.tokens().IsCancelled(token)) {
    applied.outcome = Outcome::kSessionExpired;
    return {};
  }
  const Share share = ShareOf(command, access, context.features);
  wire::SessionRef first;
  first.set_seq(1);
  first.set_id(sessions.tokens().SessionOf(token));
  if (first.id() != 0) {
    // Seq 1 is either cached or acknowledged, so it is never admitted again.
    QUORATE_RETURN_IF_ERROR(sessions.Admit(first, context.features, share, context.keys, applied));
    return {};
  }
  if (access != nullptr && !access->Allows(command)) {
    applied.outcome = Outcome::kDenied;
    return {};
  }
  if (!sessions.OpenWithToken(command, share, context.keys, applied)) return {};
  context.session = applied.index;
  first.set_id(applied.index);
  const Result<bool> admitted =
      sessions.Admit(first, context.features, share, context.keys, applied);
  if (!admitted) return Forward(admitted);
  const auto execute = [&] { return Dispatch(command, context, beside, access, applied); };
  if (*admitted) QUORATE_RETURN_IF_ERROR(RunOrDefer(context, applied, execute));
  if (applied.outcome != Outcome::kDone) {
    return sessions.Close(applied.index, context.NewStep(), context.keys);
  }
  sessions.Keep(first, context.keys, applied);
  return {};
}

// A command in a session is executed at most once.
Status ExecuteOnce(const wire::Command& command, const MutationContext& context,
                   const Beside& beside, const AccessPolicy* access, Applied& applied) {
  Sessions& sessions = beside.sessions;
  if (access != nullptr && !MayUseSession(command, *access, context.features, sessions)) {
    applied.outcome = Outcome::kSessionExpired;
    return {};
  }
  if (context.meter != nullptr) {
    const std::uint64_t id = SessionOf(command, context.features, sessions);
    QUORATE_RETURN_IF_ERROR(PayForSession(command, id, context, sessions, applied));
    if (applied.outcome == Outcome::kDeferred) return {};
  }
  if (IsOpening(command, context.features)) {
    return ExecuteOpening(command, context, beside, access, applied);
  }
  if (!command.has_session()) return ExecuteIfAllowed(command, context, beside, access, applied);
  if (TraitsOf(command).group == OperationTraits::kSessions || command.has_expire()) {
    applied.outcome = Outcome::kRejected;
    return {};
  }
  const Share share = ShareOf(command, access, context.features);
  const Result<bool> admitted =
      sessions.Admit(command.session(), context.features, share, context.keys, applied);
  if (!admitted) return Forward(admitted);
  if (!*admitted) return {};
  QUORATE_RETURN_IF_ERROR(IsGuarded(command, context.features)
                              ? ExecuteGuarded(command, context, beside, access, applied)
                              : ExecuteIfAllowed(command, context, beside, access, applied));
  if (applied.outcome != Outcome::kDeferred)
    sessions.Keep(command.session(), context.keys, applied);
  return {};
}

Status ExecuteCommand(const wire::Command& command, KeySpace& unmetered, const Beside& beside,
                      Applied& applied) {
  if (command.stamp_us() != 0) beside.sessions.AdvanceClock(command.stamp_us());
  if (beside.sessions.chains().Defers(command)) {
    applied.outcome = Outcome::kDeferred;
    return {};
  }
  const std::uint64_t allowance =
      AllowanceOf(command, beside.features, beside.sessions.balances(), applied.index);
  MeteredKeys meter(unmetered, allowance);
  KeySpace& keys = allowance != 0 ? meter : unmetered;
  const std::shared_ptr<const AccessPolicy> access = beside.access.Get();
  VisitBudget visits = allowance != 0 ? VisitBudget(beside.limits, meter.Narrow(beside.limits))
                                      : VisitBudget(beside.limits);
  VisitPricer pricer(beside.features, meter, visits);
  LeaseAccess leases(keys, {access.get(), command.user(), beside.features}, visits);
  std::uint64_t copied_bytes = 0;
  const bool limits_result = beside.features.Has(feature::kCompleteReplies);
  const MutationContext context{.keys = keys,
                                .ttl_expiry = beside.deadlines,
                                .leases = leases,
                                .visits = visits,
                                .pricer = pricer,
                                .limits = beside.limits,
                                .features = beside.features,
                                .index = applied.index,
                                .session = command.session().id(),
                                .clock_us = beside.sessions.clock_us(),
                                .history = beside.history.status(),
                                .has_leases = !beside.leases.empty(),
                                .copied_bytes = copied_bytes,
                                .failed_comparison = applied.failed_comparison,
                                .meter = allowance != 0 ? &meter : nullptr,
                                .max_result_bytes = limits_result ? command.max_result_bytes() : 0};
  if (beside.global.IsAnnounced(command)) {
    QUORATE_RETURN_IF_ERROR(ExecuteOnce(command, context, beside, access.get(), applied));
  } else {
    applied.outcome = Outcome::kUnannounced;
  }
  if (command.notice() != 0 && applied.outcome != Outcome::kDeferred) {
    beside.global.Close(command.notice(), keys);
  }
  if (applied.outcome != Outcome::kDone && applied.outcome != Outcome::kCompareFailed) {
    applied.failed_comparison.reset();
  }
  const Work counted = keys.work();
  // A range transaction also visits its own staged writes.
  const std::uint64_t read = std::max<std::uint64_t>(counted.bytes_read, visits.bytes());
  applied.work.Read(counted.rows_read, read + copied_bytes);
  applied.work.Write(counted.rows_written, counted.bytes_written);
  pricer.Report(applied);
  UpdateChain(command, context, applied, beside.sessions);
  return {};
}

Applied NewApplied(const raft::Entry& entry) {
  Applied applied;
  applied.index = entry.index;
  applied.term = entry.term;
  applied.executed = {entry.index, entry.term};
  return applied;
}

}  // namespace

const wire::Command* ParseEntry(const raft::Entry& entry, wire::Command& scratch) {
  const bool parsed =
      entry.kind == raft::EntryKind::kCommand && wire::ParseCommand(entry.data.view(), scratch);
  return parsed ? &scratch : nullptr;
}

Result<Applied> Execute(const raft::Entry& entry, const wire::Command* command, KeySpace& keys,
                        const Beside& beside) {
  Applied applied = NewApplied(entry);
  beside.global.BeginEntry(entry.term, keys);
  // Older releases write keys without noting it, so only a cluster that never had one can be new.
  if (!beside.features.Has(feature::kEtcdMigration)) beside.history.set_new_cluster(false);
  if (entry.kind == raft::EntryKind::kConfiguration) {
    if (const auto now = raft::Configuration::Decode(entry.data.view())) {
      beside.features = Features(now->feature_version);
    }
    if (entry.index == 1) {
      beside.history.set_new_cluster(beside.features.Has(feature::kEtcdMigration));
    }
  }
  if (entry.kind != raft::EntryKind::kCommand) return applied;
  if (command == nullptr) {
    applied.outcome = Outcome::kRejected;
    return applied;
  }
  QUORATE_RETURN_IF_ERROR(ExecuteCommand(*command, keys, beside, applied));
  return applied;
}

}  // namespace quorate::storage
