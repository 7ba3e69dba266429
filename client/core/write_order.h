// Makes a client's writes of one key take effect in the order of their submission.
//
// One rule ensures that: a write is sent only if each earlier write with an overlapping scope has
// ended, or is on its way in the same run. A node executes a run in order, and stops it at the
// first write that needs another attempt. A write that the rule holds back is parked.
//
// All writes normally share the main lane. Its queue keeps the rule, and the order of all other
// writes, without a look at any key. The index of scopes is needed only while some write is outside
// that lane: left unanswered, queued in an ordered session, deleting in steps, or in another lane.
// Each kind of write gets a lane of its own while the leader keeps rejecting writes, because it may
// accept the other kinds, and they may even be the remedy.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <tuple>

#include "client/call/call.h"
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
  // The call waits for the earlier writes of its ordered session.
  void OnQueuedInSession(Call& call);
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

  // Ignores a RangeHold of another order.
  void EndHold(std::uint64_t serial);
  void EndAllHolds();
  // Lets each held write find out by itself that no node is reachable.
  void WakeAll(TimePoint now);

 private:
  // The orders of pinned and other writes can share a connection, so each has half of its streams.
  static constexpr std::size_t kLanes = wire::kMaxWriteStream / 2;

  // Which writes leave the main lane.
  enum class Split : std::uint8_t { kNone, kPassingFreeze, kAll };
  // A node tends to reject all writes of one kind or none: the operation, the session, whether they
  // store values, and the magnitude of their size. That of their timeout tells bulk work apart.
  using Kind = std::tuple<std::string_view, const SessionState*, bool, int, int>;

  // It lasts until each write that has failed has ended, and no write waits for another.
  struct Recovery {
    std::size_t retrying = 0;
    std::optional<TimePoint> overloaded_since{};
    Split split = Split::kNone;
    std::array<Kind, kLanes> kinds{};  // of each lane but the main one
    std::optional<Error> obstacle{};   // the latest refusal, if it needs an operator
  };

  Split split() const { return recovery_ ? recovery_->split : Split::kNone; }
  WriteLane& LaneOf(const Call& call) { return lanes_[call.write.lane]; }

  bool TakeOrAwaitTurn(Call& call, const Node& node, TimePoint now);
  bool AwaitTurn(Call& call, const Node& node, TimePoint now);
  bool AwaitEarlierWrites(Call& call, TimePoint now);
  WriteIndex::Entry* FindEarlierOutside(const Call& call, std::uint8_t lane);
  void Take(Call& call, const Node& node);
  void RemoveWrite(Call& call);
  void EndRecoveryIfDone();

  std::uint8_t ChooseLane(const Call& call);
  void SplitLanes(Split which, TimePoint now);
  void IndexAll();
  bool UsesOnlyMainLane() const;

  void Enqueue(Call& call, std::uint8_t lane);
  void Dequeue(Call& call, TimePoint now);
  bool HoldUntil(Call& call, TimePoint until, TimePoint now);
  void Park(Call& call, WriteIndex::Entry& earlier);
  void WakeWaiters(WriteIndex::Entry& entry, TimePoint now);
  void WakeHeldFirst(const WriteLane& lane);

  CallScheduler& scheduler_;
  const std::uint64_t node_;               // as in Call
  std::array<WriteLane, kLanes> lanes_{};  // The main lane comes first.
  WriteLane::Queue parked_;
  // A write without an entry is in the main lane's queue or run, and overlaps no earlier write
  // outside them. There is no such write while another lane is in use.
  WriteIndex index_;
  std::optional<Recovery> recovery_;
};

}  // namespace quorate::internal
