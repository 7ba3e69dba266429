#include "src/server/protocol/known_fields.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <vector>

#include "base/varint.h"
#include "client/proto/field_cursor.h"
#include "client/proto/wire.pb.h"

namespace quorate::server {
namespace known_fields {
namespace {

// Checks an encoded message.
using Check = bool (*)(std::string_view encoded);

// Protobuf treats a known number with another wire type as an unknown field, and so does this file.
struct Field {
  std::uint64_t tag;
  Check nested = nullptr;
};

constexpr Field Varint(int number) {
  return {wire::VarintTag(number)};
}
constexpr Field Fixed64(int number) {
  return {wire::Fixed64Tag(number)};
}
constexpr Field Bytes(int number) {
  return {wire::BytesTag(number)};
}
constexpr Field Nested(int number, Check check) {
  return {wire::BytesTag(number), check};
}

bool HasOnly(std::string_view encoded, std::initializer_list<Field> known,
             bool (*is_harmless)(std::uint64_t tag) = nullptr) {
  wire::FieldCursor cursor(encoded);
  while (cursor.Next()) {
    const Field* const field = std::ranges::find(known, cursor.tag(), &Field::tag);
    const bool accepted = field == known.end()
                              ? is_harmless != nullptr && is_harmless(cursor.tag())
                              : field->nested == nullptr || field->nested(cursor.bytes());
    if (!accepted) return false;
  }
  return cursor.intact();
}

// The Protobuf parser has limited the depth of this recursion.
bool KnowsRangeTransaction(std::string_view encoded);

bool KnowsSessionRef(std::string_view encoded) {
  using M = wire::SessionRef;
  return HasOnly(encoded, {Varint(M::kIdFieldNumber), Varint(M::kSeqFieldNumber),
                           Varint(M::kAckedBelowFieldNumber), Varint(M::kOrderedFieldNumber),
                           Fixed64(M::kIncarnationFieldNumber), Bytes(M::kGuardKeyFieldNumber),
                           Varint(M::kReportsReceivedFieldNumber)});
}

bool KnowsOpening(std::string_view encoded) {
  using M = wire::Opening;
  return HasOnly(encoded, {Varint(M::kTtlUsFieldNumber), Bytes(M::kTokenFieldNumber),
                           Varint(M::kOrOpenOnlyFieldNumber)});
}

bool KnowsIdempotency(std::string_view encoded) {
  using M = wire::Idempotency;
  return HasOnly(encoded, {Bytes(M::kKeyFieldNumber), Fixed64(M::kFingerprintFieldNumber)});
}

bool KnowsPut(std::string_view encoded) {
  using M = wire::Put;
  return HasOnly(encoded, {Bytes(M::kKeyFieldNumber), Bytes(M::kValueFieldNumber),
                           Varint(M::kReturnPreviousFieldNumber), Varint(M::kAttachFieldNumber),
                           Varint(M::kTtlUsFieldNumber), Varint(M::kLeaseFieldNumber)});
}

bool KnowsDelete(std::string_view encoded) {
  using M = wire::Delete;
  return HasOnly(encoded, {Bytes(M::kKeyFieldNumber), Varint(M::kReturnPreviousFieldNumber)});
}

bool KnowsCompareAndSet(std::string_view encoded) {
  using M = wire::CompareAndSet;
  return HasOnly(encoded, {Bytes(M::kKeyFieldNumber), Bytes(M::kValueFieldNumber),
                           Varint(M::kModIndexFieldNumber), Bytes(M::kExpectedValueFieldNumber),
                           Varint(M::kAttachFieldNumber), Varint(M::kTtlUsFieldNumber),
                           Varint(M::kLeaseFieldNumber), Varint(M::kKeepTtlFieldNumber)});
}

bool KnowsIncrement(std::string_view encoded) {
  using M = wire::Increment;
  return HasOnly(encoded, {Bytes(M::kKeyFieldNumber), Varint(M::kByFieldNumber)});
}

bool KnowsAppend(std::string_view encoded) {
  using M = wire::Append;
  return HasOnly(encoded, {Bytes(M::kKeyFieldNumber), Bytes(M::kValueFieldNumber)});
}

bool KnowsCompare(std::string_view encoded) {
  using M = wire::Compare;
  return HasOnly(encoded, {Bytes(M::kKeyFieldNumber), Varint(M::kRelationFieldNumber),
                           Varint(M::kModIndexFieldNumber), Bytes(M::kValueFieldNumber),
                           Varint(M::kNumberFieldNumber)});
}

bool KnowsTouch(std::string_view encoded) {
  using M = wire::Touch;
  return HasOnly(encoded, {Bytes(M::kKeyFieldNumber), Varint(M::kTtlUsFieldNumber)});
}

bool KnowsOperation(std::string_view encoded) {
  using M = wire::Operation;
  return HasOnly(
      encoded,
      {Nested(M::kPutFieldNumber, KnowsPut), Nested(M::kDeleteFieldNumber, KnowsDelete),
       Nested(M::kIncrementFieldNumber, KnowsIncrement), Nested(M::kAppendFieldNumber, KnowsAppend),
       Bytes(M::kGetFieldNumber), Nested(M::kTouchFieldNumber, KnowsTouch)});
}

bool KnowsTransaction(std::string_view encoded) {
  using M = wire::Transaction;
  return HasOnly(encoded, {Nested(M::kCompareFieldNumber, KnowsCompare),
                           Nested(M::kThenFieldNumber, KnowsOperation),
                           Nested(M::kOtherwiseFieldNumber, KnowsOperation)});
}

bool KnowsDeleteRange(std::string_view encoded) {
  using M = wire::DeleteRange;
  return HasOnly(encoded, {Bytes(M::kFirstFieldNumber), Bytes(M::kLastFieldNumber),
                           Varint(M::kMaxKeysFieldNumber)});
}

bool KnowsOpenSession(std::string_view encoded) {
  return HasOnly(encoded, {Varint(wire::OpenSession::kTtlUsFieldNumber)});
}

bool KnowsKeepSession(std::string_view encoded) {
  using M = wire::KeepSession;
  return HasOnly(encoded, {Varint(M::kIdFieldNumber), Fixed64(M::kIncarnationFieldNumber),
                           Varint(M::kReceivedFieldNumber), Bytes(M::kReceivedFieldNumber)});
}

bool KnowsCloseSession(std::string_view encoded) {
  using M = wire::CloseSession;
  return HasOnly(encoded, {Varint(M::kIdFieldNumber), Fixed64(M::kIncarnationFieldNumber),
                           Bytes(M::kTokenFieldNumber)});
}

// A repeated number may be packed.
bool KnowsEndSessions(std::string_view encoded) {
  return HasOnly(encoded, {Varint(wire::EndSessions::kIdFieldNumber),
                           Bytes(wire::EndSessions::kIdFieldNumber)});
}

bool KnowsUser(std::string_view encoded) {
  using M = wire::User;
  return HasOnly(
      encoded, {Bytes(M::kNameFieldNumber), Bytes(M::kRolesFieldNumber), Bytes(M::kSaltFieldNumber),
                Bytes(M::kHashFieldNumber), Varint(M::kHasSecretFieldNumber),
                Varint(M::kRequestsPerSecondFieldNumber), Varint(M::kBytesPerSecondFieldNumber),
                Varint(M::kConnectionsFieldNumber), Varint(M::kWatchesFieldNumber)});
}

bool KnowsGrant(std::string_view encoded) {
  using M = wire::Grant;
  return HasOnly(encoded, {Bytes(M::kPrefixFieldNumber), Varint(M::kReadFieldNumber),
                           Varint(M::kWriteFieldNumber), Varint(M::kWatchFieldNumber)});
}

bool KnowsRangeGrant(std::string_view encoded) {
  using M = wire::RangeGrant;
  return HasOnly(encoded, {Bytes(M::kFirstFieldNumber), Bytes(M::kLastFieldNumber),
                           Varint(M::kReadFieldNumber), Varint(M::kWriteFieldNumber),
                           Varint(M::kWatchFieldNumber)});
}

bool KnowsRole(std::string_view encoded) {
  using M = wire::Role;
  return HasOnly(
      encoded, {Bytes(M::kNameFieldNumber), Varint(M::kAdministersFieldNumber),
                Nested(M::kGrantsFieldNumber, KnowsGrant),
                Nested(M::kRangesFieldNumber, KnowsRangeGrant), Varint(M::kJoinsGrantsFieldNumber),
                Varint(M::kImplicitFieldNumber), Varint(M::kBackupFieldNumber)});
}

bool KnowsChangeAccess(std::string_view encoded) {
  using M = wire::ChangeAccess;
  return HasOnly(encoded, {Varint(M::kAfterFieldNumber), Nested(M::kUsersFieldNumber, KnowsUser),
                           Nested(M::kRolesFieldNumber, KnowsRole),
                           Bytes(M::kRemovedUsersFieldNumber), Bytes(M::kRemovedRolesFieldNumber),
                           Varint(M::kEnforcedFieldNumber), Fixed64(M::kBasisFieldNumber)});
}

bool KnowsVerify(std::string_view encoded) {
  using M = wire::Verify;
  return HasOnly(encoded, {Bytes(M::kFirstFieldNumber), Bytes(M::kLastFieldNumber)});
}

bool KnowsUpdateBackups(std::string_view encoded) {
  using M = wire::UpdateBackups;
  return HasOnly(encoded, {Varint(M::kCurrentAtUsFieldNumber), Varint(M::kMaxAgeUsFieldNumber),
                           Varint(M::kIndexFieldNumber), Varint(M::kNowUsFieldNumber)});
}

bool KnowsChangeGlobal(std::string_view encoded) {
  using M = wire::ChangeGlobal;
  return HasOnly(encoded, {Bytes(M::kAddFieldNumber), Bytes(M::kRemoveFieldNumber),
                           Varint(M::kWaitUsFieldNumber)});
}

bool KnowsRevokeSessions(std::string_view encoded) {
  using M = wire::RevokeSessions;
  return HasOnly(encoded, {Varint(M::kIdFieldNumber), Bytes(M::kIdFieldNumber),
                           Bytes(M::kOwnerFieldNumber), Varint(M::kAllFieldNumber)});
}

bool KnowsKeyRange(std::string_view encoded) {
  using M = wire::KeyRange;
  return HasOnly(encoded, {Bytes(M::kFirstFieldNumber), Bytes(M::kLastFieldNumber)});
}

bool KnowsRangeCompare(std::string_view encoded) {
  using M = wire::RangeCompare;
  return HasOnly(encoded, {Nested(M::kRangeFieldNumber, KnowsKeyRange),
                           Varint(M::kRelationFieldNumber), Varint(M::kModIndexFieldNumber),
                           Varint(M::kCreateIndexFieldNumber), Varint(M::kVersionFieldNumber),
                           Varint(M::kLeaseFieldNumber), Bytes(M::kValueFieldNumber),
                           Varint(M::kCountFieldNumber), Varint(M::kUnchangedSinceFieldNumber),
                           Varint(M::kNumberFieldNumber), Varint(M::kOrAbsentFieldNumber)});
}

bool KnowsRangePut(std::string_view encoded) {
  using M = wire::RangePut;
  return HasOnly(encoded, {Bytes(M::kKeyFieldNumber), Bytes(M::kValueFieldNumber),
                           Varint(M::kReturnPreviousFieldNumber), Varint(M::kLeaseFieldNumber),
                           Varint(M::kTtlUsFieldNumber), Varint(M::kKeepValueFieldNumber),
                           Varint(M::kKeepLeaseFieldNumber), Varint(M::kKeepExpiryFieldNumber),
                           Varint(M::kAttachFieldNumber), Varint(M::kUpdateFieldNumber),
                           Varint(M::kByFieldNumber)});
}

bool KnowsRangeDelete(std::string_view encoded) {
  using M = wire::RangeDelete;
  return HasOnly(encoded, {Nested(M::kRangeFieldNumber, KnowsKeyRange),
                           Varint(M::kReturnPreviousFieldNumber)});
}

bool KnowsRangeRead(std::string_view encoded) {
  using M = wire::RangeRead;
  return HasOnly(encoded,
                 {Nested(M::kRangeFieldNumber, KnowsKeyRange), Varint(M::kLimitFieldNumber),
                  Varint(M::kKeysOnlyFieldNumber), Varint(M::kCountOnlyFieldNumber),
                  Varint(M::kSortByFieldNumber), Varint(M::kDescendingFieldNumber),
                  Varint(M::kMinModIndexFieldNumber), Varint(M::kMaxModIndexFieldNumber),
                  Varint(M::kMinCreateIndexFieldNumber), Varint(M::kMaxCreateIndexFieldNumber),
                  Varint(M::kAsOfFieldNumber)});
}

bool KnowsRangeOperation(std::string_view encoded) {
  using M = wire::RangeOperation;
  return HasOnly(encoded, {Nested(M::kPutFieldNumber, KnowsRangePut),
                           Nested(M::kDeleteFieldNumber, KnowsRangeDelete),
                           Nested(M::kReadFieldNumber, KnowsRangeRead),
                           Nested(M::kTransactionFieldNumber, KnowsRangeTransaction)});
}

bool KnowsRangeTransaction(std::string_view encoded) {
  using M = wire::RangeTransaction;
  return HasOnly(encoded, {Nested(M::kCompareFieldNumber, KnowsRangeCompare),
                           Nested(M::kThenFieldNumber, KnowsRangeOperation),
                           Nested(M::kOtherwiseFieldNumber, KnowsRangeOperation)});
}

bool KnowsChangeHistory(std::string_view encoded) {
  using M = wire::ChangeHistory;
  return HasOnly(encoded, {Bytes(M::kEnableFieldNumber), Varint(M::kDisableFieldNumber),
                           Varint(M::kRetentionUsFieldNumber), Varint(M::kMaxBytesFieldNumber)});
}

bool KnowsCompactHistory(std::string_view encoded) {
  using M = wire::CompactHistory;
  return HasOnly(encoded, {Varint(M::kIndexFieldNumber), Fixed64(M::kIncarnationFieldNumber)});
}

bool KnowsGrantLease(std::string_view encoded) {
  using M = wire::GrantLease;
  return HasOnly(encoded, {Varint(M::kIdFieldNumber), Varint(M::kTtlUsFieldNumber)});
}

bool KnowsKeepLease(std::string_view encoded) {
  return HasOnly(encoded, {Varint(wire::KeepLease::kIdFieldNumber)});
}

bool KnowsRevokeLease(std::string_view encoded) {
  return HasOnly(encoded, {Varint(wire::RevokeLease::kIdFieldNumber)});
}

Check CheckOf(wire::Command::OperationCase operation) {
  switch (operation) {
    case wire::Command::kPut:
      return KnowsPut;
    case wire::Command::kDelete:
      return KnowsDelete;
    case wire::Command::kCompareAndSet:
      return KnowsCompareAndSet;
    case wire::Command::kIncrement:
      return KnowsIncrement;
    case wire::Command::kAppend:
      return KnowsAppend;
    case wire::Command::kTransaction:
      return KnowsTransaction;
    case wire::Command::kDeleteRange:
      return KnowsDeleteRange;
    case wire::Command::kOpenSession:
      return KnowsOpenSession;
    case wire::Command::kKeepSession:
      return KnowsKeepSession;
    case wire::Command::kCloseSession:
      return KnowsCloseSession;
    case wire::Command::kEndSessions:
      return KnowsEndSessions;
    case wire::Command::kTouch:
      return KnowsTouch;
    case wire::Command::kChangeAccess:
      return KnowsChangeAccess;
    case wire::Command::kVerify:
      return KnowsVerify;
    case wire::Command::kUpdateBackups:
      return KnowsUpdateBackups;
    case wire::Command::kRevokeSessions:
      return KnowsRevokeSessions;
    case wire::Command::kRangeTransaction:
      return KnowsRangeTransaction;
    case wire::Command::kChangeHistory:
      return KnowsChangeHistory;
    case wire::Command::kCompactHistory:
      return KnowsCompactHistory;
    case wire::Command::kGrantLease:
      return KnowsGrantLease;
    case wire::Command::kKeepLease:
      return KnowsKeepLease;
    case wire::Command::kRevokeLease:
      return KnowsRevokeLease;
    case wire::Command::kChangeGlobal:
      return KnowsChangeGlobal;
    case wire::Command::kUpdateNotices:
    case wire::Command::kExpire:
    case wire::Command::kMaintainHistory:
    case wire::Command::kExpireLeases:
    case wire::Command::OPERATION_NOT_SET:
      break;
  }
  return [](std::string_view encoded) { return encoded.empty(); };
}

// Asks the parser for the field numbers of all operations.
std::vector<std::uint64_t> OperationTags() {
  constexpr int kMaxFieldNumber = 255;
  std::vector<std::uint64_t> tags;
  for (int number = 1; number <= kMaxFieldNumber; ++number) {
    std::string empty_field;
    storage::AppendVarint(empty_field, wire::BytesTag(number));
    empty_field += '\0';
    wire::Command command;
    if (command.ParseFromString(empty_field) && command.operation_case() == number) {
      tags.push_back(wire::BytesTag(number));
    }
  }
  return tags;
}

// Of several operations in one command, Protobuf keeps the last and discards the others.
bool IsDiscardedOperation(std::uint64_t tag) {
  static const std::vector<std::uint64_t> kTags = OperationTags();
  return std::ranges::binary_search(kTags, tag);
}

bool KnowsCommand(std::string_view encoded, wire::Command::OperationCase operation) {
  using M = wire::Command;
  return HasOnly(
      encoded,
      {Nested(operation, CheckOf(operation)), Nested(M::kSessionFieldNumber, KnowsSessionRef),
       Nested(M::kOpeningFieldNumber, KnowsOpening), Fixed64(M::kStampUsFieldNumber),
       Bytes(M::kUserFieldNumber), Nested(M::kIdempotencyFieldNumber, KnowsIdempotency)},
      IsDiscardedOperation);
}

}  // namespace
}  // namespace known_fields

bool KnowsEveryField(const wire::Command& command, std::string_view encoded) {
  return known_fields::KnowsCommand(encoded, command.operation_case());
}

}  // namespace quorate::server
