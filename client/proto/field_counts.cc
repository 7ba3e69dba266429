#include "client/proto/field_counts.h"

#include <algorithm>
#include <cstdint>

#include "client/proto/field_cursor.h"

namespace quorate::wire {
namespace {

void AddField(const Declaration& row, Schema& schema) {
  const std::string scope(row.scope);
  auto type = schema.find(scope + '.' + std::string(row.type));
  if (type == schema.end()) type = schema.find(row.type);
  const KnownFields* const nested = type == schema.end() ? nullptr : &type->second;
  const auto add = [&message = schema.at(scope), &row, nested](std::uint64_t tag, bool packed) {
    if (tag >= message.size()) message.resize(tag + 1);
    message[tag] = {.known = true, .repeated = row.repeated, .packed = packed, .nested = nested};
  };
  const bool is_bytes = nested != nullptr || row.type == "bytes" || row.type == "string";
  if (is_bytes || row.repeated) add(BytesTag(row.number), /*packed=*/!is_bytes);
  if (is_bytes) return;
  add(row.type == "fixed64" ? Fixed64Tag(row.number) : VarintTag(row.number), /*packed=*/false);
}

// The last byte of each varint has no continuation bit.
std::size_t CountPacked(std::string_view varints) {
  return static_cast<std::size_t>(
      std::ranges::count_if(varints, [](unsigned char byte) { return byte < 0x80; }));
}

void Count(const KnownFields& type, std::string_view encoded, int depth, std::size_t max_fields,
           FieldCounts& counted) {
  constexpr int kMaxDepth = 100;  // as in Protobuf's parser
  constexpr WireType kGroup{3};
  if (depth > kMaxDepth) {
    counted.malformed = true;
    return;
  }
  FieldCursor cursor(encoded);
  while (counted.fields <= max_fields && cursor.Next()) {
    ++counted.fields;
    if (cursor.tag() >= type.size() || !type[cursor.tag()].known) {
      counted.unknown = true;
      // The parser drops the higher bits, and may then find a known field.
      counted.irregular |= cursor.tag() > std::numeric_limits<std::uint32_t>::max();
      continue;
    }
    const KnownField& field = type[cursor.tag()];
    if (field.repeated) counted.list_items += field.packed ? CountPacked(cursor.bytes()) : 1;
    if (field.nested != nullptr) {
      Count(*field.nested, cursor.bytes(), depth + 1, max_fields, counted);
    }
  }
  if (cursor.intact()) return;
  if (WireTypeOf(cursor.tag()) == kGroup) {
    counted.unknown = counted.irregular = true;
  } else {
    counted.malformed = true;
  }
}

}  // namespace

Schema BuildSchema(std::span<const Declaration> rows, std::span<const std::string_view> omitted) {
  Schema schema;
  for (const Declaration& row : rows) {
    if (row.is_message()) schema.try_emplace(std::string(row.scope));
  }
  for (const Declaration& row : rows) {
    const std::string name = std::string(row.scope).append(".").append(row.name);
    if (row.is_field() && std::ranges::count(omitted, name) == 0) AddField(row, schema);
  }
  return schema;
}

FieldCounts CountFields(const KnownFields& type, std::string_view encoded, std::size_t max_fields) {
  FieldCounts counted;
  Count(type, encoded, 0, max_fields, counted);
  return counted;
}

}  // namespace quorate::wire
