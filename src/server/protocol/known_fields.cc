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
  const auto add = [&message = schema.at(scope), nested](std::uint64_t tag) {
    if (tag >= message.size()) message.resize(tag + 1);
    message[tag] = {.known = true, .nested = nested};
  };
  const bool is_bytes = nested != nullptr || row.type == "bytes" || row.type == "string";
  if (is_bytes || row.repeated) add(wire::BytesTag(row.number));  // numbers may be packed
  if (is_bytes) return;
  add(row.type == "fixed64" ? wire::Fixed64Tag(row.number) : wire::VarintTag(row.number));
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

bool HasOnly(const Message& known, std::string_view encoded) {
  wire::FieldCursor cursor(encoded);
  while (cursor.Next()) {
    if (cursor.tag() >= known.size() || !known[cursor.tag()].known) return false;
    const Message* const nested = known[cursor.tag()].nested;
    if (nested != nullptr && !HasOnly(*nested, cursor.bytes())) return false;
  }
  return cursor.intact();
}

}  // namespace
}  // namespace known_fields

bool KnowsEveryField(std::string_view encoded) {
  static const known_fields::Schema kSchema = known_fields::BuildSchema();
  static const known_fields::Message& kCommand = kSchema.at("Command");
  return known_fields::HasOnly(kCommand, encoded);
}

}  // namespace quorate::server
