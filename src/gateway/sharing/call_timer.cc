#include "src/gateway/sharing/call_timer.h"

#include <chrono>
#include <utility>

namespace quorate::gateway {
namespace {

// Such a call is reported even without a wait, because it may have spent its time where no native
// request shows it: on an election, a connection or a password check.
constexpr std::chrono::milliseconds kLongCall{250};

}  // namespace

void CallTimer::Start(CallInbox* inbox, std::string_view port, std::string_view request_id,
                      Clock::time_point arrived) {
  inbox_ = inbox;
  report_.port = port;
  report_.request_id.Assign(request_id);
  report_.arrived = arrived;
}

void CallTimer::SetCaller(const ConnectionUsage& usage,
                          std::shared_ptr<const std::string> accepted_user) {
  accepted_user_ = std::move(accepted_user);
  report_.user.Assign(usage.user);
  report_.previous_ended = usage.replied_before_input;
}

void CallTimer::SetSubject(std::string_view operation, std::string_view key) {
  report_.operation = operation;
  report_.key.Assign(key);
}

void CallTimer::Stop(Clock::time_point now) {
  if (!is_stopped()) report_.ended = now;
}

void CallTimer::SetOutcome(const HttpRequest& request, CallReport::Outcome outcome) {
  report_.outcome = outcome;
  report_.waits.queue += request.waits.queue;
  report_.waits.memory += request.waits.memory;
  if (is_stopped() && request.usage != nullptr) request.usage->replied_at = report_.ended;
  if (!is_active() || (is_stopped() && !WasDelayed())) return;
  report_.traceparent.Assign(request.Header("traceparent"));
}

void CallTimer::Report() {
  if (accepted_user_ != nullptr) report_.user.Assign(*accepted_user_);
  if (is_active() && WasDelayed()) inbox_->Add(report_);
  inbox_ = nullptr;
}

bool CallTimer::WasDelayed() const {
  return report_.waits.queue + report_.waits.memory > Clock::duration() ||
         report_.ended - report_.arrived >= kLongCall || !inbox_->IsCalmAt(report_.arrived);
}

}  // namespace quorate::gateway
