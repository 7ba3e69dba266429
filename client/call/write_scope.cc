#include "client/call/write_scope.h"

#include <bit>
#include <cstdint>
#include <string_view>
#include <utility>

#include "client/call/range_hold.h"
#include "client/proto/wire.pb.h"

namespace quorate::internal {
namespace write_scope {
namespace {

// The first byte of a span's bounds. kEndOfKeys directly follows kKey.
constexpr char kKey = 'k';
constexpr char kEndOfKeys = 'l';
constexpr char kLease = 'r';
constexpr char kSession = 's';
constexpr char kSettings = 't';

class Builder {
 public:
  explicit Builder(std::uint64_t serial) : serial_(serial) {}

  void Add(const wire::Command& command);
  void AddKey(std::string_view key) { AddName(Name(kKey, key)); }
  void AddKeys(std::string_view first, std::string_view last) {
    if (!last.empty() && last <= first) return;
    scope.spans.push_back({Name(kKey, first), Name(last.empty() ? kEndOfKeys : kKey, last)});
  }
  // Each use of a lease or a session has a name of its own, so that uses do not overlap each other.
  void AddUse(char type, std::uint64_t id) {
    if (id != 0) AddName(NameOfId(type, id) + '/' + std::to_string(serial_));
  }
  void AddAllUses(char type, std::uint64_t id) {
    if (id != 0) scope.spans.push_back({NameOfId(type, id) + '/', NameOfId(type, id) + '0'});
  }

  WriteScope scope;

 private:
  static std::string Name(char type, std::string_view name) {
    return std::string(1, type).append(name);
  }
  static std::string NameOfId(char type, std::uint64_t id) {
    return Name(type, std::to_string(id));
  }

  void AddName(const std::string& name) { scope.spans.push_back({name, name + '\0'}); }
  void AddStored(std::string_view key, std::uint64_t lease = 0) {
    AddKey(key);
    AddUse(kLease, lease);
    scope.kind.stores = true;
  }
  void Add(const wire::KeyRange& range) {
    range.has_last() ? AddKeys(range.first(), range.last()) : AddKey(range.first());
  }
  void Add(const wire::RangeOperation& one);
  void Add(const wire::RangeTransaction& transaction);

  const std::uint64_t serial_;
};

void Builder::Add(const wire::RangeOperation& one) {
  if (one.has_put()) {
    const wire::RangePut& put = one.put();
    put.update() == wire::RangePut::TOUCH ? AddKey(put.key()) : AddStored(put.key(), put.lease());
  }
  if (one.has_delete_()) Add(one.delete_().range());
  if (one.has_read()) Add(one.read().range());
  if (one.has_transaction()) Add(one.transaction());
}

void Builder::Add(const wire::RangeTransaction& transaction) {
  for (const wire::RangeCompare& compare : transaction.compare()) Add(compare.range());
  for (const wire::RangeOperation& one : transaction.then()) Add(one);
  for (const wire::RangeOperation& one : transaction.otherwise()) Add(one);
}

// The switch has no default, so that the compiler reports a missing operation.
void Builder::Add(const wire::Command& command) {
  switch (command.operation_case()) {
    case wire::Command::kPut:
      return AddStored(command.put().key(), command.put().lease());
    case wire::Command::kCompareAndSet:
      return AddStored(command.compare_and_set().key(), command.compare_and_set().lease());
    case wire::Command::kIncrement:
      return AddStored(command.increment().key());
    case wire::Command::kAppend:
      return AddStored(command.append().key());
    case wire::Command::kDelete:
      return AddKey(command.delete_().key());
    case wire::Command::kTouch:
      return AddKey(command.touch().key());
    case wire::Command::kDeleteRange:
      return AddKeys(command.delete_range().first(), command.delete_range().last());
    case wire::Command::kRangeTransaction:
      return Add(command.range_transaction());
    case wire::Command::kGrantLease:
      return AddAllUses(kLease, command.grant_lease().id());
    case wire::Command::kRevokeLease:
      return AddAllUses(kLease, command.revoke_lease().id());
    case wire::Command::kCloseSession:
      return AddAllUses(kSession, command.close_session().id());
    case wire::Command::kChangeAccess:
    case wire::Command::kChangeGlobal:
    case wire::Command::kUpdateBackups:
    case wire::Command::kVerify:
      scope.passes_freeze = true;
      [[fallthrough]];
    case wire::Command::kChangeHistory:
    case wire::Command::kCompactHistory:
    case wire::Command::kRevokeSessions:
      return AddAllUses(kSettings, static_cast<std::uint64_t>(command.operation_case()));
    case wire::Command::kOpenSession:
    case wire::Command::kKeepSession:
    case wire::Command::kKeepLease:
      return;
    // The library does not send these.
    case wire::Command::kTransaction:
    case wire::Command::kEndSessions:
    case wire::Command::kExpire:
    case wire::Command::kExpireLeases:
    case wire::Command::kMaintainHistory:
    case wire::Command::kUpdateNotices:
    case wire::Command::OPERATION_NOT_SET:
      return AddKeys("", "");
  }
}

int MagnitudeOf(std::uint64_t number) {
  return (std::bit_width(number) + 2) / 3;
}

}  // namespace
}  // namespace write_scope

WriteScope ScopeOf(const Call& call) {
  write_scope::Builder builder(call.serial);
  if (const RangeHold* hold = call.hold()) {
    builder.AddKeys(hold->range.first, hold->range.last);
  } else {
    const std::string_view body = BodyOf(call.request);
    wire::Command command;
    static_cast<void>(command.ParseFromArray(body.data(), static_cast<int>(body.size())));
    builder.Add(command);
  }
  const SessionState* const session = call.write.session.get();
  if (call.in_sequence()) {
    session->options.ordered ? builder.AddAllUses(write_scope::kSession, session->id)
                             : builder.AddUse(write_scope::kSession, session->id);
  } else if (session != nullptr && session->guarded) {
    builder.AddKey(session->guard_key);  // the release of a lock
    // Like the closing of a session, the program's own release follows its earlier writes.
    if (session->share != nullptr && !call.persistent) {
      builder.AddAllUses(write_scope::kSession, session->id);
    }
  }
  WriteKind& kind = builder.scope.kind;
  kind.operation = call.operation.name;
  kind.deduplicated = call.in_sequence() || call.write.has_idempotency_key;
  kind.size = write_scope::MagnitudeOf(call.counted_bytes >> 10);
  kind.timeout = write_scope::MagnitudeOf(static_cast<std::uint64_t>(call.timeout.count()));
  return std::move(builder.scope);
}

}  // namespace quorate::internal
