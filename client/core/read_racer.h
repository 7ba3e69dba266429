// Decides when a slow read also asks another node, and which one.
//
// A node that lags, or whose disk hangs, still answers pings. Only a read shows that it is sick.
#pragma once

#include <chrono>
#include <cstdint>

#include "client/call/call.h"
#include "client/net/node_selector.h"
#include "client/net/node_table.h"
#include "client/retry/race_limiter.h"

namespace quorate::internal {

// No read asks another node sooner. A healthy node of the same site needs a tenth of this.
inline constexpr std::chrono::milliseconds kMinRaceDelay{10};

// The methods take only calls with RouteProgress::may_race. Used only on the client's loop.
class ReadRacer {
 public:
  struct Plan {
    Node* node = nullptr;    // to ask now
    TimePoint next_check{};  // if there is none
  };

  // Both arguments must outlive the racer.
  ReadRacer(const NodeTable& nodes, const NodeSelector& selector)
      : nodes_(nodes), selector_(selector) {}

  // The call waits for a reply or a handshake. If the plan names a node, the caller must add an
  // attempt there.
  Plan StartIfDue(Call& call, TimePoint now);

  // These two return the node that has proved to be too slow, or null. A valid answer ends the
  // other attempts of its call.
  Node* OnAnswered(const CallAttempt& attempt, TimePoint now) {
    const auto took = now - attempt.sent_at;
    const bool raced = attempt.call->route.raced_from != nullptr;
    if (raced || took >= kMinRaceDelay) return OnLateAnswer(attempt, now);
    limiter_.OnReadEnded(took, kMinRaceDelay, now);
    return nullptr;
  }
  // The call or its SLA step has run out of time, and this was its latest attempt.
  Node* OnTimedOut(const CallAttempt& attempt, TimePoint now);

  // Whether all recent reads were answered promptly, by some node.
  bool is_calm(TimePoint now) const { return limiter_.is_calm(now); }

 private:
  Node* OnLateAnswer(const CallAttempt& attempt, TimePoint now);
  std::uint64_t UnsuitableNodes(const Call& call) const;
  Node* ChooseExcept(const Call& call, std::uint64_t avoid, TimePoint now) const;
  Node* ChooseRival(const Call& call, TimePoint now) const;
  TimePoint DueTime(const Call& call, const Node& other) const;

  const NodeTable& nodes_;
  const NodeSelector& selector_;
  RaceLimiter limiter_;
};

}  // namespace quorate::internal
