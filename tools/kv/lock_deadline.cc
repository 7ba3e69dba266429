#include "tools/kv/lock_deadline.h"

#include <chrono>

#include "client/call/session.h"

namespace quorate::tools {
namespace {

// The client gives a session up a twentieth of its TTL before it can expire. The command gets half
// of that time. An earlier SIGTERM would end commands whose lock could have survived a failover.
internal::BootTime KillTimeOf(const Lock& lock) {
  const internal::SessionState& session = *StateOf(lock.session());
  const internal::BootTime given_up_at{std::chrono::nanoseconds(session.safe_until.load())};
  return given_up_at + (session.options.ttl / 40);
}

}  // namespace

LockDeadline::LockDeadline(const Lock& lock) : lock_(lock), kill_at_(KillTimeOf(lock)) {}

// A renewal counts only if it precedes the loss, because the client closes a lost session.
bool LockDeadline::Lost() {
  const internal::BootTime kill_at = KillTimeOf(lock_);
  lost_ = lost_ || lock_.lost();
  if (!lost_) kill_at_ = kill_at;
  return lost_;
}

bool LockDeadline::ExpiryIsNear() {
  return Lost() && internal::BootClock::now() >= kill_at_;
}

}  // namespace quorate::tools
