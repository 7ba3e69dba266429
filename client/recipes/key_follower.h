// Follows a few keys with a watch, or by polling where watches are unavailable.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "client/call/call.h"
#include "quorate/async_calls.h"

namespace quorate::internal {

// Decides when a recipe polls instead of watching. A watch fails if the user lacks the permission
// or has used up the quota.
class WatchFallback {
 public:
  bool polling() const { return Clock::now() < poll_until_; }
  void OnWatchFailed(const Error& error);

 private:
  TimePoint poll_until_{};
};

struct FollowedKeys {
  std::vector<std::string> keys{};  // one or two, close together in key order
  WatchOptions watch{};             // `from`, `previous` and `answer_at` are ignored
  std::chrono::milliseconds poll_interval{0};
  // Receives the keys that exist after each read and each log entry that changes them, and from
  // time to time without a change. Returns false to stop.
  std::function<bool(const std::vector<Item>& items)> on_items{};
  // Called when a read has failed. Returns false to stop with that error.
  std::function<bool(const Error& error)> on_error{};
};

// The result is the position reached. After compaction or a restore, the operation reads
// the keys again.
ComposedOperationPtr<Token> MakeKeyFollower(FollowedKeys followed);

}  // namespace quorate::internal
