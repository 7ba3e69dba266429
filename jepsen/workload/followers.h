// Long-lived watchers, as applications have them: the library's Watch() and Mirror, each on one
// client that gets only the starting endpoints, and readers of HTTP event streams. Their
// progress is recorded as `follow` operations.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <vector>

#include "jepsen/workload/worker.h"

namespace quorate::workload {

// The time between two `follow` operations of one watcher.
inline constexpr std::chrono::milliseconds kFollowInterval{500};

// Reads the whole range and returns the token from which to watch, or an empty token on failure.
awaitable<Token> ScanAndStartWatch(Worker& worker, Range range);
// Appends the changes to a list in the form of jepsen/FORMAT.md.
void AppendChanges(const std::vector<KeyChange>& changes, Operation& list);

class Follower;

class Followers {
 public:
  Followers(Run& run, const Range& range);
  ~Followers();
  Followers(Followers&&) = delete;

  // Waits until all have reached the index, or long enough for the checker to find one that is
  // stuck. Meanwhile the worker's strong reads show that a majority is healthy.
  awaitable<void> AwaitIndex(Worker& worker, std::uint64_t index);

 private:
  awaitable<void> RecordPeriodically();
  bool IsAnyBefore(std::uint64_t index) const;

  Run& run_;
  std::vector<std::unique_ptr<Follower>> followers_;
};

}  // namespace quorate::workload
