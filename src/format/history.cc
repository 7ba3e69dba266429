#include "src/format/history.h"

#include <string>

namespace quorate {

void AddHistoryStatus(Json& json, const HistoryStatus& status) {
  json["enabled"] = status.enabled;
  AddBytes(json, "prefix", status.prefix);
  json["floor"] = status.floor;
  json["retention_ms"] = status.retention.count();
  json["max_bytes"] = status.max_bytes;
  json["changes"] = status.changes;
  json["bytes"] = status.bytes;
  json["removed_below"] = status.removed_below;
}

Json ToJson(std::string_view key, const KeyVersion& version) {
  Json json;
  json["index"] = version.revision;
  AddBytes(json, "key", key);
  json["deleted"] = version.deleted;
  if (!version.deleted) AddBytes(json, "value", version.value);
  AddMetadata(json, version);
  return json;
}

Json ToJson(const LeaseInfo& lease) {
  Json json;
  json["lease"] = std::to_string(lease.id);
  json["ttl_ms"] = lease.ttl.count();
  json["remaining_ms"] = lease.remaining.count();
  if (!lease.owner.empty()) json["owner"] = lease.owner;
  return json;
}

Json ToJson(const LeaseReply& reply) {
  Json json;
  json["lease"] = std::to_string(reply.id);
  if (reply.ttl.count() > 0) {
    json["ttl_ms"] = reply.ttl.count();
  } else {
    json["deleted"] = reply.deleted;
  }
  AddWriteReply(json, reply.write);
  return json;
}

Json KeysToJson(const std::vector<std::string>& keys) {
  Json array = Json::array();
  for (const std::string& key : keys) AddBytes(array.emplace_back(), "key", key);
  return array;
}

}  // namespace quorate
