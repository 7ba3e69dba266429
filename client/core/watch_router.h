// Chooses the nodes for watches. A watch stays with its node while that node is fresh, reads have
// not found it to lag, and no other is clearly nearer. A stale watch asks each other node once, and
// reports trouble if none of them is fresh either.
#pragma once

#include <chrono>

#include "client/call/call.h"
#include "client/call/watch_state.h"
#include "client/core/call_scheduler.h"
#include "client/net/node_selector.h"
#include "client/net/node_table.h"

namespace quorate::internal {

// Any method may end its call, so the caller must not use the call afterwards. Used only on the
// client's loop.
class WatchRouter {
 public:
  // The steps that watches share with other calls.
  class Host {
   public:
    virtual ~Host() = default;

    virtual void RouteTo(Call& call, Node& node, TimePoint now) = 0;
    virtual void RoutePinned(Call& call, TimePoint now) = 0;
    virtual void OnNoNodeAvailable(Call& call, TimePoint now) = 0;
    // Stops waiting for the call's attempt, and suspects its node.
    virtual void LeaveSilentNode(Call& call, TimePoint now) = 0;
    virtual void Fail(Call& call, Error error) = 0;
    virtual void CompleteWatch(Call& call, ChangePage page) = 0;
  };

  // All arguments must outlive the router.
  WatchRouter(NodeTable& nodes, NodeSelector& selector, CallScheduler& scheduler, Host& host)
      : nodes_(nodes), selector_(selector), scheduler_(scheduler), host_(host) {}

  void Route(Call& call, TimePoint now);
  // A node has answered the call, which has been released from its connection.
  void OnReply(Call& call, WatchReply reply, TimePoint now);
  // The call is in flight, and its reply is late or its node has been found to lag.
  void OnOverdue(Call& call, TimePoint now);

 private:
  bool ShouldLeave(const Node& node, TimePoint now);
  Node& ChooseFirst(std::chrono::milliseconds max_age, TimePoint now);
  Node* Choose(const Call& call, TimePoint now);
  void RestartRound(Call& call);
  void EndRound(Call& call, TimePoint now);
  void CompleteStale(Call& call, TimePoint now);

  NodeTable& nodes_;
  NodeSelector& selector_;
  CallScheduler& scheduler_;
  Host& host_;
  Node* watch_node_ = nullptr;  // where watches that are not pinned ask first
  bool displaced_ = false;      // they have left a lagging node, and will return to the nearest
};

}  // namespace quorate::internal
