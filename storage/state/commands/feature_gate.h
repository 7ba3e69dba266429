// Marks code outside the state machine that depends on the cluster's feature version.
#pragma once

#include <cstdint>

#include "raft/types.h"
#include "storage/state/commands/features.h"

namespace quorate::storage {

// Returns kVersion, a constant of storage::feature, to compare with the cluster's feature version.
// Once raft::kMinFeatureVersion reaches it, each such call fails to compile.
template <std::uint32_t kVersion>
constexpr std::uint32_t FeatureGate() {
  static_assert(kVersion > raft::kMinFeatureVersion,
                "every cluster has this feature: delete the gate, and the code for its absence");
  return kVersion;
}

}  // namespace quorate::storage
