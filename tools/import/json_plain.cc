// Converts the plain JSON objects that `quorate export` writes: key, value and ttl_ms.
#include <algorithm>
#include <cmath>

#include "src/format/base64.h"
#include "src/format/escape.h"
#include "tools/common/settings.h"
#include "tools/import/json.h"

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

// Returns 0 if the key does not expire, and nullopt if the TTL is invalid.
std::optional<std::chrono::milliseconds> PlainTtl(const JsonObject& object) {
  const JsonValue* member = object.Find("ttl_ms");
  const bool absent = member == nullptr || member->kind == JsonValue::Kind::kNull;
  const std::optional<double> ms = absent ? 0 : member->AsNumber();
  if (!ms || std::chrono::duration<double, std::milli>(*ms) > kLongestTtl) return std::nullopt;
  return std::chrono::milliseconds(std::llround(std::ceil(std::max(*ms, 0.0))));
}

std::string DescribeMissingMember(const JsonObject& object, const std::optional<std::string>& key) {
  const JsonValue* value = object.Find("value");
  if (key && value != nullptr && value->kind == JsonValue::Kind::kNull) {
    return "the value of " + Escape(key->substr(0, 100)) +
           " is null, which cannot be stored: write \"\" for an empty value, or remove the key";
  }
  return "the object needs a string \"key\" and a \"value\" (or key_base64, value_base64)";
}

std::optional<Record> ConvertPlain(const JsonObject& object, RecordSink& sink) {
  auto key = PlainMember(object, "key", false);
  auto value = PlainMember(object, "value", true);
  if (!key || !value) {
    sink.SkipInvalid(object.line, DescribeMissingMember(object, key));
    return std::nullopt;
  }
  const auto ttl = PlainTtl(object);
  if (!ttl) {
    sink.SkipInvalid(object.line, "\"ttl_ms\" must be a number of milliseconds, at most ten years");
    return std::nullopt;
  }
  return Record{.key = *std::move(key), .value = *std::move(value), .ttl = *ttl};
}

}  // namespace

const JsonDialect kPlainDialect = {
    .description = "JSON objects with key and value", .matches = IsPlain, .convert = ConvertPlain};

}  // namespace quorate::tools
