// How Cancellation::Cancel(), which any thread may call at any time, reaches the calls of a client.
#pragma once

#include <atomic>
#include <forward_list>
#include <functional>
#include <memory>
#include <mutex>

#include "client/call/call_list.h"
#include "client/call/loop_handle.h"
#include "quorate/options.h"

namespace quorate {

struct Cancellation::State {
  struct Subscriber {
    std::shared_ptr<internal::LoopHandle> client;
    internal::CallList calls;  // used only on that client's loop
  };

  // Returns the list of the client's calls that Cancel() will end, or null if it is too late.
  internal::CallList* Subscribe(const std::shared_ptr<internal::LoopHandle>& client);

  // No call sends a further attempt. Unlike with Cancel(), an attempt in flight still gets its
  // reply, so the caller learns the outcome and knows when the node's work has ended.
  std::atomic<bool> stops_attempts = false;
  // For an operation that waits without a call. It is set before Cancel() can be called.
  std::function<void()> on_cancel;

  std::mutex mutex;
  bool cancelled = false;
  std::forward_list<Subscriber> subscribers;  // constant once `cancelled` is set
};

namespace internal {

// `cancellation` must come from Cancellation::Make().
inline void StopAttempts(const Cancellation& cancellation) {
  cancellation.state()->stops_attempts = true;
}

}  // namespace internal
}  // namespace quorate
