// Reads the remaining time of the leases in a page of keys, which has only their IDs.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "quorate/client.h"

namespace quorate::tools {

// By lease ID. A lease that has ended has no time.
using LeaseTimes = std::map<std::uint64_t, std::optional<std::chrono::milliseconds>>;

// After an error, `times` has the leases that could be read.
Result<void> ReadLeaseTimes(Client& client, const ScanPage& page, const ReadOptions& options,
                            LeaseTimes& times);

}  // namespace quorate::tools
