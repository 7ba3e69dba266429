// src/format has the JSON output and argument parsing that the command line and the HTTP API share,
// so that both use the same field names. Reading order:
//   replies.h        replies and errors of the client library
//   changes.h        watch events
//   history.h        history and leases
//   transaction.h    transactions
//   status.h         node status
//   arguments.h      TTLs, key ranges, revisions and lease ids
//   input_limits.h   their limits
//   scan_progress.h  resumes a scan
//   line.h           a faster writer for frequent replies
//   base64.h
#pragma once

#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "quorate/client.h"

namespace quorate {

using Json = nlohmann::ordered_json;  // Keys stay in insertion order.

// `Object` is Json or JsonLine (line.h). The comments list the fields that each function adds.

// Adds `name` if the bytes are valid UTF-8, and `name`_base64 otherwise.
template <typename Object>
void AddBytes(Object& json, const std::string& name, std::string_view bytes);
// Adds term, node, applied_index, age_ms (null if unknown), lag (unless 0), basis and waited_ms.
// A read as of an index also gets fresh_index.
template <typename Object>
void AddCertificate(Object& json, const Certificate& certificate);
// Adds the certificate, client_age_ms, rung and misses (with an SLA), token, and a null error.
void AddReadReply(Json& json, const ReadReply& reply, const Sla& sla = {});
// Adds index, the certificate, repeated (only if true) and token.
template <typename Object>
void AddWriteFields(Object& json, const WriteReply& reply);
// Adds the fields of AddWriteFields() and a null error.
void AddWriteReply(Json& json, const WriteReply& reply);
Json ToJson(const Error& error);
// Returns fractional milliseconds, or null if `time` is absent.
Json InMilliseconds(const std::optional<std::chrono::microseconds>& time);

// Adds value, found and index. `value` is null if the key does not exist.
void AddFound(Json& json, const std::string* value, std::uint64_t revision);
// Adds ttl_ms, the key's remaining TTL. Adds nothing if the key does not expire.
template <typename Object>
void AddTtl(Object& json, const std::optional<std::chrono::milliseconds>& ttl);
// Adds create_revision and version if the key has history, and lease if it has one. A lease id is a
// string, because many JSON parsers round numbers above 2^53.
template <typename Object, typename Record>
void AddMetadata(Object& json, const Record& record) {
  if (record.version != 0) {
    json["create_revision"] = record.create_revision;
    json["version"] = record.version;
  }
  if (record.lease != 0) json["lease"] = std::to_string(record.lease);
}
// Adds key, value (unless `keys_only`), index, ttl_ms and the metadata.
template <typename Object>
void AddScanItem(Object& json, const Item& item, bool keys_only);
// Adds previous (null if the key did not exist) and previous_index.
template <typename Object>
void AddPrevious(Object& json, const WriteReply& reply);
// Returns an array with one object for each of `keys`, in that order.
Json ItemsToJson(const std::vector<std::string>& keys, const std::vector<Item>& found);
// Returns the name used on the command line: put, del, incr, append, get or touch.
std::string_view NameOf(Change::Kind kind);

}  // namespace quorate
