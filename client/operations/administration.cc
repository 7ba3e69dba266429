// Calls that revoke sessions, verify replicas, record backups and change global prefixes.
#include "quorate/administration.h"

#include <algorithm>

#include "client/operations/make_call.h"
#include "client/proto/wire.pb.h"

namespace quorate {
namespace {

internal::CallPtr NewCommandCall(const internal::Operation& operation, const wire::Command& command,
                                 const CallOptions& o) {
  internal::CallPtr call = internal::NewCall(operation, o);
  call->request = internal::WriteRequest{.command = command.SerializeAsString()};
  return call;
}

internal::CallPtr NewBackupsCall(const wire::Command& command, const CallOptions& o) {
  static constexpr internal::Operation kUpdate{.name = "update_backups", .repeatable = true};
  return NewCommandCall(kUpdate, command, o);
}

internal::CallPtr NewRecordBackupCall(const SnapshotTaken& snapshot, bool only_sent,
                                      const CallOptions& o) {
  const auto time_us = snapshot.current_at.value_or(UnixTime()).time_since_epoch().count();
  wire::Command command;
  wire::UpdateBackups& update = *command.mutable_update_backups();
  if (only_sent) {
    update.set_sent_at_us(static_cast<std::uint64_t>(time_us));
  } else {
    update.set_current_at_us(static_cast<std::uint64_t>(time_us));
  }
  update.set_index(snapshot.index);
  internal::CallPtr call = NewBackupsCall(command, o);
  if (time_us <= 0) {
    internal::Reject(*call, internal::Invalid("the age of the snapshot's data is unknown, because "
                                              "its node had not reached a leader"));
  }
  return call;
}

}  // namespace

internal::CallPtr AsyncCalls::MakeRevokeSessions(const SessionSelection& selection,
                                                 const CallOptions& o) {
  static constexpr internal::Operation kRevoke{.name = "revoke_sessions"};
  wire::Command command;
  wire::RevokeSessions& revoke = *command.mutable_revoke_sessions();
  revoke.mutable_id()->Assign(selection.ids.begin(), selection.ids.end());
  // Nodes reject an empty selection, but ignore an unknown id. No session has the id 0.
  if (selection.ids.empty() && selection.owner.empty() && !selection.all) revoke.add_id(0);
  revoke.set_owner(selection.owner);
  revoke.set_all(selection.all);
  internal::CallPtr call = NewCommandCall(kRevoke, command, o);
  if (selection.ids.size() > wire::kMaxSessions) {
    Reject(*call, internal::Invalid("at most " + std::to_string(wire::kMaxSessions) +
                                    " session ids can be revoked in one call"));
  }
  return call;
}

internal::CallPtr AsyncCalls::MakeStartVerification(const StateRange& range, const CallOptions& o) {
  static constexpr internal::Operation kVerify{.name = "verify"};
  wire::Command command;
  command.mutable_verify()->set_first(range.first);
  command.mutable_verify()->set_last(range.last);
  internal::CallPtr call = NewCommandCall(kVerify, command, o);
  const std::size_t longest = std::max(range.first.size(), range.last.size());
  if (longest > wire::kMaxStateNameBytes) {
    Reject(*call, internal::TooLarge("a range bound", longest, wire::kMaxStateNameBytes));
  }
  return call;
}

internal::CallPtr AsyncCalls::MakeRecordBackup(const SnapshotTaken& snapshot,
                                               const CallOptions& o) {
  return NewRecordBackupCall(snapshot, /*only_sent=*/false, o);
}

internal::CallPtr AsyncCalls::MakeRecordSentBackup(const SnapshotTaken& snapshot,
                                                   const CallOptions& o) {
  return NewRecordBackupCall(snapshot, /*only_sent=*/true, o);
}

internal::CallPtr AsyncCalls::MakeExpectBackups(std::chrono::seconds max_age,
                                                const CallOptions& o) {
  constexpr std::uint64_t kUsPerSecond = 1'000'000;
  const auto seconds = static_cast<std::uint64_t>(max_age.count());
  wire::Command command;
  command.mutable_update_backups()->set_max_age_us(seconds * kUsPerSecond);
  internal::CallPtr call = NewBackupsCall(command, o);
  if (seconds > wire::kMaxBackupAgeUs / kUsPerSecond) {
    Reject(*call, internal::Invalid("max_age must be 1 s to 365 days, or 0 to expect no backups"));
  }
  return call;
}

internal::CallPtr AsyncCalls::MakeChangeGlobal(const GlobalChange& change, const CallOptions& o) {
  static_assert(kMinGlobalWait == std::chrono::microseconds(wire::kMinGlobalWaitUs) &&
                kMaxGlobalWait == std::chrono::microseconds(wire::kMaxGlobalWaitUs));
  static constexpr internal::Operation kChange{
      .name = "change_global", .has_found = true, .repeatable = true};
  wire::Command command;
  wire::ChangeGlobal& request = *command.mutable_change_global();
  if (change.add) request.set_add(*change.add);
  if (change.remove) request.set_remove(*change.remove);
  request.set_wait_us(static_cast<std::uint64_t>(change.wait.count()));
  internal::CallPtr call = NewCommandCall(kChange, command, o);
  const std::size_t bytes = request.add().size() + request.remove().size();
  if (change.add && change.remove) {
    Reject(*call, internal::Invalid("one change can either add or remove a prefix"));
  } else if (bytes > wire::kMaxKeyBytes) {
    Reject(*call, internal::TooLarge("a prefix", bytes, wire::kMaxKeyBytes));
  }
  return call;
}

}  // namespace quorate
