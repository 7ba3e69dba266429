#include "src/format/replies.h"

#include <algorithm>
#include <map>
#include <utility>

#include "client/common/utf8.h"
#include "src/format/base64.h"
#include "src/format/line.h"

namespace quorate {
namespace {

double Milliseconds(std::chrono::microseconds time) {
  return static_cast<double>(time.count()) / 1000;
}

template <typename Object>
void AddToken(Object& json, const Token& token) {
  if (token) {
    json["token"] = ToString(token);
  } else {
    json["token"] = Json();
  }
}

}  // namespace

template <typename Object>
void AddBytes(Object& json, const std::string& name, std::string_view bytes) {
  if (FindInvalidUtf8(bytes) == std::string_view::npos) {
    json[name] = bytes;
  } else {
    json[name + "_base64"] = EncodeBase64(bytes);
  }
}

template <typename Object>
void AddCertificate(Object& json, const Certificate& certificate) {
  json["term"] = certificate.term;
  json["node"] = certificate.node;
  json["applied_index"] = certificate.applied_index;
  json["age_ms"] = InMilliseconds(certificate.age);
  if (certificate.lag > 0) json["lag"] = certificate.lag;
  json["basis"] = ToString(certificate.basis);
  if (certificate.keys_current) json["keys_current"] = true;
  if (certificate.basis == Basis::kAsOf) json["fresh_index"] = certificate.fresh_index;
  json["waited_ms"] = Milliseconds(certificate.waited);
}

void AddReadReply(Json& json, const ReadReply& reply, const Sla& sla) {
  AddCertificate(json, reply.certificate);
  if (reply.client_age) json["client_age_ms"] = Milliseconds(*reply.client_age);
  if (reply.rung < sla.size()) {
    json["rung"] = ToString(sla[reply.rung].level);
    json["misses"] = Json::array();
    for (const Miss& miss : reply.misses) {
      if (miss.rung >= sla.size()) continue;
      Json entry;
      entry["rung"] = ToString(sla[miss.rung].level);
      entry["error"] = ToJson(miss.error);
      json["misses"].push_back(std::move(entry));
    }
  }
  AddToken(json, reply.token);
  json["error"] = nullptr;
}

template <typename Object>
void AddWriteFields(Object& json, const WriteReply& reply) {
  json["index"] = reply.revision;
  AddCertificate(json, reply.certificate);
  if (reply.repeated) json["repeated"] = true;
  AddToken(json, reply.token);
}

void AddWriteReply(Json& json, const WriteReply& reply) {
  AddWriteFields(json, reply);
  json["error"] = nullptr;
}

Json InMilliseconds(const std::optional<std::chrono::microseconds>& time) {
  return time ? Json(Milliseconds(*time)) : Json();
}

Json ToJson(const Error& error) {
  Json json;
  json["code"] = ToString(error.code);
  json["class"] = ToString(error.error_class);
  json["message"] = error.detail;
  json["maybe_applied"] = error.maybe_applied();
  if (error.earlier_call_unknown) json["earlier_call_unknown"] = true;
  json["attempts"] = error.attempts;
  if (error.leader.node != 0) json["leader"] = error.leader.node;
  if (error.have != 0 || error.want != 0) {
    json["have"] = error.have;
    json["want"] = error.want;
  }
  if (error.age) json["age_ms"] = Milliseconds(*error.age);
  if (error.best_age) json["best_age_ms"] = Milliseconds(*error.best_age);
  if (error.because) json["because"] = ToString(*error.because);
  if (!error.request_id.empty()) json["request_id"] = error.request_id;
  return json;
}

void AddFound(Json& json, const std::string* value, std::uint64_t revision) {
  if (value != nullptr) {
    AddBytes(json, "value", *value);
  } else {
    json["value"] = nullptr;
  }
  json["found"] = value != nullptr;
  json["index"] = revision;
}

template <typename Object>
void AddTtl(Object& json, const std::optional<std::chrono::milliseconds>& ttl) {
  if (ttl) json["ttl_ms"] = ttl->count();
}

template <typename Object>
void AddScanItem(Object& json, const Item& item, bool keys_only) {
  AddBytes(json, "key", item.key);
  if (item.is_prefix) {
    json["prefix"] = true;
    return;
  }
  if (!keys_only) AddBytes(json, "value", item.value);
  json["index"] = item.revision;
  AddTtl(json, item.ttl);
  AddMetadata(json, item);
  if (item.attached) json["attached"] = true;
}

template <typename Object>
void AddPrevious(Object& json, const WriteReply& reply) {
  if (reply.previous) {
    AddBytes(json, "previous", *reply.previous);
  } else {
    json["previous"] = Json();
  }
  json["previous_index"] = reply.previous_revision;
}

Json ItemsToJson(const std::vector<std::string>& keys, const std::vector<Item>& found) {
  std::map<std::string_view, const Item*> by_key;
  for (const Item& item : found) by_key[item.key] = &item;
  Json items = Json::array();
  for (const std::string& key : keys) {
    Json item;
    AddBytes(item, "key", key);
    const auto at = by_key.find(key);
    const bool exists = at != by_key.end();
    AddFound(item, exists ? &at->second->value : nullptr, exists ? at->second->revision : 0);
    if (exists) AddTtl(item, at->second->ttl);
    if (exists) AddMetadata(item, *at->second);
    items.push_back(std::move(item));
  }
  return items;
}

std::string_view NameOf(Change::Kind kind) {
  switch (kind) {
    case Change::Kind::kPut:
      return "put";
    case Change::Kind::kDelete:
      return "del";
    case Change::Kind::kIncrement:
      return "incr";
    case Change::Kind::kAppend:
      return "append";
    case Change::Kind::kGet:
      return "get";
    case Change::Kind::kTouch:
      return "touch";
  }
  return "?";
}

template void AddBytes(Json&, const std::string&, std::string_view);
template void AddBytes(JsonLine&, const std::string&, std::string_view);
template void AddTtl(Json&, const std::optional<std::chrono::milliseconds>&);
template void AddTtl(JsonLine&, const std::optional<std::chrono::milliseconds>&);
template void AddScanItem(Json&, const Item&, bool);
template void AddScanItem(JsonLine&, const Item&, bool);
template void AddCertificate(Json&, const Certificate&);
template void AddWriteFields(JsonLine&, const WriteReply&);
template void AddPrevious(Json&, const WriteReply&);
template void AddPrevious(JsonLine&, const WriteReply&);

}  // namespace quorate
