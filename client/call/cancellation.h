// How Cancellation::Cancel(), which any thread may call at any time, reaches the calls of a client.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <vector>

#include "client/call/loop_handle.h"
#include "quorate/options.h"

namespace quorate {

struct Cancellation::State {
  // False: it is cancelled already.
  bool Watch(const std::shared_ptr<internal::LoopHandle>& handle);

  // No call sends a further attempt. Unlike with Cancel(), an attempt in flight still gets its
  // reply, so the caller learns the outcome and knows when the node's work has ended.
  std::atomic<bool> stops_attempts = false;

  std::mutex mutex;
  bool cancelled = false;
  std::vector<std::shared_ptr<internal::LoopHandle>>
      handles;  // of the clients that have calls of it
};

namespace internal {

// `cancellation` must come from Cancellation::Make().
inline void StopAttempts(const Cancellation& cancellation) {
  cancellation.state()->stops_attempts = true;
}

}  // namespace internal
}  // namespace quorate
