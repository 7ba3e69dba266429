// The log index at which a cluster that is restored from a backup begins.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "raft/raft.h"

namespace quorate::storage {

inline constexpr raft::Index kConvertedIndexesPerSecond = 1 << 16;

inline raft::Index SecondsSince2020(std::chrono::system_clock::time_point time) {
  constexpr std::chrono::sys_days kEpoch = std::chrono::year(2020) / 1 / 1;
  const auto elapsed = std::chrono::floor<std::chrono::seconds>(time - kEpoch);
  return static_cast<raft::Index>(std::max<std::int64_t>(elapsed.count(), 0));
}

// A restored cluster must not reuse an index that the original may have assigned after the backup.
// The first index therefore grows with the current minute, faster than any cluster can write.
inline raft::Index FirstIndexAfterRestore(std::chrono::system_clock::time_point time) {
  return SecondsSince2020(time) / 60 * raft::kHistoryIndexes;
}

// After a conversion from etcd it grows more slowly, and has 14 digits until 2068. Some etcd
// clients round longer numbers, such as those that use Lua's JSON encoder.
inline raft::Index FirstIndexAfterConversion(raft::Index etcd_revision,
                                             std::chrono::system_clock::time_point time) {
  constexpr raft::Index kFifteenDigits = 100'000'000'000'000;
  constexpr raft::Index kMinJump = 1'000'000'000;  // src/etcd_api/watch/delivery.cc relies on it
  const raft::Index lowest = etcd_revision + kMinJump;
  return std::max(lowest, lowest < kFifteenDigits
                              ? SecondsSince2020(time) * kConvertedIndexesPerSecond
                              : FirstIndexAfterRestore(time));
}

}  // namespace quorate::storage
