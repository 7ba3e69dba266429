// Times one call on the HTTP or etcd port, and reports it once if it may have been delayed.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "src/gateway/message/call_inbox.h"
#include "src/gateway/message/message.h"

namespace quorate::gateway {

class CallTimer {
 public:
  using Clock = Waits::Clock;

  // Nothing is reported if `inbox` is null. `port` is a literal.
  void Start(CallInbox* inbox, std::string_view port, std::string_view request_id,
             Clock::time_point arrived);
  // Call it once the caller is identified, and the request's connection is charged to its user.
  // If its password is still being verified, `accepted_user` names the user once that has
  // succeeded.
  void SetCaller(const ConnectionUsage& usage, std::shared_ptr<const std::string> accepted_user);
  // `operation` is a literal. A call without one, such as a watch, is not reported.
  void SetSubject(std::string_view operation, std::string_view key);
  void MarkOpenEnded() { report_.is_open_ended = true; }
  // Only the first call counts, so work that continues after the caller has left is not timed.
  void Stop(Clock::time_point now);
  // Copies what the report needs from the request. If the reply is streamed, Stop() comes later.
  void SetOutcome(const HttpRequest& request, CallReport::Outcome outcome);
  // Call it after Stop(). Only the first call counts.
  void Report();

  // For the waits of a streamed reply, whose request is no longer valid.
  Waits& later_waits() { return report_.waits; }
  bool is_active() const { return inbox_ != nullptr && !report_.operation.empty(); }

 private:
  bool is_stopped() const { return report_.ended != Clock::time_point(); }
  bool WasDelayed() const;

  CallInbox* inbox_ = nullptr;
  CallReport report_;
  std::shared_ptr<const std::string> accepted_user_;
};

}  // namespace quorate::gateway
