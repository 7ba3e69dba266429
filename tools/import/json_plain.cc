// Converts the plain JSON objects that `quorate export` writes: key, value and ttl_ms.
#include "src/format/base64.h"
#include "src/format/escape.h"
#include "tools/import/json.h"
#include "tools/import/ttl.h"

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

bool ApplyExpiry(const JsonObject& object, std::string_view ttl, Record& record, RecordSink& sink) {
  const auto parsed = ParseRecordTtl(object.Text("ttl_ms"), ttl);
  if (!parsed) {
    sink.SkipInvalid(object.line, parsed.error());
    return false;
  }
  record.ttl = *parsed;
  if (object.Text("attached") == "true") return sink.KeepAttached("had a session");
  // Programs write the id in decimal or in hexadecimal, and jq may write it with an exponent.
  const std::string_view lease = object.Text("lease");
  const bool leased = lease.find_first_not_of("0x") != std::string_view::npos &&
                      lease.find_first_not_of("0123456789abcdefx.+-") == std::string_view::npos;
  return !leased || sink.KeepAttached("had a lease");
}

namespace {

std::optional<Record> ConvertPlain(const JsonObject& object, RecordSink& sink) {
  auto record = ConvertKeyAndValue(object, sink);
  return record && ApplyExpiry(object, object.Text("ttl"), *record, sink) ? std::move(record)
                                                                          : std::nullopt;
}

}  // namespace

const JsonDialect kPlainDialect = {
    .description = "JSON objects with key and value", .matches = IsPlain, .convert = ConvertPlain};

}  // namespace quorate::tools
