#include "client/core/write_order.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "client/common/invariant.h"
#include "client/common/situation.h"
#include "client/core/attempt_planner.h"
#include "client/retry/retry_policy.h"

namespace quorate::internal {

namespace {

// A node rejects a write promptly. One that stays unanswered for this long, beyond the time for the
// distance, was accepted or has an unknown outcome, and must not hold up the others.
constexpr std::chrono::milliseconds kMaxWaitForReplies{200};
// An overload that lets no write through for this long may concern only the first one.
constexpr std::chrono::milliseconds kTimeToStall{250};
// A node that is short of memory may reject only writes above this size.
constexpr std::size_t kLargeWriteBytes = 64 << 10;
// The first write retries as often as this many writes would by themselves.
constexpr std::size_t kMaxRetrySpeedup = 8;

bool IsAboutLeadership(ErrorCode code) {
  return code == ErrorCode::kNotLeader || code == ErrorCode::kNoLeader ||
         code == ErrorCode::kLeaderChanged || code == ErrorCode::kSuperseded ||
         code == ErrorCode::kNoQuorum || code == ErrorCode::kShuttingDown ||
         code == ErrorCode::kDeadline;
}

bool AwaitsAttempt(const Call& call) {
  const WriteTurn turn = call.write.turn;
  return (turn == WriteTurn::kOpen || turn == WriteTurn::kHeld) && !call.in_flight();
}

}  // namespace

void WriteOrder::AssertValid(const Lane& lane) {
  QUORATE_CLIENT_ASSERT(lane.unsent.empty() || AwaitsAttempt(*lane.unsent.begin()->second),
                        "an unsent write is open or held, and is not in flight");
  QUORATE_CLIENT_ASSERT(lane.unanswered > 0 ? lane.node != nullptr : !lane.blocked_since,
                        "only unanswered writes block a lane, and their node is known");
  if (!lane.recovery) return;
  const Recovery& recovery = *lane.recovery;
  QUORATE_CLIENT_ASSERT(!lane.unsent.empty() || lane.unanswered > 0,
                        "a recovery ends with the last write of its lane");
  QUORATE_CLIENT_ASSERT(recovery.credit <= (recovery.rejected ? 0 : recovery.size),
                        "a round sends at most its size, and nothing after a rejection");
  QUORATE_CLIENT_ASSERT(!recovery.stalled || !recovery.seeks_leader,
                        "only a leader's rejections let writes pass each other");
}

WriteOrder::Kind WriteOrder::KindOfWrite(const Call& call) {
  return {call.operation.name, call.write.session.get(), call.counted_bytes > kLargeWriteBytes};
}

bool WriteOrder::MayPass(const Lane& lane, const Call& call) {
  return lane.recovery && lane.recovery->stalled &&
         !lane.recovery->rejected_kinds.contains(KindOfWrite(call));
}

bool WriteOrder::TakeTurnInLane(Lane& lane, Call& call, const Node& node, TimePoint now) {
  AssertValid(lane);
  if (call.write.turn == WriteTurn::kTaken) StopAwaitingReply(lane, call);
  if (!lane.unsent.empty() && lane.unsent.begin()->first < call.serial) {
    if (!MayPass(lane, call)) {
      Hold(lane, call, TimePoint::max());
      return false;
    }
    lane.unsent.erase(call.serial);
    call.write.turn = WriteTurn::kOpen;
    return true;
  }
  const bool round_is_over = lane.recovery && lane.recovery->credit == 0;
  if (lane.unanswered > 0 && (round_is_over || &node != lane.node)) {
    const TimePoint until = EndOfWaitForReplies(lane, call, now);
    if (now < until) {
      Hold(lane, call, until);
      return false;
    }
    lane.unanswered = 0;
    ++lane.generation;
  }
  if (round_is_over) StartRound(lane);
  if (lane.recovery) --lane.recovery->credit;
  ++lane.unanswered;
  lane.node = &node;
  lane.blocked_since.reset();
  call.write.turn = WriteTurn::kTaken;
  call.write.generation = lane.generation;
  if (!lane.unsent.empty() && lane.unsent.erase(call.serial) > 0) WakeFirst(lane, now);
  return true;
}

TimePoint WriteOrder::EndOfWaitForReplies(Lane& lane, const Call& call, TimePoint now) {
  if (lane.node->ready() && lane.node->connection->silent()) return now;
  if (!lane.blocked_since) lane.blocked_since = now;
  const TimePoint since = *lane.blocked_since;
  return since + std::min<std::chrono::nanoseconds>(kMaxWaitForReplies + TimeToReply(*lane.node),
                                                    (call.times.deadline - since) / 3);
}

// One accepted write proves a leader, or the end of a freeze. Under overload, a round is as large
// as the accepted part of the last one, and doubles if that was all of it.
void WriteOrder::StartRound(Lane& lane) {
  Recovery& recovery = *lane.recovery;
  if (recovery.rejected) {
    recovery.size = recovery.seeks_leader ? 1 : std::max<std::size_t>(recovery.ended, 1);
  } else {
    recovery.size *= 2;
    const bool was_frozen = recovery.obstacle && recovery.obstacle->code == ErrorCode::kFrozen;
    if (recovery.seeks_leader || was_frozen || recovery.size >= lane.unsent.size()) {
      return lane.recovery.reset();
    }
  }
  recovery.credit = recovery.size;
  recovery.ended = 0;
  recovery.rejected = false;
}

void WriteOrder::Hold(Lane& lane, Call& call, TimePoint until) {
  QUORATE_CLIENT_SITUATION("client-write-held");
  lane.unsent.emplace(call.serial, &call);
  call.write.turn = WriteTurn::kHeld;
  scheduler_.WakeAt(call, until);
}

void WriteOrder::OnWaiting(Call& call) {
  if (call.write.turn == WriteTurn::kNone) return;
  Lane& lane = LaneOf(call);
  StopAwaitingReply(lane, call);
  lane.unsent.emplace(call.serial, &call);
  AssertValid(lane);
}

// Returns whether the lane was waiting for the reply.
bool WriteOrder::StopAwaitingReply(Lane& lane, Call& call) {
  const bool taken = std::exchange(call.write.turn, WriteTurn::kOpen) == WriteTurn::kTaken;
  if (!taken || call.write.generation != lane.generation) return false;
  QUORATE_CLIENT_ASSERT(lane.unanswered > 0, "a lane counts each taken write of its generation");
  --lane.unanswered;
  lane.blocked_since.reset();
  if (lane.unanswered > 0 || lane.unsent.empty()) return true;
  Call& first = *lane.unsent.begin()->second;
  // The reply may have shown the leader, so that a handshake is no longer needed.
  if (first.write.turn == WriteTurn::kHeld || first.connecting()) {
    scheduler_.WakeAt(first, Clock::now());
  }
  return true;
}

void WriteOrder::OnRetry(Call& call, const Error* refusal, TimePoint now) {
  if (call.write.turn == WriteTurn::kNone) return;
  OnWaiting(call);
  Lane& lane = LaneOf(call);
  if (!lane.recovery) lane.recovery = Recovery{.progress_at = now};
  Recovery& recovery = *lane.recovery;
  recovery.rejected = true;
  recovery.credit = 0;
  recovery.obstacle.reset();
  recovery.seeks_leader = refusal == nullptr || IsAboutLeadership(refusal->code);
  if (!recovery.seeks_leader) return RecordRejection(lane, call, *refusal, now);
  recovery.progress_at = now;
  recovery.stalled = false;
}

// A full database rejects all writes that store a value. Of the others, it accepts some.
void WriteOrder::RecordRejection(Lane& lane, const Call& call, const Error& refusal,
                                 TimePoint now) {
  Recovery& recovery = *lane.recovery;
  if (refusal.code != ErrorCode::kDiskFull || call.operation.may_attach) {
    recovery.rejected_kinds.insert(KindOfWrite(call));
  }
  if (NeedsOperator(refusal.code)) recovery.obstacle = refusal;
  const bool stalls = recovery.obstacle || now - recovery.progress_at >= kTimeToStall;
  if (stalls && !std::exchange(recovery.stalled, true)) WakeHeld(lane, /*only_passing=*/true, now);
}

std::chrono::nanoseconds WriteOrder::Shorten(const Call& call, std::chrono::nanoseconds backoff) {
  if (call.write.turn == WriteTurn::kNone) return backoff;
  const Lane& lane = LaneOf(call);
  if (!lane.recovery || lane.unsent.empty() || lane.unsent.begin()->second != &call) return backoff;
  return backoff / static_cast<int>(std::min(lane.unsent.size(), kMaxRetrySpeedup));
}

void WriteOrder::RemoveFromLane(Lane& lane, Call& call) {
  const bool was_held = call.write.turn == WriteTurn::kHeld;
  const bool was_awaited = StopAwaitingReply(lane, call);
  call.write.turn = WriteTurn::kNone;
  if (!lane.unsent.empty()) {
    const bool was_first = lane.unsent.begin()->second == &call;
    lane.unsent.erase(call.serial);
    if (was_first) WakeFirst(lane, Clock::now());
  }
  if (!lane.recovery) return;
  Recovery& recovery = *lane.recovery;
  if (was_held && recovery.obstacle)
    call.route.refusal = std::make_unique<Error>(*recovery.obstacle);
  if (was_awaited) {
    ++recovery.ended;
    recovery.progress_at = Clock::now();
    recovery.stalled = false;
    recovery.rejected_kinds.clear();
  }
  if (lane.unsent.empty() && lane.unanswered == 0) lane.recovery.reset();
  AssertValid(lane);
}

void WriteOrder::WakeFirst(const Lane& lane, TimePoint now) {
  if (!lane.unsent.empty()) scheduler_.WakeAt(*lane.unsent.begin()->second, now);
}

void WriteOrder::WakeHeld(const Lane& lane, bool only_passing, TimePoint now) {
  std::vector<Call*> calls;
  for (const auto& [serial, call] : lane.unsent) {
    const bool held = call->write.turn == WriteTurn::kHeld;
    if (held && (!only_passing || MayPass(lane, *call))) calls.push_back(call);
  }
  scheduler_.WakeInOrder(calls, now);
}

void WriteOrder::WakeAll(TimePoint now) {
  WakeHeld(unpinned_, /*only_passing=*/false, now);
  for (const auto& [node, lane] : pinned_) WakeHeld(lane, /*only_passing=*/false, now);
}

}  // namespace quorate::internal
