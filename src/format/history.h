// History and leases as JSON.
#pragma once

#include <string_view>

#include "quorate/history.h"
#include "quorate/lease.h"
#include "src/format/replies.h"

namespace quorate {

// Adds enabled, prefix, floor, retention_ms, max_bytes, changes, bytes and removed_below.
void AddHistoryStatus(Json& json, const HistoryStatus& status);
// The fields are those of a watch event.
Json ToJson(std::string_view key, const KeyVersion& version);

// The fields are lease, ttl_ms, remaining_ms and owner (if any).
Json ToJson(const LeaseInfo& lease);
// The fields are lease, ttl_ms (or deleted, after a revocation) and those of AddWriteReply().
Json ToJson(const LeaseReply& reply);
// Returns an array of objects that each have key or key_base64.
Json KeysToJson(const std::vector<std::string>& keys);

}  // namespace quorate
