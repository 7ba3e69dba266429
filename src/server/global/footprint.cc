#include "src/server/global/footprint.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "client/proto/wire.pb.h"
#include "storage/state/global/written_keys.h"
#include "storage/state/ordered_number.h"
#include "storage/state/ranges/command_parts.h"

namespace quorate::server {
namespace footprint {
namespace {

using Span = KeySet::Span;

enum class Kind : char {
  kKey,
  kLease,
  kSession,  // followed by its id and a seq
  kOpeningToken,
  kIdempotencyKey,
  kHistoryFloor,
  kUsers,
  kGlobalSettings,
  kBackups,
  kOwnPermissions,
  kEnd
};

std::string Name(Kind kind, std::string_view name = {}) {
  return std::string(1, static_cast<char>(kind)).append(name);
}

std::string Ordered(std::uint64_t number) {
  std::string bytes;
  storage::AppendOrdered(bytes, number);
  return bytes;
}

Span One(Kind kind, std::string_view name) {
  return storage::SpanOfKey(Name(kind, name));
}

Span All(Kind kind, std::string_view prefix = {}) {
  return {Name(kind, prefix), PrefixEnd(Name(kind, prefix))};
}

Span Everything() {
  return {"", Name(Kind::kEnd)};
}

void AddKeys(std::string_view first, std::string_view last, storage::Spans& spans) {
  if (!last.empty() && last <= first) return;
  spans.push_back(
      {Name(Kind::kKey, first), last.empty() ? All(Kind::kKey).last : Name(Kind::kKey, last)});
}

void ReadLease(std::uint64_t id, Footprint& out) {
  if (id != 0) out.reads.push_back(One(Kind::kLease, Ordered(id)));
}

void AddPart(const storage::Part& part, Footprint& out) {
  if (part.as_of) out.reads.push_back(All(Kind::kHistoryFloor));
  ReadLease(part.lease, out);
  storage::Spans& spans = part.writes() ? out.writes : out.reads;
  if (part.last) return AddKeys(part.key, *part.last, spans);
  spans.push_back(One(Kind::kKey, part.key));
}

// A write is no longer executed once its seq has been acknowledged.
void AddSession(const wire::SessionRef& session, Footprint& out) {
  const std::string id = Ordered(session.id());
  out.writes.push_back(session.ordered() ? All(Kind::kSession, id)
                                         : One(Kind::kSession, id + Ordered(session.seq())));
  out.reads.push_back(
      {Name(Kind::kSession, id), Name(Kind::kSession, id + Ordered(session.acked_below()))});
  if (!session.guard_key().empty()) out.reads.push_back(One(Kind::kKey, session.guard_key()));
}

void WriteKeysOf(const AttachedKeys::Owner* owner, Footprint& out) {
  if (owner == nullptr) return out.writes.push_back(All(Kind::kKey));
  for (const std::string& key : owner->keys) out.writes.push_back(One(Kind::kKey, key));
}

// A token may name any session.
void AddClosing(const wire::CloseSession& close, const AttachedKeys& attached, Footprint& out) {
  const auto* const owner = close.token().empty() ? attached.OfSession(close.id()) : nullptr;
  WriteKeysOf(owner, out);
  out.writes.push_back(All(Kind::kSession, close.token().empty() ? Ordered(close.id()) : ""));
  if (owner == nullptr) return out.writes.push_back(All(Kind::kOpeningToken));
  if (owner->opening_token.empty()) return;
  out.writes.push_back(One(Kind::kOpeningToken, owner->opening_token));
}

// Any other change may alter the sender's permissions, or end the sessions of a removed user.
bool OnlySetsOtherUsers(const wire::ChangeAccess& change, const std::string& sender) {
  return !change.has_enforced() && change.roles().empty() && change.removed_roles().empty() &&
         change.removed_users().empty() &&
         std::ranges::none_of(change.users(),
                              [&sender](const wire::User& user) { return user.name() == sender; });
}

// The switch has no default, so that the compiler reports a missing operation.
void AddOperation(const wire::Command& command, const AttachedKeys& attached, Footprint& out) {
  switch (command.operation_case()) {
    case wire::Command::kPut:
    case wire::Command::kDelete:
    case wire::Command::kCompareAndSet:
    case wire::Command::kIncrement:
    case wire::Command::kAppend:
    case wire::Command::kTouch:
    case wire::Command::kTransaction:
    case wire::Command::kDeleteRange:
    case wire::Command::kRangeTransaction:
      return storage::ForEachPart(command, [&out](const auto& part) { AddPart(part, out); });
    case wire::Command::kOpenSession:
    case wire::Command::kKeepSession:
      return;
    case wire::Command::kCloseSession:
      return AddClosing(command.close_session(), attached, out);
    case wire::Command::kGrantLease:
      if (command.grant_lease().id() == 0) return;
      return out.writes.push_back(One(Kind::kLease, Ordered(command.grant_lease().id())));
    case wire::Command::kKeepLease:
      return ReadLease(command.keep_lease().id(), out);
    case wire::Command::kRevokeLease:
      WriteKeysOf(attached.OfLease(command.revoke_lease().id()), out);
      return out.writes.push_back(One(Kind::kLease, Ordered(command.revoke_lease().id())));
    case wire::Command::kCompactHistory:
      // Without an index, it discards the versions that all earlier writes have replaced.
      if (command.compact_history().index() == 0) out.reads.push_back(All(Kind::kKey));
      return out.writes.push_back(All(Kind::kHistoryFloor));
    case wire::Command::kChangeAccess:
      return out.writes.push_back(OnlySetsOtherUsers(command.change_access(), command.user())
                                      ? All(Kind::kUsers)
                                      : Everything());
    case wire::Command::kChangeGlobal:
      return out.writes.push_back(All(Kind::kGlobalSettings));
    case wire::Command::kUpdateBackups:
      return out.writes.push_back(All(Kind::kBackups));
    case wire::Command::kVerify:
    case wire::Command::kChangeHistory:
    case wire::Command::kRevokeSessions:
    case wire::Command::kEndSessions:
    case wire::Command::kExpire:
    case wire::Command::kExpireLeases:
    case wire::Command::kMaintainHistory:
    case wire::Command::kUpdateNotices:
    case wire::Command::OPERATION_NOT_SET:
      return out.writes.push_back(Everything());
  }
}

}  // namespace
}  // namespace footprint

Footprint FootprintOf(const wire::Command& command, const AttachedKeys& attached) {
  using footprint::Kind;
  Footprint out{.reads = {footprint::All(Kind::kOwnPermissions)}, .writes = {}};
  footprint::AddOperation(command, attached, out);
  if (command.session().id() != 0) footprint::AddSession(command.session(), out);
  if (command.has_opening()) {
    out.writes.push_back(footprint::One(Kind::kOpeningToken, command.opening().token()));
  }
  if (command.has_idempotency()) {
    out.writes.push_back(footprint::One(Kind::kIdempotencyKey, command.idempotency().key()));
  }
  return out;
}

}  // namespace quorate::server
