// The /cluster document. docs/reference/diagnostics.md describes its fields.
#pragma once

#include <cstddef>
#include <string>

#include "src/http_api/console/collector.h"

namespace quorate::http_api {

// Runs the rules of `quorate doctor` on `data`, and includes each member's last `seconds` samples.
std::string FormatOverview(const ClusterData& data, std::size_t seconds);

}  // namespace quorate::http_api
