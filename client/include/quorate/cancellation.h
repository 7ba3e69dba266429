// Ends calls before their deadline.
#pragma once

#include <memory>
#include <stop_token>

namespace quorate {

// The `cancellation` of a call's options. It is made from a std::stop_token, such as that of a
// std::jthread or of a Lock, or by Make():
//
//   client.Get("key", {.cancellation = lock->stop_token()});
//
// Any number of calls may share one. Once it is cancelled, its outstanding and later calls fail
// with kCancelled, whose class is kUnknown for a write that may have been sent. Connections and
// other calls are not affected. Copies refer to the same cancellation. Thread-safe.
class Cancellation {
 public:
  Cancellation() = default;  // cancels nothing
  // It is cancelled when the token is stopped.
  Cancellation(const std::stop_token& token);  // NOLINT(google-explicit-constructor)
  [[nodiscard]] static Cancellation Make();

  // Does not wait for the calls to end, and does not stop the token that this was made from.
  void Cancel() const;
  // A token that is stopped when this is cancelled.
  std::stop_token stop_token() const;
  // False if this can never be cancelled.
  explicit operator bool() const { return state_ != nullptr; }

  struct State;
  const std::shared_ptr<State>& state() const { return state_; }

 private:
  std::shared_ptr<State> state_;
};

}  // namespace quorate
