// Sends a client's writes in the order of their submission, also when they have to be sent again.
//
// A connection keeps the order, so writes to one node are pipelined without any wait. A write is
// held while an earlier one waits for an attempt, or is unanswered at another node.
//
// A node that rejects one write may accept the next. After a rejection, the writes therefore leave
// in rounds, each of which waits for the replies to the last. The rounds begin small, and end once
// a leader accepts writes and the backlog is gone.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <tuple>

#include "client/call/call.h"
#include "client/core/call_scheduler.h"
#include "client/net/node_table.h"

namespace quorate::internal {

// The methods that take a call ignore it if it has WriteTurn::kNone. A held write is woken through
// the scheduler, and must then be routed again. Used only on the client's loop.
class WriteOrder {
 public:
  explicit WriteOrder(CallScheduler& scheduler) : scheduler_(scheduler) {}

  // Returns whether the call may be sent to `node` now. Otherwise it is held.
  bool TakeTurn(Call& call, const Node& node, TimePoint now) {
    return call.write.turn == WriteTurn::kNone || TakeTurnInLane(LaneOf(call), call, node, now);
  }
  // The call has no attempt in flight, and waits for a node.
  void OnWaiting(Call& call);
  // The call's attempt has failed, and it will make another. `refusal` is null without a reply.
  void OnRetry(Call& call, const Error* refusal, TimePoint now);
  // The first write retries on behalf of the held ones, so it does that more often.
  std::chrono::nanoseconds Shorten(const Call& call, std::chrono::nanoseconds backoff);
  // The call makes no further attempt. If it was held, it gets the refusal that was the cause.
  void Remove(Call& call) {
    if (call.write.turn != WriteTurn::kNone) RemoveFromLane(LaneOf(call), call);
  }
  // Lets each held write find out by itself that no node is reachable.
  void WakeAll(TimePoint now);

 private:
  // A node tends to reject all writes of one kind or none: the operation, the session, and whether
  // the write is large.
  using Kind = std::tuple<std::string_view, const SessionState*, bool>;

  struct Recovery {
    TimePoint progress_at{};    // when the recovery began, or a write last ended in its turn
    bool seeks_leader = false;  // the latest failure concerned the node, and not its load
    // Of the current round. `credit` is at most `size`, and is 0 after a rejection.
    std::size_t size = 0;
    std::size_t credit = 0;  // the writes that it may still send
    std::size_t ended = 0;
    bool rejected = false;
    // The leader keeps rejecting the first write. Only `rejected_kinds` then wait behind it,
    // because a write of another kind may succeed, and may even be the remedy. It is never
    // set together with `seeks_leader`.
    bool stalled = false;
    std::set<Kind> rejected_kinds{};  // since `progress_at`
    std::optional<Error> obstacle{};  // the latest refusal, if it needs an operator
  };

  // The writes that are pinned to one node, or all others.
  struct Lane {
    // The writes that wait for an attempt, by Call::serial. Each is kOpen or kHeld, and has no
    // attempt in flight. The first one always has a wake time or awaits a handshake. It wakes its
    // successor when it leaves.
    std::map<std::uint64_t, Call*> unsent;
    // The number of kTaken writes of this generation, which all went to `node`. The generation
    // changes when their replies are no longer awaited. At 0, `blocked_since` is absent.
    std::size_t unanswered = 0;
    std::uint32_t generation = 0;
    const Node* node = nullptr;
    std::optional<TimePoint> blocked_since;  // by those writes, without a reply to any of them
    std::optional<Recovery> recovery;        // absent while no write is unsent or unanswered
  };

  static void AssertValid(const Lane& lane);
  static Kind KindOfWrite(const Call& call);
  static bool MayPass(const Lane& lane, const Call& call);
  static TimePoint EndOfWaitForReplies(Lane& lane, const Call& call, TimePoint now);
  static void StartRound(Lane& lane);

  Lane& LaneOf(const Call& call) { return call.node == 0 ? unpinned_ : pinned_[call.node]; }
  bool TakeTurnInLane(Lane& lane, Call& call, const Node& node, TimePoint now);
  void RemoveFromLane(Lane& lane, Call& call);
  void Hold(Lane& lane, Call& call, TimePoint until);
  bool StopAwaitingReply(Lane& lane, Call& call);
  void RecordRejection(Lane& lane, const Call& call, const Error& refusal, TimePoint now);
  void WakeFirst(const Lane& lane, TimePoint now);
  void WakeHeld(const Lane& lane, bool only_passing, TimePoint now);

  CallScheduler& scheduler_;
  Lane unpinned_;
  std::map<std::uint64_t, Lane> pinned_;  // by node id
};

}  // namespace quorate::internal
