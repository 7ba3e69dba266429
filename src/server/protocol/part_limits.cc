#include "src/server/protocol/part_limits.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <cstdint>
#include <format>
#include <string>

#include "base/varint.h"
#include "client/proto/field_cursor.h"
#include "client/proto/wire.pb.h"
#include "src/server/protocol/command_validation.h"
#include "src/server/protocol/errors.h"

namespace quorate::server {
namespace {

// About twice as many as the largest range transaction needs.
constexpr std::size_t kMaxCommandFields = 1 << 17;
constexpr std::size_t kMinItemBytes = 2;  // a tag and a length

Validation<wire::Error> TooManyParts(wire::Code code, std::string_view what, std::size_t count,
                                     std::size_t limit) {
  return std::unexpected(
      MakeError(code, std::format("the command has {} {}; the limit is {}", count, what, limit),
                OverLimit{count, limit}));
}

Validation<wire::Error> ListTooLong(wire::Command::OperationCase operation, std::size_t items) {
  constexpr std::string_view kParts = "comparisons and operations";
  switch (operation) {
    case wire::Command::kTransaction:
      return TooManyParts(wire::TOO_LARGE, kParts, items, wire::kMaxTransactionParts);
    case wire::Command::kRangeTransaction:
      return TooManyParts(wire::TOO_LARGE, kParts, items, wire::kMaxRangeTransactionParts);
    case wire::Command::kKeepSession:
      return TooManyParts(wire::INVALID, "received results", items, wire::kMaxReceivedResults);
    case wire::Command::kEndSessions:  // only the leader may send it
      return TooManyParts(wire::INVALID, "sessions to expire", items, 0);
    default:
      return TooManyParts(wire::TOO_LARGE, "list items", items, kMaxListItems);
  }
}

bool IsOperationTag(std::uint64_t tag) {
  const std::uint64_t field = wire::FieldNumberOf(tag);
  return wire::WireTypeOf(tag) == wire::WireType::kBytes &&
         field != wire::Command::kSessionFieldNumber && field != wire::Command::kUserFieldNumber &&
         field != wire::Command::kOpeningFieldNumber &&
         field != wire::Command::kIdempotencyFieldNumber;
}

std::size_t CountOwnFields(std::string_view message) {
  std::size_t count = 0;
  for (wire::FieldCursor cursor(message); cursor.Next();) ++count;
  return count;
}

// Adds whole users and roles of an encoded ChangeAccess to `start`, until `built` reaches the
// limit.
Validation<wire::Error> ParseFirstUsersAndRoles(std::string_view change, wire::ChangeAccess& start,
                                                std::size_t& built) {
  for (wire::FieldCursor item(change); built < kMaxListItems && item.Next();) {
    const bool is_user = item.tag() == wire::BytesTag(wire::ChangeAccess::kUsersFieldNumber);
    if (!is_user && item.tag() != wire::BytesTag(wire::ChangeAccess::kRolesFieldNumber)) continue;
    const std::size_t fields = CountOwnFields(item.bytes());
    if (fields > kMaxListItems) {
      return TooManyParts(wire::TOO_LARGE, "fields in one user or role", fields, kMaxListItems);
    }
    built += 1 + fields;
    const auto parse = [bytes = item.bytes()](google::protobuf::MessageLite* message) {
      return message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
    };
    if (!(is_user ? parse(start.add_users()) : parse(start.add_roles()))) {
      return std::unexpected(MalformedCommand());
    }
  }
  return {};
}

// A valid ChangeAccess may have any number of users and roles, so only its start is checked.
Validation<wire::Error> ValidateStartOfAccessChange(std::string_view encoded) {
  wire::Command start;
  wire::ChangeAccess& change = *start.mutable_change_access();
  std::size_t built = 0;
  for (wire::FieldCursor field(encoded); field.Next();) {
    if (field.tag() != wire::BytesTag(wire::Command::kChangeAccessFieldNumber)) continue;
    if (auto parsed = ParseFirstUsersAndRoles(field.bytes(), change, built); !parsed) return parsed;
  }
  return ValidateCommand(start, "");
}

}  // namespace

bool IsCheapToParse(const wire::FieldCounts& counted) {
  return !counted.unknown && !counted.malformed && counted.list_items <= kMaxListItems &&
         counted.fields <= kMaxCommandFields;
}

void ParseOperationKind(std::string_view encoded, wire::Command& command) {
  std::uint64_t tag = 0;
  for (wire::FieldCursor field(encoded); field.Next();) {
    if (IsOperationTag(field.tag())) tag = field.tag();
  }
  std::string empty_operation;
  storage::AppendVarints(empty_operation, tag, std::size_t{0});
  if (!command.ParseFromString(empty_operation)) command.Clear();
}

Validation<wire::Error> ValidateUnparsed(const wire::Command& kind,
                                         const wire::FieldCounts& counted,
                                         std::string_view encoded) {
  if (counted.malformed) return std::unexpected(MalformedCommand());
  if (counted.unknown) return std::unexpected(UnknownCommandField());
  if (kind.has_change_access()) return ValidateStartOfAccessChange(encoded);
  if (counted.list_items > kMaxListItems) {
    return ListTooLong(kind.operation_case(), counted.list_items);
  }
  return TooManyParts(wire::TOO_LARGE, "fields", counted.fields, kMaxCommandFields);
}

Validation<wire::Error> ValidateAccessItems(const wire::FieldCounts& counted) {
  constexpr std::size_t kMaxItems = wire::kMaxAccessBytes / kMinItemBytes;
  if (counted.list_items <= kMaxItems) return {};
  return TooManyParts(wire::TOO_MANY, "users, roles and grants", counted.list_items, kMaxItems);
}

// A header may have unknown fields of any type, and FieldCursor cannot skip a group.
std::size_t CountHeaderItems(std::string_view header, int field, std::size_t limit) {
  if (header.size() <= limit * kMinItemBytes) return 0;
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const std::uint8_t*>(header.data()),
                                               static_cast<int>(header.size()));
  std::size_t count = 0;
  for (std::uint32_t tag = input.ReadTag(); tag != 0; tag = input.ReadTag()) {
    if (!google::protobuf::internal::WireFormatLite::SkipField(&input, tag)) break;
    if (tag == wire::BytesTag(static_cast<std::uint64_t>(field))) ++count;
  }
  return count;
}

}  // namespace quorate::server
