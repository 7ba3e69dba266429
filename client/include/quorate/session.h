// Sessions: exactly-once writes, and keys that go when their owner does.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace quorate {

namespace internal {
class CallbackGate;
struct SessionState;
}  // namespace internal

struct SessionOptions {
  // Without a sign of life for this long, by the cluster's own clock, the session ends. 1 s to 1 h.
  // The client library keeps it alive while the Client lives and anybody has a handle.
  std::chrono::milliseconds ttl{30'000};
  // Writes take effect in the order in which they were asked for: each waits for the one before it
  // to be answered. After one that ended as ErrorClass::kUnknown, later ones are executed only if
  // it was; else they fail with kOutOfOrder, and another session must be opened. Without `ordered`,
  // only the writes of one key keep their order (docs/concepts/writes-and-sessions.md).
  bool ordered = false;
  // Called on the loop, at most once, when the session is known to have ended, or could not be kept
  // for its whole ttl: from then on somebody else may hold what was attached to it. The client
  // then rejects new writes in the session, and closes it as soon as the cluster answers.
  std::function<void()> on_lost{};

  SessionOptions& Ttl(std::chrono::milliseconds value) { return ttl = value, *this; }
  SessionOptions& Ordered(bool value = true) { return ordered = value, *this; }
  SessionOptions& OnLost(std::function<void()> value) { return on_lost = std::move(value), *this; }
};

// A handle, of one Client; copies are the same session, and it ends with the last of them (calls
// that are under way have their own), as with Client::CloseSession(). At most 1,024 writes of a
// session may be outstanding, counted from the oldest that has not ended: more fail with
// kOverloaded. Default-constructed: none. Thread-safe.
//
// No on_lost begins after the program's last copy is destroyed. Outside callbacks, that destructor
// waits up to a second for one that is running.
class Session {
 public:
  Session() = default;

  explicit operator bool() const { return state_ != nullptr; }
  std::uint64_t id() const;  // in the cluster; 0: none
  // It may have ended: the client could not keep it for its whole ttl, or a node said that it has
  // expired. Also true for the session() of a Lock that holds no lock.
  bool lost() const;
  // Ends on_lost for all copies, and empties this handle as an assignment does. Outside callbacks,
  // it first waits without a limit for a running on_lost.
  void StopAndWait();

 private:
  friend class Client;
  friend class Lock;
  friend struct internal::SessionState;
  friend const std::shared_ptr<internal::SessionState>& StateOf(const Session& session);
  explicit Session(std::shared_ptr<internal::SessionState> state) : state_(std::move(state)) {}
  struct OfLock {};
  constexpr explicit Session(OfLock /*tag*/) noexcept : of_lock_(true) {}

  std::shared_ptr<internal::SessionState> state_;
  // Null without on_lost, and in the copies that outstanding calls hold.
  std::shared_ptr<internal::CallbackGate> subscription_;
  // Without `state_`, the handle then stands for a released lock instead of no session.
  bool of_lock_ = false;
};

}  // namespace quorate
