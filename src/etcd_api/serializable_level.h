// The setting that chooses the read level of etcd's `serializable` reads.
#pragma once

#include <string_view>

#include "client/common/parse.h"
#include "quorate/level.h"

namespace quorate::etcd_api {

// Accepts "eventual", "bounded:DURATION", "strong" and "strong-local".
Parsed<Level> ParseSerializableLevel(std::string_view text);

}  // namespace quorate::etcd_api
