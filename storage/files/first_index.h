// The log index at which a cluster that is restored from a backup begins.
//
// It must not reuse an index that an earlier incarnation has assigned after the backup. The first
// index therefore follows the clock, which gains indexes faster than a cluster writes. It does not
// depend on the backup, so a later restore starts higher whichever backup it uses. The long rule
// outruns any cluster, and the short rule has indexes of 14 digits.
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

// The reading of a clock that starts in 2020, and gains `step` evenly during each `period`.
inline raft::Index IndexClockAt(std::chrono::system_clock::time_point time, raft::Index step,
                                std::chrono::microseconds period) {
  constexpr std::chrono::sys_days kEpoch = std::chrono::year(2020) / 1 / 1;
  const auto since_epoch = std::chrono::floor<std::chrono::microseconds>(time - kEpoch);
  const auto elapsed = static_cast<raft::Index>(std::max<std::int64_t>(since_epoch.count(), 0));
  const auto length = static_cast<raft::Index>(period.count());
  return elapsed / length * step + elapsed % length * step / length;
}

inline raft::Index ShortIndexAt(std::chrono::system_clock::time_point time) {
  return IndexClockAt(time, kShortIndexesPerSecond, std::chrono::seconds(1));
}

inline raft::Index LongIndexAt(std::chrono::system_clock::time_point time) {
  return IndexClockAt(time, raft::kHistoryIndexes, std::chrono::minutes(1));
}

// Returns at least `lowest`, and `by_clock` once that is well above it. Until then the result still
// rises with the clock, although more slowly, so that two restores do not start at the same index.
inline raft::Index RisingFrom(raft::Index lowest, raft::Index by_clock) {
  constexpr raft::Index kSpan = raft::kHistoryIndexes;
  const raft::Index end = lowest + kSpan;
  return by_clock >= end ? by_clock : lowest + kSpan * kSpan / (kSpan + end - by_clock);
}

// Data that has long indexes already, or is about to, cannot follow the short rule.
inline raft::Index ClockIndexAfter(raft::Index used, bool short_rule,
                                   std::chrono::system_clock::time_point time) {
  const bool fits = used + 2 * raft::kHistoryIndexes < kFirstLongIndex;
  return short_rule && fits ? ShortIndexAt(time) : LongIndexAt(time);
}

// If the backup is ahead of the clock, its cluster's later writes are too, so they get a margin.
inline raft::Index FirstIndexAfterRestore(raft::Index last_index,
                                          std::chrono::system_clock::time_point time,
                                          bool short_rule) {
  const raft::Index by_clock = ClockIndexAfter(last_index, short_rule, time);
  if (by_clock > last_index) return by_clock;
  return RisingFrom(last_index + raft::kHistoryIndexes, by_clock);
}

inline raft::Index FirstIndexAfterConversion(raft::Index etcd_revision,
                                             std::chrono::system_clock::time_point time,
                                             bool short_rule = true) {
  constexpr raft::Index kMinJump = 1'000'000'000;  // src/etcd_api/watch/delivery.cc relies on it
  const raft::Index lowest = etcd_revision + kMinJump;
  return RisingFrom(lowest, ClockIndexAfter(lowest, short_rule, time));
}

}  // namespace quorate::storage
