// Decides when a call that waits for a reply or a handshake makes its next attempt.
//
// A read that may race adds an attempt as soon as its node is unusually slow. Apart from that, all
// calls follow one rule: a call leaves its node once the answer is overdue, unless the node shows
// that it may still answer. A write that is not safe to repeat is overdue only once it is
// WriteProgress::urgent, and then fails instead, once another node leads.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "client/call/call.h"
#include "client/core/read_racer.h"
#include "client/net/connection_pool.h"
#include "client/net/node_surveyor.h"
#include "client/net/node_table.h"

namespace quorate::internal {

struct NextAttempt {
  enum class Action : std::uint8_t {
    kWait,   // plan again at `check_at`
    kAdd,    // also ask `node`
    kLeave,  // stop waiting for RouteProgress::last_node, and choose a node again
    kFail,   // stop waiting for it, and report an unknown outcome
  };

  Action action = Action::kWait;
  TimePoint check_at{};
  Node* node = nullptr;
};

// A distant node is not suspected before it has had this much time to reply.
inline std::chrono::nanoseconds TimeToReply(const Node& node) {
  return 2 * (node.round_trip.value() + node.confirmation.value_or(std::chrono::nanoseconds(0)));
}

// Each call must be connecting or in flight, and RouteProgress::last_node must be the node of its
// handshake, or else of its latest attempt. Used only on the client's loop.
class AttemptPlanner {
 public:
  // All references must outlive the planner.
  AttemptPlanner(NodeTable& nodes, ConnectionPool& pool, NodeSurveyor& surveyor, ReadRacer& racer,
                 std::chrono::milliseconds dial_timeout)
      : nodes_(nodes),
        pool_(pool),
        surveyor_(surveyor),
        racer_(racer),
        dial_timeout_(dial_timeout) {}

  // When a call that has just begun to wait needs Plan(). Returns the maximum if it never does.
  TimePoint FirstCheck(const Call& call, TimePoint now) const {
    if (!call.route.may_race || nodes_.nodes().size() == 1) return OverdueAt(call, now);
    return call.connecting() ? std::min(now + kMinRaceDelay, OverdueAt(call, now))
                             : now + kMinRaceDelay;
  }
  // May be called at any time. It sends pings and records evidence, but changes no attempt.
  NextAttempt Plan(Call& call, TimePoint now);
  // The call or its SLA step has run out of time in flight.
  void OnTimedOut(const Call& call, TimePoint now);

 private:
  TimePoint OverdueAt(const Call& call, TimePoint now) const;
  TimePoint HandshakeOverdueAt(const Call& call) const;
  bool IsPatientDial(const Call& call) const;
  bool MayStillAnswer(const Call& call, TimePoint now);
  // Returns false if the call has nowhere else to go.
  bool GiveUpNode(Call& call, TimePoint now);

  NodeTable& nodes_;
  ConnectionPool& pool_;
  NodeSurveyor& surveyor_;
  ReadRacer& racer_;
  const std::chrono::milliseconds dial_timeout_;
};

}  // namespace quorate::internal
