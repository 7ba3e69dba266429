// The oldest release whose nodes this library can use.
#pragma once

#include <cstdint>
#include <string_view>

#include "client/proto/wire.pb.h"

namespace quorate::internal {

// The previous release, and its feature version.
inline constexpr std::string_view kMinNodeRelease = "0.22.0";
inline constexpr std::uint32_t kMinNodeFeatureVersion = 23;

// The cluster's feature version does not count, because a node reports a lower one while it starts,
// joins or replays an old log.
inline bool IsSupportedRelease(const wire::HelloReply& hello) {
  return hello.feature_version() >= kMinNodeFeatureVersion;
}

}  // namespace quorate::internal
