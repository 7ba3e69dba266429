// How Cancellation::Cancel(), which any thread may call at any time, reaches the calls of a client.
#pragma once

#include <atomic>
#include <forward_list>
#include <initializer_list>
#include <memory>
#include <mutex>
#include <stop_token>

#include "client/call/call_list.h"
#include "client/call/loop_handle.h"
#include "quorate/cancellation.h"

namespace quorate {

struct Cancellation::State {
  struct Subscriber {
    std::shared_ptr<internal::LoopHandle> client;
    internal::CallList calls;  // used only on that client's loop
  };

  // Cancels the state when a token is stopped.
  struct Trigger {
    void operator()() const;
    std::weak_ptr<State> state;
  };

  State() = default;
  State(const State&) = delete;
  State& operator=(const State&) = delete;
  ~State();

  // Returns the list of the client's calls that Cancel() will end, or null if it is too late.
  internal::CallList* Subscribe(const std::shared_ptr<internal::LoopHandle>& client);

  // No call sends a further attempt. Unlike with Cancel(), an attempt in flight still gets its
  // reply, so the caller learns the outcome and knows when the node's work has ended.
  std::atomic<bool> stops_attempts = false;
  std::forward_list<std::stop_callback<Trigger>> triggers;  // constant once the state is shared

  std::mutex mutex;
  bool cancelled = false;
  std::forward_list<Subscriber> subscribers;  // constant once `cancelled` is set
  std::stop_source source{std::nostopstate};  // made by the first call of stop_token()
};

namespace internal {

// Returns a Cancellation that is cancelled when any of the tokens is stopped.
Cancellation CancelledByAny(std::initializer_list<std::stop_token> tokens);

// `cancellation` must come from Cancellation::Make().
inline void StopAttempts(const Cancellation& cancellation) {
  cancellation.state()->stops_attempts = true;
}

}  // namespace internal
}  // namespace quorate
