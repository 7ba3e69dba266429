// Rejects data that a later release has written. This release would apply its log differently.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"

namespace quorate::storage {

// `data` names a file, a directory or the cluster.
inline Status ValidateFeatureVersion(const std::string& data, std::uint32_t version,
                                     std::uint32_t supported) {
  if (version <= supported) return {};
  return Fail(ErrorCode::kMismatch,
              data + " has feature version " + std::to_string(version) +
                  ", but this release supports only " + std::to_string(supported) +
                  ". Install the newer release again. To go back to this one, restore a backup "
                  "from before the upgrade on all nodes (docs/operations/upgrades.md)");
}

}  // namespace quorate::storage
