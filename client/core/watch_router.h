// Chooses the nodes for watches. A watch stays with its node while that node is fresh, reads have
// not found it to lag, and no other is clearly nearer. A stale watch asks each other node once, and
// reports trouble if none of them is fresh either.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>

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
    virtual void Fail(Call& call, Error error) = 0;
    virtual void CompleteWatch(Call& call, ChangePage page) = 0;
  };

  // All arguments must outlive the router.
  WatchRouter(NodeTable& nodes, NodeSelector& selector, CallScheduler& scheduler, Host& host)
      : nodes_(nodes), selector_(selector), scheduler_(scheduler), host_(host) {}

  void Route(Call& call, TimePoint now);
  // A node has answered the attempt, which has been released from its connection.
  void OnReply(const CallAttempt& ended, WatchReply reply, TimePoint now);
  // Moves a call in flight if reads have found its node to lag, and returns whether it did.
  bool FollowReads(Call& call, TimePoint now);

 private:
  bool ShouldLeave(const Node& node, TimePoint now);
  Node& ChooseFirst(std::chrono::milliseconds max_age, TimePoint now);
  Node* Choose(const Call& call, TimePoint now);
  void RememberSlowPage(const Call& call);
  void RecallSlowPage(Call& call);
  void RestartRound(Call& call);
  void EndRound(Call& call, TimePoint now);
  void CompleteStale(Call& call, TimePoint now);

  NodeTable& nodes_;
  NodeSelector& selector_;
  CallScheduler& scheduler_;
  Host& host_;
  Node* watch_node_ = nullptr;  // where watches that are not pinned ask first
  // A call reports trouble in time, even if its page is only slow. The caller's next call for that
  // page takes its entry, and waits longer. An entry changes nothing else, so it may be outdated.
  std::map<std::size_t, std::chrono::milliseconds> slow_pages_;  // by a hash of range and position
};

}  // namespace quorate::internal
