// A session makes writes exactly-once, and owns keys that are deleted when it ends.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "quorate/callback.h"

namespace quorate {

namespace internal {
struct SessionState;
}  // namespace internal

struct SessionOptions {
  // The session ends if the cluster receives no keep-alive for this long. 1 s to 1 h. The client
  // sends them in the background.
  std::chrono::milliseconds ttl{30'000};
  // Writes take effect in the order of their calls, because each waits for the reply to the one
  // before it. After an unknown outcome, later writes are executed only if that write was.
  // Otherwise they fail with kOutOfOrder, and the program must open another session. Without
  // `ordered`, only the writes of one key keep their order (docs/concepts/writes-and-sessions.md).
  bool ordered = false;
  // Called on the loop, at most once, when the session has ended or could not be kept alive for a
  // whole TTL. Other clients may then take over its keys. The client rejects new writes in the
  // session, and closes it as soon as the cluster answers.
  Callback<void()> on_lost{};

  SessionOptions& Ttl(std::chrono::milliseconds value) { return ttl = value, *this; }
  SessionOptions& Ordered(bool value = true) { return ordered = value, *this; }
  SessionOptions& OnLost(Callback<void()> value) { return on_lost = std::move(value), *this; }
};

// A handle from Client::OpenSession(), valid for that client. Copies refer to the same session. It
// is closed when the last copy is destroyed, and once no outstanding call and no lock uses it. At
// most 1,024 writes may be outstanding, counted from the oldest that has not ended. Further ones
// fail with kOverloaded. A default-constructed handle means "no session". Thread-safe.
//
// No on_lost begins after the program's last copy is destroyed. Outside callbacks, that destructor
// waits up to a second for one that is running.
class Session {
 public:
  Session() = default;
  Session(const Session&) = default;
  Session(Session&&) noexcept = default;
  // The old value ends as in the destructor, which stops the token before it closes the session.
  Session& operator=(Session other) noexcept {
    std::swap(state_, other.state_);
    std::swap(subscription_, other.subscription_);
    std::swap(of_lock_, other.of_lock_);
    return *this;
  }

  explicit operator bool() const { return state_ != nullptr; }
  std::uint64_t id() const;  // in the cluster; 0: none
  // True if the session may have ended: the client could not keep it alive for a whole TTL, or a
  // node has reported its expiry. Also true for the session() of a Lock that holds no lock.
  bool lost() const;
  // The token is stopped when the session is lost, no later than on_lost. It is also stopped by
  // CloseSession(), by Client::Close(), and when the program's last copy is destroyed. Pass it as
  // the `cancellation` of calls, or await it with Client::AsyncWaitForStop(). Stop callbacks run on
  // the client's loop or on the thread that ends the session, and must not block.
  std::stop_token stop_token() const;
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
  void RequestStop() const;

  std::shared_ptr<internal::SessionState> state_;
  // Its last copy stops the token and ends on_lost. Null in the copies that outstanding calls hold.
  std::shared_ptr<void> subscription_;
  // Without `state_`, the handle then stands for a released lock instead of no session.
  bool of_lock_ = false;
};

}  // namespace quorate
