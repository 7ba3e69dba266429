// Reads the output of `etcdctl get "" --prefix -w json`, or the objects of its "kvs" array. Keys
// and values are base64. etcd omits members that are empty or zero.
#include "tools/import/json.h"

namespace quorate::tools {
namespace {

bool IsEtcd(const JsonObject& object) {
  return object.Has("key") && (object.Has("create_revision") || object.Has("mod_revision"));
}

std::optional<Record> ConvertEtcd(const JsonObject& object, RecordSink& sink) {
  auto key = DecodeMember(object, "key", sink);
  if (!key) return std::nullopt;
  auto value = DecodeMember(object, "value", sink);
  if (!value) return std::nullopt;
  sink.NoteEtcdRecord();
  Record record{.key = *std::move(key), .value = *std::move(value)};
  if (!ApplyOtherMembers(object, {}, record, sink)) return std::nullopt;
  return record;
}

}  // namespace

const JsonDialect kEtcdDialect = {
    .description = "etcd JSON", .matches = IsEtcd, .convert = ConvertEtcd};

const Format kEtcdFormat = {
    .name = "etcd",
    .description = "output of etcdctl get \"\" --prefix -w json, or of /v2/keys?recursive=true",
    .detect = [](const Source::Head& head) { return DetectJson(head, kEtcdDialect); },
    .read = [](Source& source, RecordSink& sink,
               const FormatOptions& options) { ReadJson(source, sink, options, &kEtcdDialect); }};

}  // namespace quorate::tools
