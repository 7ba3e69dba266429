#include "src/server/protocol/known_fields.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/proto/declaration.h"
#include "client/proto/field_cursor.h"

namespace quorate::server {
namespace known_fields {
namespace {

// Only the leader sets these, so a client's command with one of them is rejected. ValidateCommand()
// rejects `stamp_us`, `user` and the leader's own operations with errors that name them.
constexpr std::string_view kLeaderOnly[] = {
    "Command.allowance",  "Command.budget",        "Command.chain",
    "Command.notice",     "Command.starts_chain",  "Command.max_result_bytes",
    "Expire.keys",        "Expire.max_bytes",      "Expire.results",
    "ExpireLeases.id",    "Idempotency.max_bytes", "Idempotency.lifetime_us",
    "UpdateNotices.open", "UpdateNotices.close",
};

constexpr wire::Declaration kDeclarations[] = {
#include "src/server/protocol/command_schema.inc"
};

struct Field {
  bool known = false;
  bool repeated = false;
  bool packed = false;
  const std::vector<Field>* nested = nullptr;
};

// Indexed by tag, because Protobuf treats a known number with another wire type as unknown.
using Message = std::vector<Field>;
using Schema = std::map<std::string, Message, std::less<>>;

void AddField(const wire::Declaration& row, Schema& schema) {
  const std::string scope(row.scope);
  if (std::ranges::count(kLeaderOnly, scope + '.' + std::string(row.name)) != 0) return;
  auto type = schema.find(scope + '.' + std::string(row.type));
  if (type == schema.end()) type = schema.find(row.type);
  const Message* const nested = type == schema.end() ? nullptr : &type->second;
  const auto add = [&message = schema.at(scope), &row, nested](std::uint64_t tag, bool packed) {
    if (tag >= message.size()) message.resize(tag + 1);
    message[tag] = {.known = true, .repeated = row.repeated, .packed = packed, .nested = nested};
  };
  const bool is_bytes = nested != nullptr || row.type == "bytes" || row.type == "string";
  if (is_bytes || row.repeated) add(wire::BytesTag(row.number), /*packed=*/!is_bytes);
  if (is_bytes) return;
  add(row.type == "fixed64" ? wire::Fixed64Tag(row.number) : wire::VarintTag(row.number),
      /*packed=*/false);
}

Schema BuildSchema() {
  Schema schema;
  for (const wire::Declaration& row : kDeclarations) {
    if (row.is_message()) schema.try_emplace(std::string(row.scope));
  }
  for (const wire::Declaration& row : kDeclarations) {
    if (row.is_field()) AddField(row, schema);
  }
  return schema;
}

// The last byte of each varint has no continuation bit.
std::size_t CountPacked(std::string_view varints) {
  return static_cast<std::size_t>(
      std::ranges::count_if(varints, [](unsigned char byte) { return byte < 0x80; }));
}

void Count(const Message& known, std::string_view encoded, int depth, CommandFields& counted) {
  constexpr int kMaxDepth = 100;  // as in Protobuf's parser
  constexpr wire::WireType kGroup{3};
  if (depth > kMaxDepth) {
    counted.malformed = true;
    return;
  }
  wire::FieldCursor cursor(encoded);
  while (cursor.Next()) {
    ++counted.fields;
    if (cursor.tag() >= known.size() || !known[cursor.tag()].known) {
      counted.unknown = true;
      continue;
    }
    const Field& field = known[cursor.tag()];
    if (field.repeated) counted.list_items += field.packed ? CountPacked(cursor.bytes()) : 1;
    if (field.nested != nullptr) Count(*field.nested, cursor.bytes(), depth + 1, counted);
  }
  if (cursor.intact()) return;
  (wire::WireTypeOf(cursor.tag()) == kGroup ? counted.unknown : counted.malformed) = true;
}

}  // namespace
}  // namespace known_fields

CommandFields CountCommandFields(std::string_view encoded) {
  static const known_fields::Schema kSchema = known_fields::BuildSchema();
  static const known_fields::Message& kCommand = kSchema.at("Command");
  CommandFields counted;
  known_fields::Count(kCommand, encoded, 0, counted);
  return counted;
}

}  // namespace quorate::server
