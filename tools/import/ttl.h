// The TTL fields of JSON objects, tables and lines.
#pragma once

#include <chrono>
#include <string_view>

#include "client/common/parse.h"

namespace quorate::tools {

// Takes the fields "ttl_ms" and "ttl", each empty if it is missing. Returns 0 if the key does not
// expire. A "ttl" alone is an error if it may set an expiry, because its unit is unknown.
Parsed<std::chrono::milliseconds> ParseRecordTtl(std::string_view ttl_ms,
                                                 std::string_view ttl = "");

}  // namespace quorate::tools
