#include "src/etcd_api/gateway/json_writer.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "src/format/base64.h"
#include "src/format/escape.h"

namespace quorate::etcd_api::gateway {
namespace {

struct WireValue {
  std::uint64_t number = 0;  // the value, or the size of `bytes`
  std::string_view bytes{};
};

// Finds the values of one field, wherever they are in a message.
class FieldScanner {
 public:
  FieldScanner(const Field& field, std::string_view message)
      : tag_(field.tag()),
        message_(message),
        input_(reinterpret_cast<const std::uint8_t*>(message.data()),
               static_cast<int>(message.size())) {}

  std::optional<WireValue> Next() {
    while (const std::uint32_t tag = input_.ReadTag()) {
      WireValue value;
      if (!input_.ReadVarint64(&value.number)) break;
      if ((tag & 7) == kLengthWireType) {
        value.bytes = message_.substr(input_.CurrentPosition(), value.number);
        if (!input_.Skip(static_cast<int>(value.bytes.size()))) break;
      }
      if (tag == tag_) return value;
    }
    return std::nullopt;
  }

 private:
  const std::uint32_t tag_;
  const std::string_view message_;
  google::protobuf::io::CodedInputStream input_;
};

void AppendQuoted(std::string& out, std::string_view plain) {
  out.append(1, '"').append(plain).append(1, '"');
}

void AppendEnum(std::string& out, const Field& field, std::uint64_t number) {
  const auto found = std::ranges::find(*field.values, number, &EnumValue::number);
  if (found != field.values->end()) return AppendQuoted(out, found->name);
  out += std::to_string(static_cast<std::int32_t>(number));
}

void AppendValue(std::string& out, const Field& field, const WireValue& value) {
  switch (field.kind) {
    case FieldKind::kBool:
      out += value.number != 0 ? "true" : "false";
      return;
    case FieldKind::kInt64:
      return AppendQuoted(out, std::to_string(static_cast<std::int64_t>(value.number)));
    case FieldKind::kUint64:
      return AppendQuoted(out, std::to_string(value.number));
    case FieldKind::kEnum:
      return AppendEnum(out, field, value.number);
    case FieldKind::kString:
      return AppendJsonString(out, value.bytes);
    case FieldKind::kBytes:
      return AppendQuoted(out, EncodeBase64(value.bytes));
    case FieldKind::kMessage:
      return AppendJsonMessage(out, *field.message, value.bytes);
  }
}

void AppendFieldName(std::string& out, const Field& field) {
  if (out.back() != '{') out += ',';
  AppendQuoted(out, field.name);
  out += ':';
}

void AppendRepeatedField(std::string& out, const Field& field, std::string_view message) {
  FieldScanner scanner(field, message);
  bool empty = true;
  while (const std::optional<WireValue> value = scanner.Next()) {
    if (empty) AppendFieldName(out, field);
    out += empty ? '[' : ',';
    AppendValue(out, field, *value);
    empty = false;
  }
  if (!empty) out += ']';
}

void AppendSingularField(std::string& out, const Field& field, std::string_view message) {
  FieldScanner scanner(field, message);
  WireValue last;
  bool omitted = true;
  while (const std::optional<WireValue> value = scanner.Next()) {
    last = *value;
    omitted = last.number == 0 && field.kind != FieldKind::kMessage;
  }
  if (omitted) return;
  AppendFieldName(out, field);
  AppendValue(out, field, last);
}

}  // namespace

void AppendJsonMessage(std::string& out, const MessageType& type, std::string_view message) {
  out += '{';
  for (const Field& field : type.fields) {
    field.repeated ? AppendRepeatedField(out, field, message)
                   : AppendSingularField(out, field, message);
  }
  out += '}';
}

void AppendJsonString(std::string& out, std::string_view text) {
  out += '"';
  if (!AppendJsonEscaped(out, text)) AppendJsonEscaped(out, Escape(text));
  out += '"';
}

}  // namespace quorate::etcd_api::gateway
