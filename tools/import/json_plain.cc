// Converts the plain JSON objects that `quorate export` writes: key, value, ttl_ms and lease.
#include <vector>

#include "src/format/base64.h"
#include "src/format/escape.h"
#include "tools/import/extra_fields.h"
#include "tools/import/json.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

bool IsPlain(const JsonObject& object) {
  return (object.Has("key") || object.Has("key_base64")) &&
         (object.Has("value") || object.Has("value_base64"));
}

// A key must be a string. With `any_kind`, other values are imported as their JSON text.
std::optional<std::string> PlainMember(const JsonObject& object, const std::string& name,
                                       bool any_kind) {
  const JsonValue* plain = object.Find(name);
  if (plain != nullptr && (plain->kind == JsonValue::Kind::kString ||
                           (any_kind && plain->kind == JsonValue::Kind::kOther))) {
    return plain->text;
  }
  const JsonValue* encoded = object.Find(name + "_base64");
  return encoded == nullptr ? std::nullopt : DecodeBase64(encoded->text);
}

std::string DescribeMissingMember(const JsonObject& object, const std::optional<std::string>& key) {
  const JsonValue* value = object.Find("value");
  if (key && value != nullptr && value->kind == JsonValue::Kind::kNull) {
    return "the value of " + Escape(key->substr(0, 100)) +
           " is null, which cannot be stored: write \"\" for an empty value, or remove the key";
  }
  return "the object needs a string \"key\" and a \"value\" (or key_base64, value_base64)";
}

}  // namespace

std::optional<Record> ConvertKeyAndValue(const JsonObject& object, RecordSink& sink) {
  auto key = PlainMember(object, "key", false);
  auto value = PlainMember(object, "value", true);
  if (!key || !value) {
    sink.SkipInvalid(object.line, DescribeMissingMember(object, key));
    return std::nullopt;
  }
  return Record{.key = *std::move(key), .value = *std::move(value)};
}

bool ApplyOtherMembers(const JsonObject& object, std::initializer_list<std::string_view> reads,
                       Record& record, RecordSink& sink) {
  std::vector<ExtraField> fields;
  for (const auto& [name, value] : object.members) {
    const bool is_read = IsOneOf(name, {"key", "value"}) || IsOneOf(name, reads);
    if (!is_read && value.kind != JsonValue::Kind::kNull)
      fields.push_back({value.name, value.text});
  }
  return ApplyExtraFields(fields, object.line, record, sink);
}

namespace {

std::optional<Record> ConvertPlain(const JsonObject& object, RecordSink& sink) {
  auto record = ConvertKeyAndValue(object, sink);
  if (!record || !ApplyOtherMembers(object, {"key_base64", "value_base64"}, *record, sink)) {
    return std::nullopt;
  }
  return record;
}

}  // namespace

const JsonDialect kPlainDialect = {
    .description = "JSON objects with key and value", .matches = IsPlain, .convert = ConvertPlain};

}  // namespace quorate::tools
