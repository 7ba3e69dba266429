// Parses TTLs and expiry times.
#pragma once

#include <chrono>
#include <optional>
#include <string_view>

#include "client/common/parse.h"
#include "tools/import/record_sink.h"

namespace quorate::tools {

using FractionalSeconds = std::chrono::duration<double>;

// Takes the field "ttl_ms". Returns 0 if the key does not expire.
Parsed<std::chrono::milliseconds> ParseRecordTtl(std::string_view ttl_ms);

// Returns the Unix time of a text such as 2031-03-01T08:00:00.5+01:00. The zone is required.
std::optional<FractionalSeconds> ParseExpiryDate(std::string_view text);

// Gives the record the time that is `left`, up to the longest TTL. Returns false, after reporting
// that, if it has expired.
bool SetTimeLeft(FractionalSeconds left, Record& record, RecordSink& sink);

}  // namespace quorate::tools
