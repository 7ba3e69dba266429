// Counts the parts of an encoded Protobuf message without building it. Two bytes can encode a part
// that takes a hundred in memory, so the native port and the etcd port count before they parse.
#pragma once

#include <cstddef>
#include <functional>
#include <limits>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/proto/declaration.h"

namespace quorate::wire {

struct KnownField {
  bool known = false;
  bool repeated = false;
  bool packed = false;
  const std::vector<KnownField>* nested = nullptr;
};

// The fields of one type of message. They are indexed by tag, because Protobuf treats a known
// number with another wire type as unknown.
using KnownFields = std::vector<KnownField>;
// The types by name. They point to each other, so a schema must not be copied.
using Schema = std::map<std::string, KnownFields, std::less<>>;

// Protobuf's lite runtime has no reflection, so the build extracts `rows` from the .proto files.
// The fields in `omitted`, such as "Command.budget", count as unknown.
Schema BuildSchema(std::span<const Declaration> rows,
                   std::span<const std::string_view> omitted = {});

// The counts cover all depths, and include fields that a later one replaces or is merged with.
// Unless the message is `irregular` or `malformed`, the parser builds no more than they say, apart
// from omitted fields.
struct FieldCounts {
  std::size_t fields = 0;
  std::size_t list_items = 0;  // the elements of repeated fields, packed or not
  bool unknown = false;        // also set if it is `irregular`
  // It has a group, or a tag of more than 32 bits. The parser accepts both, but FieldCursor reads
  // them differently, and no encoder of these schemas writes them.
  bool irregular = false;
  bool malformed = false;
};

// Stops as soon as `fields` exceeds `max_fields`.
FieldCounts CountFields(const KnownFields& type, std::string_view encoded,
                        std::size_t max_fields = std::numeric_limits<std::size_t>::max());

}  // namespace quorate::wire
