#include "client/core/write_lane.h"

#include "client/common/invariant.h"
#include "client/core/attempt_planner.h"

namespace quorate::internal {

namespace {

// A node rejects a write promptly. One that stays unanswered for this long, beyond the time for the
// distance, was accepted or has an unknown outcome, and must not hold up the writes of other keys.
constexpr std::chrono::milliseconds kMaxWaitForReplies{200};

}  // namespace

// Only the first failure in a run is news.
void WriteLane::OnFailed(const Call& sent, bool overloaded) {
  QUORATE_CLIENT_ASSERT(sent.write.run != run_ || unanswered_ > 0,
                        "a lane counts each unanswered write of its run");
  if (Follows(sent)) {
    Narrow(/*probing=*/!overloaded);
    stopped_ = true;
  }
  StopAwaiting(sent);
}

TimePoint WriteLane::EndOfWait(const Call& next, TimePoint now) {
  if (node_->ready() && node_->connection->silent()) return now;
  const TimePoint since = blocked_since_.value_or(now);
  blocked_since_ = since;
  return since + std::min<std::chrono::nanoseconds>(kMaxWaitForReplies + TimeToReply(*node_),
                                                    (next.times.deadline - since) / 3);
}

void WriteLane::AbandonRun() {
  ++run_;
  unanswered_ = 0;
  blocked_since_.reset();
}

}  // namespace quorate::internal
