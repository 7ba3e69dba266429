// The log index at which a cluster that is restored from a backup begins.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "raft/raft.h"

namespace quorate::storage {

// Some etcd clients round numbers of 15 digits, such as those that use Lua's JSON encoder.
inline constexpr raft::Index kFirstLongIndex = 100'000'000'000'000;
// At this rate, indexes keep 14 digits until 2068.
inline constexpr raft::Index kShortIndexesPerSecond = 1 << 16;

inline raft::Index SecondsSince2020(std::chrono::system_clock::time_point time) {
  constexpr std::chrono::sys_days kEpoch = std::chrono::year(2020) / 1 / 1;
  const auto elapsed = std::chrono::floor<std::chrono::seconds>(time - kEpoch);
  return static_cast<raft::Index>(std::max<std::int64_t>(elapsed.count(), 0));
}

inline raft::Index ShortIndexAt(std::chrono::system_clock::time_point time) {
  return SecondsSince2020(time) * kShortIndexesPerSecond;
}

// A restored cluster must not reuse an index that the original may have assigned after the backup.
// The first index therefore grows with the current minute, faster than any cluster can write.
inline raft::Index FirstIndexAfterRestore(std::chrono::system_clock::time_point time) {
  return SecondsSince2020(time) / 60 * raft::kHistoryIndexes;
}

// After a conversion from etcd it grows more slowly, unless etcd's revision is already long.
inline raft::Index FirstIndexAfterConversion(raft::Index etcd_revision,
                                             std::chrono::system_clock::time_point time) {
  constexpr raft::Index kMinJump = 1'000'000'000;  // src/etcd_api/watch/delivery.cc relies on it
  const raft::Index lowest = etcd_revision + kMinJump;
  return std::max(lowest,
                  lowest < kFirstLongIndex ? ShortIndexAt(time) : FirstIndexAfterRestore(time));
}

// A restore with --short-revisions follows the clock of a conversion. It must also begin in a later
// block of indexes than the backup, which that clock enters only every 34 minutes. Until the clock
// has passed the whole next block, the result therefore lies within that block. It still rises with
// the time, so that two restores of one backup do not start at the same index.
inline raft::Index ShortFirstIndexAfterRestore(raft::Index last_index,
                                               std::chrono::system_clock::time_point time) {
  constexpr raft::Index kBlock = raft::kHistoryIndexes;
  const raft::Index next_block = (last_index / kBlock + 1) * kBlock;
  const raft::Index block_end = next_block + kBlock;
  if (block_end >= kFirstLongIndex) return FirstIndexAfterRestore(time);
  const raft::Index by_clock = ShortIndexAt(time);
  if (by_clock >= block_end) return by_clock;
  return next_block + kBlock * kBlock / (kBlock + block_end - by_clock);
}

}  // namespace quorate::storage
