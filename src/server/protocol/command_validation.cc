#include "src/server/protocol/command_validation.h"

#include <algorithm>
#include <format>
#include <string>
#include <utility>

#include "client/common/user_name.h"
#include "client/proto/limits.h"
#include "client/proto/password_hash.h"
#include "client/proto/wire.pb.h"
#include "src/etcd_access/bcrypt.h"
#include "src/server/protocol/errors.h"
#include "src/server/protocol/known_fields.h"
#include "src/server/protocol/operations.h"
#include "storage/state/operation_traits.h"
#include "storage/state/ranges/range_shape.h"

namespace quorate::server {
namespace {

using wire::Command;

constexpr std::size_t kMaxHashBytes = 64;

Validation<wire::Error> Invalid(std::string message) {
  return std::unexpected(MakeError(wire::INVALID, std::move(message)));
}

Validation<wire::Error> ValidateSize(std::string_view what, std::size_t bytes, std::size_t limit) {
  if (bytes <= limit) return {};
  return std::unexpected(MakeError(
      wire::TOO_LARGE, std::format("the {} has {} bytes; the limit is {}", what, bytes, limit),
      OverLimit{bytes, limit}));
}

Validation<wire::Error> TooManyAccessNames(std::string_view what, std::size_t count) {
  return std::unexpected(MakeError(
      wire::TOO_LARGE, std::format("{} {}; the limit is {}", count, what, wire::kMaxAccessNames),
      OverLimit{count, wire::kMaxAccessNames}));
}

Validation<wire::Error> ValidateKeyAndValue(std::string_view key, std::string_view value) {
  if (auto valid = ValidateKey(key); !valid) return valid;
  return ValidateSize("value", value.size(), wire::kMaxValueBytes);
}

Validation<wire::Error> ValidateTtl(std::uint64_t ttl_us) {
  const bool fits = ttl_us >= wire::kMinKeyTtlUs && ttl_us <= wire::kMaxKeyTtlUs;
  if (ttl_us == 0 || fits) return {};
  return Invalid(
      std::format("ttl_us is {}, but a key's TTL must be {} to {} us, or 0 for no expiry", ttl_us,
                  wire::kMinKeyTtlUs, wire::kMaxKeyTtlUs));
}

Validation<wire::Error> AttachWithoutSession() {
  return Invalid("attach requires a session, because the key is deleted when that session ends");
}

// Checks the options that make a key expire. `write` is a Put or a CompareAndSet.
template <typename Write>
Validation<wire::Error> ValidateExpiry(const Write& write, bool has_session) {
  if (write.lease() != 0 && (write.attach() || write.ttl_us() != 0)) {
    return Invalid("a key with a lease expires with that lease: omit `ttl_us` and `attach`");
  }
  if (auto valid = ValidateTtl(write.ttl_us()); !valid) return valid;
  if (!write.attach() || has_session) return {};
  return AttachWithoutSession();
}

Validation<wire::Error> Validate(const wire::Put& put, bool has_session) {
  if (auto valid = ValidateKeyAndValue(put.key(), put.value()); !valid) return valid;
  return ValidateExpiry(put, has_session);
}

Validation<wire::Error> Validate(const wire::CompareAndSet& set, bool has_session) {
  if (auto valid = ValidateKeyAndValue(set.key(), set.value()); !valid) return valid;
  if (set.expect_case() == wire::CompareAndSet::EXPECT_NOT_SET) {
    return Invalid("a compare-and-set requires an expected mod_index or value");
  }
  if (auto valid =
          ValidateSize("expected value", set.expected_value().size(), wire::kMaxValueBytes);
      !valid) {
    return valid;
  }
  if (set.keep_ttl() && (set.ttl_us() != 0 || set.lease() != 0)) {
    return Invalid("a compare-and-set cannot both keep the key's TTL and set a TTL or a lease");
  }
  return ValidateExpiry(set, has_session);
}

Validation<wire::Error> Validate(const wire::Touch& touch) {
  if (auto valid = ValidateKey(touch.key()); !valid) return valid;
  return ValidateTtl(touch.ttl_us());
}

Validation<wire::Error> Validate(const wire::Compare& compare) {
  if (auto valid = ValidateKey(compare.key()); !valid) return valid;
  if (!wire::Compare::Relation_IsValid(compare.relation())) {
    return Invalid(
        std::format("unknown comparison relation {}", static_cast<int>(compare.relation())));
  }
  if (compare.target_case() == wire::Compare::TARGET_NOT_SET) {
    return Invalid("a comparison requires a mod_index, a value or a number");
  }
  return ValidateSize("value to compare with", compare.value().size(), wire::kMaxValueBytes);
}

Validation<wire::Error> Validate(const wire::Operation& operation, bool has_session) {
  switch (operation.operation_case()) {
    case wire::Operation::kPut:
      return Validate(operation.put(), has_session);
    case wire::Operation::kDelete:
      return ValidateKey(operation.delete_().key());
    case wire::Operation::kIncrement:
      return ValidateKey(operation.increment().key());
    case wire::Operation::kAppend:
      return ValidateKeyAndValue(operation.append().key(), operation.append().value());
    case wire::Operation::kGet:
      return ValidateKey(operation.get());
    case wire::Operation::kTouch:
      return Validate(operation.touch());
    case wire::Operation::OPERATION_NOT_SET:
      break;
  }
  return std::unexpected(MakeError(
      wire::UNSUPPORTED, "the operation is empty, or its type is unknown to this version"));
}

// Prefixes an error with the part of the transaction that caused it.
Validation<wire::Error> InPart(Validation<wire::Error> valid, const char* list, int index) {
  if (!valid) {
    valid.error().set_message(std::format("{}[{}]: {}", list, index, valid.error().message()));
  }
  return valid;
}

Validation<wire::Error> Validate(const wire::Transaction& transaction, bool has_session,
                                 std::size_t encoded_bytes) {
  const auto parts = static_cast<std::size_t>(transaction.compare_size()) +
                     static_cast<std::size_t>(transaction.then_size()) +
                     static_cast<std::size_t>(transaction.otherwise_size());
  if (parts == 0)
    return Invalid("the transaction is empty, but it needs at least one comparison or operation");
  if (parts > wire::kMaxTransactionParts) {
    return std::unexpected(
        MakeError(wire::TOO_LARGE,
                  std::format("the transaction has {} comparisons and operations; the limit is {}",
                              parts, wire::kMaxTransactionParts),
                  OverLimit{parts, wire::kMaxTransactionParts}));
  }
  if (auto valid = ValidateSize("transaction", encoded_bytes, wire::kMaxTransactionBytes); !valid) {
    return valid;
  }
  for (int i = 0; i < transaction.compare_size(); ++i) {
    if (auto valid = InPart(Validate(transaction.compare(i)), "compare", i); !valid) return valid;
  }
  for (int i = 0; i < transaction.then_size(); ++i) {
    if (auto valid = InPart(Validate(transaction.then(i), has_session), "then", i); !valid) {
      return valid;
    }
  }
  for (int i = 0; i < transaction.otherwise_size(); ++i) {
    if (auto valid = InPart(Validate(transaction.otherwise(i), has_session), "otherwise", i);
        !valid) {
      return valid;
    }
  }
  return {};
}

Validation<wire::Error> Validate(const wire::DeleteRange& range) {
  if (range.max_keys() == 0 || range.max_keys() > wire::kMaxDeleteRangeKeys) {
    return Invalid(
        std::format("max_keys is {}, but one step of a range delete must cover 1 to {} keys",
                    range.max_keys(), wire::kMaxDeleteRangeKeys));
  }
  if (auto valid = ValidateSize("first key", range.first().size(), wire::kMaxKeyBytes); !valid) {
    return valid;
  }
  if (auto valid = ValidateSize("last key", range.last().size(), wire::kMaxKeyBytes); !valid) {
    return valid;
  }
  if (!range.last().empty() && range.first() >= range.last()) {
    return Invalid("the range is empty: `first` is not before `last`");
  }
  return {};
}

Validation<wire::Error> ValidateSessionTtl(std::uint64_t ttl_us) {
  if (ttl_us >= wire::kMinSessionTtlUs && ttl_us <= wire::kMaxSessionTtlUs) return {};
  return Invalid(std::format("ttl_us is {}, but a session's TTL must be {} to {} us", ttl_us,
                             wire::kMinSessionTtlUs, wire::kMaxSessionTtlUs));
}

Validation<wire::Error> ValidateAccessNames(
    const google::protobuf::RepeatedPtrField<std::string>& names) {
  if (std::all_of(names.begin(), names.end(),
                  [](const auto& name) { return IsValidUserName(name); })) {
    return {};
  }
  return Invalid(std::string(kUserNameRule));
}

Validation<wire::Error> Validate(const wire::User& user) {
  const auto roles = static_cast<std::size_t>(user.roles_size());
  if (roles > wire::kMaxAccessNames) return TooManyAccessNames("roles for one user", roles);
  if (wire::HasBcryptHash(user)) {
    if (auto valid = etcd_access::ValidateBcryptHash(user.hash()); !valid) {
      return Invalid(std::move(valid.error()));
    }
  }
  const bool hash_fits = user.salt().size() <= kMaxHashBytes && user.hash().size() <= kMaxHashBytes;
  return hash_fits ? ValidateAccessNames(user.roles()) : Invalid("the password hash is too long");
}

Validation<wire::Error> ValidateRangeGrants(const wire::Role& role) {
  const auto count = static_cast<std::size_t>(role.ranges_size());
  if (count > wire::kMaxRangeGrants) {
    return std::unexpected(MakeError(
        wire::TOO_LARGE,
        std::format("{} ranges in one role; the limit is {}", count, wire::kMaxRangeGrants),
        OverLimit{count, wire::kMaxRangeGrants}));
  }
  for (const wire::RangeGrant& grant : role.ranges()) {
    const std::size_t longest = std::max(grant.first().size(), grant.last().size());
    if (auto valid = ValidateSize("key", longest, wire::kMaxKeyBytes); !valid) return valid;
    if (!grant.last().empty() && grant.last() <= grant.first()) {
      return Invalid("the end of a granted range must follow its start");
    }
  }
  return {};
}

Validation<wire::Error> Validate(const wire::Role& role) {
  if (auto valid = ValidateRangeGrants(role); !valid) return valid;
  const auto grants = static_cast<std::size_t>(role.grants_size());
  if (grants > wire::kMaxAccessNames) return TooManyAccessNames("grants in one role", grants);
  for (const wire::Grant& grant : role.grants()) {
    if (auto valid = ValidateSize("prefix", grant.prefix().size(), wire::kMaxKeyBytes); !valid) {
      return valid;
    }
  }
  return {};
}

Validation<wire::Error> Validate(const wire::ChangeAccess& change) {
  google::protobuf::RepeatedPtrField<std::string> names;
  for (const wire::User& user : change.users()) {
    if (auto valid = Validate(user); !valid) return valid;
    *names.Add() = user.name();
  }
  for (const wire::Role& role : change.roles()) {
    if (auto valid = Validate(role); !valid) return valid;
    *names.Add() = role.name();
  }
  return ValidateAccessNames(names);
}

Validation<wire::Error> ValidateSessionId(std::uint64_t id) {
  if (id != 0) return {};
  return Invalid("the session ID is 0. Use the mod_index returned when the session was opened");
}

Validation<wire::Error> ValidateOpeningToken(std::string_view token) {
  if (token.size() == wire::kOpeningTokenBytes) return {};
  return Invalid(std::format("the token has {} bytes, but it must have {} random bytes",
                             token.size(), wire::kOpeningTokenBytes));
}

Validation<wire::Error> ValidateOpening(const Command& command) {
  if (!(command.has_transaction() || command.has_range_transaction()) || command.has_session()) {
    return Invalid("`opening` requires a transaction, and cannot be combined with `session`");
  }
  if (auto valid = ValidateSessionTtl(command.opening().ttl_us()); !valid) return valid;
  return ValidateOpeningToken(command.opening().token());
}

Validation<wire::Error> ValidateIdempotency(const Command& command) {
  if (!command.has_idempotency()) return {};
  const bool reads_first =
      storage::TraitsOf(command).order == storage::OperationTraits::kReadsFirst;
  if (!reads_first || command.has_opening()) {
    return Invalid(
        "an idempotency key applies only to writes of keys and leases, without `opening`");
  }
  if (command.idempotency().commit_only() &&
      (!command.has_range_transaction() || !command.range_transaction().otherwise().empty())) {
    return Invalid("commit_only applies only to a range transaction without `otherwise`");
  }
  const std::string& key = command.idempotency().key();
  if (key.empty()) return Invalid("the idempotency key is empty");
  return ValidateSize("idempotency key", key.size(), wire::kMaxIdempotencyKeyBytes);
}

Validation<wire::Error> Validate(const wire::KeepSession& keep) {
  if (static_cast<std::size_t>(keep.received_size()) > wire::kMaxReceivedResults) {
    return Invalid(std::format("the keep-alive names {} received results; the limit is {}",
                               keep.received_size(), wire::kMaxReceivedResults));
  }
  return ValidateSessionId(keep.id());
}

Validation<wire::Error> Validate(const wire::CloseSession& close) {
  return close.token().empty() ? ValidateSessionId(close.id())
                               : ValidateOpeningToken(close.token());
}

Validation<wire::Error> Validate(const wire::SessionRef& session) {
  if (auto valid = ValidateSessionId(session.id()); !valid) return valid;
  if (session.seq() == 0) {
    return Invalid("seq is 0, but a session's sequence numbers start at 1");
  }
  if (session.acked_below() > session.seq()) {
    return Invalid(
        std::format("acked_below {} is greater than seq {}, so the result is already acknowledged",
                    session.acked_below(), session.seq()));
  }
  if (session.guard_revision() != 0 && session.guard_key().empty()) {
    return Invalid("guard_revision is set, but there is no guard_key");
  }
  return ValidateSize("guard key", session.guard_key().size(), wire::kMaxKeyBytes);
}

// A transaction has the same size limit with and without the newer fields of SessionRef.
std::size_t CountedTransactionBytes(const Command& command, std::size_t encoded_bytes) {
  constexpr std::size_t kMaxFraming = 4;  // its tag, its length, and a longer length of SessionRef
  const std::string& key = command.session().guard_key();
  const std::size_t guard = key.empty() ? 0 : key.size() + kMaxFraming;
  const std::size_t flag = command.session().reports_received() ? 2 : 0;
  return encoded_bytes - std::min(encoded_bytes, guard + flag);
}

Validation<wire::Error> Validate(const wire::Verify& verify) {
  const std::size_t longest = std::max(verify.first().size(), verify.last().size());
  return ValidateSize("range bound", longest, wire::kMaxStateNameBytes);
}

Validation<wire::Error> Validate(const wire::RevokeSessions& revoke) {
  const auto ids = static_cast<std::size_t>(revoke.id_size());
  if (ids > wire::kMaxSessions) {
    return std::unexpected(MakeError(
        wire::TOO_LARGE,
        std::format("the request has {} session IDs, but the limit is {}", ids, wire::kMaxSessions),
        OverLimit{ids, wire::kMaxSessions}));
  }
  if (ids == 0 && revoke.owner().empty() && !revoke.all()) {
    return Invalid("no sessions selected: specify ids, an owner or all");
  }
  return ValidateSize("owner name", revoke.owner().size(), wire::kMaxKeyBytes);
}

Validation<wire::Error> Validate(const wire::RangeTransaction& transaction) {
  const auto valid = storage::ValidateShape(transaction);
  if (valid) return {};
  const storage::ShapeError& error = valid.error();
  return std::unexpected(MakeError(error.code, error.message, OverLimit{error.size, error.limit}));
}

Validation<wire::Error> Validate(const wire::ChangeHistory& change) {
  if (!change.has_enable()) {
    if (!change.disable()) return Invalid("a change of history requires `enable` or `disable`");
    if (!change.has_retention_us() && !change.has_max_bytes()) return {};
    return Invalid("a retention cannot be set while history is being turned off");
  }
  const std::uint64_t time = change.retention_us();
  if (time != 0 && (time < wire::kMinHistoryRetentionUs || time > wire::kMaxHistoryRetentionUs)) {
    return Invalid(std::format(
        "retention_us is {}, but the retention must be {} to {} us, or 0 for no time limit", time,
        wire::kMinHistoryRetentionUs, wire::kMaxHistoryRetentionUs));
  }
  if (change.max_bytes() != 0 && change.max_bytes() < wire::kMinHistoryBytes) {
    return Invalid(std::format(
        "max_bytes is {}, but the history's size limit must be at least {} bytes, or 0 for none",
        change.max_bytes(), wire::kMinHistoryBytes));
  }
  return ValidateSize("prefix", change.enable().size(), wire::kMaxKeyBytes);
}

Validation<wire::Error> Validate(const wire::UpdateBackups& update) {
  if (!update.has_max_age_us() && update.current_at_us() == 0 && update.sent_at_us() == 0) {
    return Invalid("an update of backups requires current_at_us, sent_at_us or max_age_us");
  }
  const std::uint64_t age = update.max_age_us();
  if (age == 0 || (age >= wire::kMinBackupAgeUs && age <= wire::kMaxBackupAgeUs)) return {};
  return Invalid(std::format("max_age_us is {}, but it must be {} to {}, or 0 to expect no backups",
                             age, wire::kMinBackupAgeUs, wire::kMaxBackupAgeUs));
}

Validation<wire::Error> Validate(const wire::ChangeGlobal& change) {
  const std::uint64_t wait = change.wait_us();
  if (wait != 0 && (wait < wire::kMinGlobalWaitUs || wait > wire::kMaxGlobalWaitUs)) {
    return Invalid(std::format("wait_us is {}, but it must be {} to {}, or 0 to keep the wait",
                               wait, wire::kMinGlobalWaitUs, wire::kMaxGlobalWaitUs));
  }
  return ValidateSize("prefix", change.add().size() + change.remove().size(), wire::kMaxKeyBytes);
}

Validation<wire::Error> ValidateLeaseTtl(std::uint64_t ttl_us) {
  if (ttl_us >= wire::kMinLeaseTtlUs && ttl_us <= wire::kMaxLeaseTtlUs) return {};
  return Invalid(std::format("ttl_us is {}, but a lease's TTL must be {} to {} us", ttl_us,
                             wire::kMinLeaseTtlUs, wire::kMaxLeaseTtlUs));
}

Validation<wire::Error> ValidateLeaseId(std::uint64_t id) {
  if (id != 0) return {};
  return Invalid("the lease ID is 0. Use the ID returned when the lease was granted");
}

Validation<wire::Error> ValidateOperation(const Command& command, std::size_t encoded_bytes) {
  switch (command.operation_case()) {
    case Command::kPut:
      return Validate(command.put(), command.has_session());
    case Command::kDelete:
      return ValidateKey(command.delete_().key());
    case Command::kCompareAndSet:
      return Validate(command.compare_and_set(), command.has_session());
    case Command::kIncrement:
      return ValidateKey(command.increment().key());
    case Command::kAppend:
      return ValidateKeyAndValue(command.append().key(), command.append().value());
    case Command::kTouch:
      return Validate(command.touch());
    case Command::kTransaction:
      return Validate(command.transaction(), command.has_session() || command.has_opening(),
                      CountedTransactionBytes(command, encoded_bytes));
    case Command::kDeleteRange:
      return Validate(command.delete_range());
    case Command::kOpenSession:
      return ValidateSessionTtl(command.open_session().ttl_us());
    case Command::kKeepSession:
      return Validate(command.keep_session());
    case Command::kCloseSession:
      return Validate(command.close_session());
    case Command::kChangeAccess:
      return Validate(command.change_access());
    case Command::kRevokeSessions:
      return Validate(command.revoke_sessions());
    case Command::kVerify:
      return Validate(command.verify());
    case Command::kUpdateBackups:
      return Validate(command.update_backups());
    case Command::kRangeTransaction:
      if (!command.has_session() && !command.has_opening() &&
          storage::CountAttachingPuts(command.range_transaction()) > 0) {
        return AttachWithoutSession();
      }
      return Validate(command.range_transaction());
    case Command::kChangeHistory:
      return Validate(command.change_history());
    case Command::kCompactHistory:
      return {};
    case Command::kGrantLease:
      return ValidateLeaseTtl(command.grant_lease().ttl_us());
    case Command::kKeepLease:
      return ValidateLeaseId(command.keep_lease().id());
    case Command::kRevokeLease:
      return ValidateLeaseId(command.revoke_lease().id());
    case Command::kChangeGlobal:
      return Validate(command.change_global());
    case Command::kUpdateNotices:
      return Invalid("only the leader can announce writes. Send the write itself instead");
    case Command::kEndSessions:
      return Invalid("only the leader can expire sessions. Close the session instead");
    case Command::kExpire:
      return Invalid("only the leader can expire keys. Delete the key or change its TTL instead");
    case Command::kExpireLeases:
      return Invalid("only the leader can expire leases. Revoke the lease instead");
    case Command::kMaintainHistory:
      return Invalid("only the leader can remove old versions. Compact the history instead");
    case Command::OPERATION_NOT_SET:
      break;
  }
  return std::unexpected(
      MakeError(wire::UNSUPPORTED, "the command is empty, or its type is unknown to this version"));
}

}  // namespace

Validation<wire::Error> ValidateKey(std::string_view key) {
  if (key.empty()) {
    return Invalid(
        std::format("the key is empty, but a key must have 1 to {} bytes", wire::kMaxKeyBytes));
  }
  return ValidateSize("key", key.size(), wire::kMaxKeyBytes);
}

Validation<wire::Error> ValidateCommand(const Command& command, std::string_view encoded) {
  if (!KnowsEveryField(encoded)) return std::unexpected(UnknownCommandField());
  if (auto valid = ValidateOperation(command, encoded.size()); !valid) return valid;
  if (command.stamp_us() != 0) return Invalid("stamp_us is set by the leader, not by clients");
  if (!command.user().empty()) return Invalid("user is set by nodes, not by clients");
  if (auto valid = ValidateIdempotency(command); !valid) return valid;
  if (command.has_opening()) return ValidateOpening(command);
  if (!command.has_session()) return {};
  if (OperationOf(command)->kind == Operation::Kind::kSession) {
    return Invalid(
        "commands that open, renew or close a session cannot run inside a session: omit `session`");
  }
  return Validate(command.session());
}

}  // namespace quorate::server
