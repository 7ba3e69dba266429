// Reads the output of `consul kv export` and of /v1/kv/?recurse. Values are base64.
#include "tools/import/json.h"

namespace quorate::tools {
namespace {

bool IsConsul(const JsonObject& object) {
  return object.Has("key") && (object.Has("flags") || object.Has("lockindex"));
}

// `consul kv export` omits the sessions, but Consul's locks and semaphores have these flags. They
// are compared as doubles, because jq rounds them.
bool IsConsulLock(double flags) {
  return flags == static_cast<double>(0x2ddccbc058a50c18U) ||
         flags == static_cast<double>(0xe0f69a2baa414de0U);
}

std::optional<Record> ConvertConsul(const JsonObject& object, RecordSink& sink) {
  const JsonValue* key = object.Find("key");
  if (key == nullptr || key->kind != JsonValue::Kind::kString) {
    sink.SkipInvalid(object.line, "the \"key\" field is missing or is not a string");
    return std::nullopt;
  }
  auto value = DecodeMember(object, "value", sink);
  if (!value) return std::nullopt;
  const double flags = object.Has("flags") ? object.Find("flags")->AsNumber().value_or(0) : 0;
  const bool locked = !object.Text("session").empty() || IsConsulLock(flags);
  if (locked && !sink.KeepAttached("had a lock by a Consul session")) return std::nullopt;
  if (flags != 0) sink.CountLoss("had flags, which are not imported");
  Record record{.key = key->text, .value = *std::move(value)};
  if (!ApplyOtherMembers(object, {"flags", "session"}, record, sink)) return std::nullopt;
  return record;
}

}  // namespace

const JsonDialect kConsulDialect = {
    .description = "Consul JSON", .matches = IsConsul, .convert = ConvertConsul};

const Format kConsulFormat = {
    .name = "consul",
    .description = "output of consul kv export or /v1/kv/?recurse, with base64 values",
    .detect = [](const Source::Head& head) { return DetectJson(head, kConsulDialect); },
    .read = [](Source& source, RecordSink& sink,
               const FormatOptions& options) { ReadJson(source, sink, options, &kConsulDialect); }};

}  // namespace quorate::tools
