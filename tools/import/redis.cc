// Reads the output of redis-dump and RIOT: one object per key, with its type and TTL. Also reads a
// single object with {"type": ..., "value": ...} under each key, as other tools write it.
#include <chrono>

#include "src/format/base64.h"
#include "tools/import/json.h"
#include "tools/import/text.h"
#include "tools/import/ttl.h"

namespace quorate::tools {
namespace {

bool IsRedisCollection(std::string_view type) {
  return IsOneOf(type, {"hash", "list", "set", "zset", "stream"});
}

// RIOT leaves out "ttl" if the key does not expire, and "type" alone is also common in plain JSON.
bool IsRedis(const JsonObject& object) {
  const JsonValue* type = object.Find("type");
  if (type == nullptr || !object.Has("key")) return false;
  if (object.Has("ttl") || object.Has("db")) return true;
  if (object.Has("time") || object.Has("timestamp")) {
    return IsRedisCollection(type->text) ||
           IsOneOf(type->text, {"string", "json", "ReJSON-RL", "timeseries", "TSDB-TYPE"});
  }
  const JsonValue* value = object.Find("value");
  return IsRedisCollection(type->text) && value != nullptr &&
         value->kind == JsonValue::Kind::kOther;
}

// Sets the record's TTL. Returns false, after reporting the reason, if the key is not imported.
bool ApplyRedisTtl(const JsonObject& object, Record& record, RecordSink& sink) {
  constexpr double kKeyIsGone = -2;
  // RIOT writes the expiry as Unix time in milliseconds. As seconds, this would be 30,000 years.
  constexpr double kEarliestExpiryTime = 1e12;
  const JsonValue* member = object.Find("ttl");
  if (member == nullptr || member->kind == JsonValue::Kind::kNull) return true;
  const std::optional<double> ttl = member->AsNumber();
  if (!ttl) {
    sink.SkipInvalid(object.line, "\"ttl\" must be a number of seconds, or -1 for no expiry");
    return false;
  }
  if (*ttl < 0 && *ttl != kKeyIsGone) return true;
  if (*ttl == 0) {
    sink.CountLoss("had a TTL of 0, which Redis reports in a key's last 500 ms, and will expire");
    record.ttl = std::chrono::milliseconds(500);
    return true;
  }
  FractionalSeconds left(*ttl);
  if (*ttl >= kEarliestExpiryTime) {
    left = left / 1000 - std::chrono::system_clock::now().time_since_epoch();
  }
  return SetTimeLeft(left, record, sink);
}

// `redis-dump -b` writes base64 without marking it. The only sign is that "size" is the decoded
// size.
void DecodeIfBase64(const JsonObject& object, std::string& value) {
  const auto size = static_cast<std::size_t>(object.Number("size"));
  if (size == 0 || size == value.size()) return;
  auto bytes = DecodeBase64(WithoutLineBreaks(value));
  if (bytes && bytes->size() == size) value = *std::move(bytes);
}

std::optional<Record> ConvertRedis(const JsonObject& object, RecordSink& sink) {
  const JsonValue* type = object.Find("type");
  if (type != nullptr && type->text != "string") {
    sink.SkipUnsupported("of type " + type->text + " skipped: only strings are imported");
    return std::nullopt;
  }
  auto record = ConvertKeyAndValue(object, sink);
  if (!record || !ApplyRedisTtl(object, *record, sink) ||
      !ApplyOtherMembers(object, {"key_base64", "value_base64", "type", "ttl", "size", "db"},
                         *record, sink)) {
    return std::nullopt;
  }
  DecodeIfBase64(object, record->value);
  const std::int64_t database = object.Number("db");
  if (object.Has("db") && !sink.databases().Add(database, record->key)) {
    sink.SkipUnsupported("from database " + std::to_string(database) +
                         " skipped: another database has the same key. Dump each database by "
                         "itself, and import it with its own --prefix");
    return std::nullopt;
  }
  if (database != 0) {
    sink.CountLoss("from database " + std::to_string(database) +
                   ": all databases are merged into one key space");
  }
  return record;
}

std::optional<JsonObject> RedisObjectFromMember(const JsonObject& member) {
  const JsonValue* key = member.Find("key");
  const JsonValue* value = member.Find("value");
  if (key == nullptr || value == nullptr) return std::nullopt;
  auto entry = ParseObject(value->text);
  const JsonValue* type = entry ? entry->Find("type") : nullptr;
  if (type == nullptr || !entry->Has("value") || entry->Has("key") ||
      (type->text != "string" && !IsRedisCollection(type->text))) {
    return std::nullopt;
  }
  entry->members["key"] = *key;
  entry->line = member.line;
  return entry;
}

}  // namespace

const JsonDialect kRedisDialect = {.description = "a Redis dump",
                                   .matches = IsRedis,
                                   .convert = ConvertRedis,
                                   .from_member = RedisObjectFromMember};

const Format kRedisFormat = {
    .name = "redis",
    .description = "output of redis-dump -u HOST:PORT, or a JSON export of RIOT",
    .detect = [](const Source::Head& head) { return DetectJson(head, kRedisDialect); },
    .read = [](Source& source, RecordSink& sink,
               const FormatOptions& options) { ReadJson(source, sink, options, &kRedisDialect); }};

}  // namespace quorate::tools
