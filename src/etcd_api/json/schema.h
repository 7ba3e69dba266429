// The names and types of the fields in the files of proto/, which cmake/ProtoFields.cmake extracts.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "client/proto/field_tags.h"

namespace quorate::etcd_api::json {

enum class FieldKind : std::uint8_t {
  kBool,
  kUint32,  // only in responses
  kInt64,
  kUint64,
  kEnum,
  kString,
  kBytes,
  kMessage
};

struct EnumValue {
  std::string_view name;
  std::uint64_t number = 0;
};

struct MessageType;

struct Field {
  std::string_view name;
  std::string camel_case_name;
  std::uint32_t number = 0;
  bool repeated = false;
  FieldKind kind = FieldKind::kMessage;
  const MessageType* message = nullptr;            // for kMessage
  const std::vector<EnumValue>* values = nullptr;  // for kEnum

  bool has_length() const { return kind >= FieldKind::kString; }
  std::uint64_t tag() const {
    return has_length() ? wire::BytesTag(number) : wire::VarintTag(number);
  }
};

struct MessageType {
  // Accepts either name of a field. Returns null for an unknown one.
  const Field* Find(std::string_view name) const;

  std::vector<Field> fields;
};

// Returns null for an unknown name. The tables are built by the first call.
const MessageType* FindMessageType(std::string_view name);

}  // namespace quorate::etcd_api::json
