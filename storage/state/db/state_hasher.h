// Executes Verify commands: hashes views of the database on a background thread at a bounded rate.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>

#include "client/common/mutex.h"
#include "storage/state/db/database_view.h"
#include "storage/state/state_digest.h"

namespace quorate::storage {

// The newest check runs first, so an operator's request never waits for a periodic check or for
// one that is replayed from the log. Each unfinished check keeps up to two layers in memory, so
// the oldest one fails when more than three are unfinished. Thread-safe.
class StateHasher {
 public:
  // A rate of 0 means unlimited.
  explicit StateHasher(std::uint64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  // Hashes the names [first, last) of `view`, which must not expire. Does not wait.
  void Start(std::unique_ptr<const DatabaseView> view, std::string first, std::string last);
  std::shared_ptr<const StateDigests> digests() const;

 private:
  class Check;

  void Run(const std::stop_token& stop);
  void Publish(StateDigest digest) QUORATE_REQUIRES(mutex_);

  const std::uint64_t bytes_per_second_;
  mutable Mutex mutex_;
  std::condition_variable_any started_;
  std::deque<std::shared_ptr<Check>> unfinished_ QUORATE_GUARDED_BY(mutex_);  // oldest first
  std::shared_ptr<const StateDigests> digests_ QUORATE_GUARDED_BY(mutex_) =
      std::make_shared<StateDigests>();
  std::jthread thread_ QUORATE_GUARDED_BY(mutex_);  // started by the first check
};

}  // namespace quorate::storage
