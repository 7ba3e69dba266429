#include "src/etcd_api/json/json_writer.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/varint.h"
#include "client/proto/field_cursor.h"
#include "src/format/base64.h"
#include "src/format/escape.h"

namespace quorate::etcd_api::json {
namespace {

struct WireValue {
  std::uint64_t number = 0;  // the value, or the size of `bytes`
  std::string_view bytes{};
};

// Returns the next value of one field, wherever it is in the message.
std::optional<WireValue> NextValue(wire::FieldCursor& cursor, const Field& field) {
  while (cursor.Next()) {
    if (cursor.tag() == field.tag()) return WireValue{cursor.number(), cursor.bytes()};
  }
  return std::nullopt;
}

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
    case FieldKind::kUint32:
      out += std::to_string(value.number);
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
  wire::FieldCursor cursor(message);
  bool empty = true;
  while (const std::optional<WireValue> value = NextValue(cursor, field)) {
    if (empty) AppendFieldName(out, field);
    out += empty ? '[' : ',';
    AppendValue(out, field, *value);
    empty = false;
  }
  if (!empty) out += ']';
}

void AppendSingularField(std::string& out, const Field& field, std::string_view message) {
  wire::FieldCursor cursor(message);
  WireValue last;
  bool omitted = true;
  while (const std::optional<WireValue> value = NextValue(cursor, field)) {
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

JsonSteps::JsonSteps(const MessageType& type, Pieces message)
    : pieces_(std::move(message)), held_bytes_(SizeOf(pieces_)), open_{{&type, held_bytes_}} {}

void JsonSteps::Append(std::string& out) {
  const std::size_t enough = out.size() + kStepBytes;
  if (position_ == 0) out += '{';
  while (!open_.empty() && out.size() < enough) {
    const OpenMessage& message = open_.back();
    if (!value_.empty()) {
      ContinueValue(out, enough - out.size());
    } else if (position_ < message.end) {
      AppendNextField(out);
    } else {
      out += message.last != nullptr && message.last->repeated ? "]}" : "}";
      open_.pop_back();
    }
  }
}

// The unread part of the current piece. The message must not have ended.
std::string_view JsonSteps::Rest() {
  for (; offset_ == pieces_.at(piece_).size(); ++piece_, offset_ = 0) {
    held_bytes_ -= offset_;
    std::string().swap(pieces_.at(piece_));
  }
  return std::string_view(pieces_.at(piece_)).substr(offset_);
}

// Base64 turns three bytes into four characters, so only the last part has padding.
void JsonSteps::ContinueValue(std::string& out, std::size_t text_bytes) {
  const std::string_view part = value_.substr(0, (text_bytes / 4 + 1) * 3);
  out += EncodeBase64(part);
  value_.remove_prefix(part.size());
  if (value_.empty()) out += '"';
}

// A nested message that is large, or continues in the next piece, stays open.
void JsonSteps::AppendNextField(std::string& out) {
  std::string_view rest = Rest();
  const std::size_t before = rest.size();
  const std::uint64_t tag = storage::TakeVarint(rest).value_or(0);
  WireValue value{.number = storage::TakeVarint(rest).value_or(0)};
  OpenMessage& message = open_.back();
  const auto field = std::ranges::find(message.type->fields, tag, &Field::tag);
  const bool known = field != message.type->fields.end();
  const bool is_message = known && field->kind == FieldKind::kMessage;
  const bool stays_open = is_message && value.number > std::min(rest.size(), kStepBytes);
  const auto consume = [this](std::size_t bytes) {
    offset_ += bytes;
    position_ += bytes;
  };
  consume(before - rest.size());
  if (wire::WireTypeOf(tag) == wire::WireType::kBytes && !stays_open && value.number > 0) {
    value.bytes = Rest().substr(0, value.number);
    consume(value.bytes.size());
  }
  if (!known || (value.number == 0 && !is_message && !field->repeated)) return;

  const Field* const last = std::exchange(message.last, &*field);
  if (last != nullptr) out += last->repeated && last != &*field ? "]," : ",";
  if (last != &*field) {
    AppendQuoted(out, field->name);
    out += field->repeated ? ":[" : ":";
  }
  if (field->kind == FieldKind::kBytes && !value.bytes.empty()) {
    out += '"';
    value_ = value.bytes;
    return;
  }
  if (!stays_open) return AppendValue(out, *field, value);
  out += '{';
  open_.push_back({field->message, position_ + value.number});
}

void AppendJsonString(std::string& out, std::string_view text) {
  out += '"';
  if (!AppendJsonEscaped(out, text)) AppendJsonEscaped(out, Escape(text));
  out += '"';
}

}  // namespace quorate::etcd_api::json
