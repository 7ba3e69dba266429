// Lets pending releases continue briefly after their client is closed, so that a lock does not stay
// taken until its session expires.
#pragma once

#include <boost/asio/steady_timer.hpp>
#include <functional>

#include "client/call/call.h"
#include "client/call/call_reporter.h"
#include "client/call/strand.h"
#include "client/core/call_scheduler.h"

namespace quorate::internal {

// Used only on the client's loop.
class ReleaseFinisher {
 public:
  // All arguments must outlive this object.
  ReleaseFinisher(const Strand& strand, CallScheduler& scheduler, const CallReporter& reporter)
      : strand_(strand), scheduler_(scheduler), reporter_(reporter), timer_(strand.executor()) {}

  // Detaches the scheduler's releases from their callers, who get kClosed. Returns false if there
  // are none. Otherwise `done` runs once the scheduler is empty, or after kMaxReleaseTime.
  bool Start(std::function<void()> done);
  // Schedules another attempt of a detached call. Returns false if the error ends the call.
  bool Retry(Call& call, const Error& error);
  // The call has left the scheduler.
  void OnCallEnded(const Call& call) {
    if (call.detached && scheduler_.empty()) timer_.cancel();
  }

 private:
  void Detach(Call& call, TimePoint deadline);

  const Strand& strand_;
  CallScheduler& scheduler_;
  const CallReporter& reporter_;
  boost::asio::steady_timer timer_;
};

}  // namespace quorate::internal
