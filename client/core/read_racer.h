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

  // The call waits for a reply or a handshake. If the plan names a node, the call's attempt has
  // been set aside, and the caller must send it to that node.
  Plan StartIfDue(Call& call, TimePoint now);

  // The call's current attempt has succeeded. These two return the node that has proved to be too
  // slow, or null.
  Node* OnAnswered(Call& call, TimePoint now) {
    const auto took = now - call.attempt.sent_at;
    if (call.route.race != nullptr || took >= kMinRaceDelay) return OnLateAnswer(call, now);
    limiter_.OnReadEnded(took, kMinRaceDelay, now);
    return nullptr;
  }
  // The call or its SLA step has run out of time at RouteProgress::last_node.
  Node* OnTimedOut(const Call& call, TimePoint now);

  // Whether all recent reads were answered promptly, by some node.
  bool is_calm(TimePoint now) const { return limiter_.is_calm(now); }

 private:
  Node* OnLateAnswer(Call& call, TimePoint now);
  std::uint64_t UnsuitableNodes(const Call& call) const;
  Node* ChooseExcept(const Call& call, std::uint64_t avoid, TimePoint now) const;
  Node* ChooseRival(const Call& call, TimePoint now) const;
  TimePoint DueTime(const Call& call, const Node& other) const;

  const NodeTable& nodes_;
  const NodeSelector& selector_;
  RaceLimiter limiter_;
};

}  // namespace quorate::internal
