// The oldest release whose nodes this library can use.
#pragma once

#include <cstdint>
#include <string_view>

#include "client/proto/wire.pb.h"

namespace quorate::internal {

// The previous release, and its feature and scan versions.
inline constexpr std::string_view kMinNodeRelease = "0.21.0";
inline constexpr std::uint32_t kMinNodeFeatureVersion = 22;
inline constexpr std::uint32_t kMinNodeScanVersion = 2;

// Both fields describe the node's release. The cluster's feature version does not count, because a
// node reports a lower one while it starts, joins or replays an old log. Release 0.20.0 differs
// from 0.21.0 only in its scan version.
inline bool IsSupportedRelease(const wire::HelloReply& hello) {
  return hello.feature_version() >= kMinNodeFeatureVersion &&
         hello.scan_version() >= kMinNodeScanVersion;
}

inline bool AnnouncesDescendingScans(const wire::HelloReply& hello) {
  constexpr std::uint32_t kFirstScanVersion = 3;
  return hello.scan_version() >= kFirstScanVersion;
}

}  // namespace quorate::internal
