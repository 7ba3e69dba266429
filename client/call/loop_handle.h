// Passes events to a client's loop: a cancellation, the loss of a lock, and the destruction of a
// RangeHold or of a session's last handle. They can happen on any thread, even after the client and
// its loop have been destroyed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/call/call_list.h"
#include "client/call/owning_process.h"
#include "client/call/pending_releases.h"
#include "client/call/stop_signal.h"
#include "client/call/strand.h"
#include "client/common/mutex.h"

namespace quorate::internal {

struct SessionState;

// Thread-safe. The target is always called from a posted handler, never from within a method.
class LoopHandle {
 public:
  // Receives the events on the loop.
  class Target {
   public:
    virtual ~Target() = default;

    virtual void Cancel(const CallList& calls) = 0;
    virtual void OnLockLost(const std::shared_ptr<SessionState>& session, std::string reason) = 0;
    // TakeAbandoned() has new sessions.
    virtual void EndAbandonedSessions() = 0;
    virtual void EndHold(std::uint64_t serial) = 0;
  };

  LoopHandle(Strand strand, std::weak_ptr<Target> target,
             std::shared_ptr<const OwningProcess> owner)
      : strand_(std::move(strand)), target_(std::move(target)), owner_(std::move(owner)) {}

  // An inherited client receives no events.
  bool inherited() const { return owner_->inherited(); }

  // Runs `work` on the loop. Does nothing after Close().
  void Post(std::function<void()> work);
  // Asks the client to end the calls of a cancellation. Does nothing after Close().
  void Cancel(std::shared_ptr<const CallList> calls);
  // Asks the client to end a session whose lock was lost. Does nothing after Close().
  void ReportLockLost(std::shared_ptr<SessionState> session, std::string reason);
  // Asks the client to release the writes that wait for a RangeHold. Does nothing after Close().
  void EndHold(std::uint64_t serial);
  // Asks the client to close a session whose last handle is gone.
  void Abandon(std::shared_ptr<SessionState> session);
  // Returns the sessions that were abandoned since the last call. Also works after Close().
  std::vector<std::shared_ptr<SessionState>> TakeAbandoned();
  // Whether this thread runs the loop. False after Close().
  bool OnLoopThread();
  // The loop is not used after this has returned.
  void Close();

  // Abandon() adds a release, which the caller of TakeAbandoned() removes.
  PendingReleases& releases() { return releases_; }
  // The signals of the client's handles follow this one.
  const std::shared_ptr<StopSignal>& stop_signal() const { return stop_signal_; }

 private:
  Mutex mutex_;
  bool closed_ QUORATE_GUARDED_BY(mutex_) = false;
  const Strand strand_;
  PendingReleases releases_;
  const std::shared_ptr<StopSignal> stop_signal_ = std::make_shared<StopSignal>();
  const std::weak_ptr<Target> target_;
  const std::shared_ptr<const OwningProcess> owner_;
  std::vector<std::shared_ptr<SessionState>> abandoned_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate::internal
