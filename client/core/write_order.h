// Keeps a client's writes in order, also when they have to be sent again.
//
// 1. Writes leave a lane in their order, as a run that the node stops at its first rejection.
// 2. All writes share one lane, but while the leader keeps rejecting them, each WriteKind has its
//    own, because the leader may accept the others.
// 3. A write is parked while an earlier one with an overlapping scope is unfinished, unless it
//    would follow that one in the same run.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>

#include "client/call/call.h"
#include "client/call/write_scope.h"
#include "client/core/call_scheduler.h"
#include "client/core/write_index.h"
#include "client/core/write_lane.h"
#include "client/net/node_table.h"
#include "client/proto/write_stream.h"

namespace quorate::internal {

// Orders the writes that are pinned to one node, or all others. The methods after Admit() ignore a
// call that has WriteTurn::kNone. A write that has to wait is woken through the scheduler, and must
// then repeat its step. Used only on the client's loop.
class WriteOrder {
 public:
  WriteOrder(CallScheduler& scheduler, std::uint64_t node) : scheduler_(scheduler), node_(node) {}

  // Returns false while the write must wait for a RangeHold. It must not have a place in its
  // session before then, because the steps may need that session too.
  bool Admit(Call& call, TimePoint now);
  // Returns whether the call may be sent to `node` now, with WriteProgress::frame_flags.
  bool TakeTurn(Call& call, const Node& node, TimePoint now) {
    return call.write.turn == WriteTurn::kNone || TakeOrAwaitTurn(call, node, now);
  }
  // The call has no attempt in flight, and waits for a node.
  void OnWaiting(Call& call);
  // The call's attempt has failed, and it will make another. `refusal` is null without a reply.
  void OnRetry(Call& call, const Error* refusal, TimePoint now);
  // A lane's first write retries on behalf of the others, so it does that more often.
  std::chrono::nanoseconds Shorten(const Call& call, std::chrono::nanoseconds backoff) const;
  // The call makes no further attempt. If it was held, it gets the refusal that was the cause.
  void Remove(Call& call) {
    if (call.write.turn != WriteTurn::kNone) RemoveWrite(call);
  }

  // A write has begun to wait for the earlier ones of its ordered session.
  void OnQueuedInSession() { StartIndex(); }
  // Ignores a RangeHold of another order.
  void EndHold(std::uint64_t serial);
  void EndAllHolds() {
    while (!holds_.empty()) EndHold(*holds_.begin());
  }
  // Lets each held write find out by itself that no node is reachable.
  void WakeAll(TimePoint now);

 private:
  // The orders of pinned and other writes can share a connection, so each has half of its streams.
  static constexpr std::size_t kLanes = wire::kMaxWriteStream / 2;

  // Which kinds have their own lanes. A freeze rejects nearly all, and they keep their order.
  enum class Split : std::uint8_t { kNone, kPassingFreeze, kAll };

  // It is reset when the last WriteProgress::delayed write ends.
  struct Backlog {
    std::size_t writes = 0;
    TimePoint split_at = TimePoint::max();  // by a further rejection in the same overload
    Split split = Split::kNone;
    std::array<WriteKind, kLanes> kinds{};  // of the lanes
    std::optional<Error> obstacle{};        // the latest refusal, if it needs an operator
  };

  bool TakeOrAwaitTurn(Call& call, const Node& node, TimePoint now);
  bool AwaitTurn(Call& call, const Node& node, TimePoint now);
  void RemoveWrite(Call& call);
  void AddToBacklog(Call& call);
  void RemoveFromBacklog(Call& call);

  void Enqueue(Call& call);
  void Dequeue(Call& call, TimePoint now);
  bool HoldUntil(Call& call, TimePoint until, TimePoint now);
  void WakeHeldFirst(const WriteLane& lane);

  void OnOverload(const Call& rejected, TimePoint now);
  void SplitLanes(Split which);
  std::uint8_t ChooseLane(const Call& call);

  bool ParkBehind(Call& call, const WriteIndex::Predicate& blocks, TimePoint now);
  void WakeWaiters(std::uint64_t serial);
  void StartIndex();
  void AddToIndex(Call& call);
  void RemoveFromIndex(std::uint64_t serial);

  CallScheduler& scheduler_;
  const std::uint64_t node_;               // as in Call
  std::array<WriteLane, kLanes> lanes_{};  // The shared lane comes first.
  Backlog backlog_;
  // It has all writes or none. The shared lane keeps the third rule without a look at any key, so
  // the index starts only when some write is outside that lane's queue and run.
  WriteIndex index_;
  std::set<std::uint64_t> holds_;  // RangeHold::serial
};

}  // namespace quorate::internal
