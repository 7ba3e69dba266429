// The background work of a client's locks.
#pragma once

#include <boost/asio/steady_timer.hpp>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "client/call/call.h"
#include "client/call/callback_gate.h"
#include "quorate/session.h"

namespace quorate::internal {

// Tells a holder when its lock key is deleted or overwritten. Each key is followed only after a
// short delay, so a brief hold costs no request. Thread-safe, except for Stop().
class LockMonitor : public std::enable_shared_from_this<LockMonitor> {
 public:
  explicit LockMonitor(const std::shared_ptr<Core>& core);

  // Follows the key until the session is lost or its last handle is gone.
  void Add(const Session& session, std::string key, std::uint64_t fencing_token);
  // Makes the callback end when the client is closed, as that of an opened session does.
  void AddClientGate(Callback<void()>& callback) const { AddGate(callback, client_gate_); }
  bool client_closed() const { return client_gate_->closed(); }
  // Executes a transaction whose result is not needed.
  void ExecuteInBackground(CallPtr transaction) const;
  // Cancels the timer, which would keep the loop running. Must be called on the loop.
  void Stop();

 private:
  struct HeldLock {
    std::weak_ptr<SessionState> session;
    std::string key;
    std::uint64_t revision = 0;
    TimePoint follow_at;
  };

  void Schedule(HeldLock lock);
  void ArmTimer();
  void OnTimer();
  void Follow(const HeldLock& lock);
  // Returns false if the lock needs no more attention.
  bool CheckKey(HeldLock& lock, const std::vector<Item>& items) const;

  const std::weak_ptr<Core> core_;
  const CallbackGatePtr client_gate_;
  // These are used only on the loop.
  boost::asio::steady_timer timer_;
  std::deque<HeldLock> new_locks_;  // the timer is armed unless this is empty
  bool stopped_ = false;
};

}  // namespace quorate::internal
