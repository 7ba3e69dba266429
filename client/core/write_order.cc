#include "client/core/write_order.h"

#include <algorithm>
#include <bit>
#include <memory>
#include <utility>
#include <vector>

#include "client/call/range_hold.h"
#include "client/common/invariant.h"
#include "client/common/situation.h"
#include "client/retry/retry_policy.h"

namespace quorate::internal {

namespace {

// A shorter overload keeps the order of all writes.
constexpr std::chrono::milliseconds kTimeToSplit{250};
// A lane's first write retries as often as this many writes would by themselves.
constexpr std::size_t kMaxRetrySpeedup = 8;

// Rises by one whenever `number` grows eightfold.
int MagnitudeOf(std::uint64_t number) {
  return static_cast<int>((std::bit_width(number) + 2) / 3);
}

bool IsInLane(const Call& call) {
  return call.write.turn == WriteTurn::kQueued || call.write.turn == WriteTurn::kHeld;
}

}  // namespace

// Sending.

bool WriteOrder::Admit(Call& call, TimePoint now) {
  if (std::exchange(call.write.turn, WriteTurn::kOpen) == WriteTurn::kParked) {
    parked_.erase(call.serial);
  }
  if (RangeHold* const hold = call.hold()) {
    if (hold->serial == 0) hold->serial = call.serial;
    call.serial = hold->serial;
  } else if (index_.empty() && split() == Split::kNone) {
    return true;
  }
  index_.Add(call);
  const auto is_barred = [](const Call* earlier) {
    return earlier == nullptr || !earlier->write.admitted;
  };
  if (WriteIndex::Entry* const earlier = index_.FindEarlier(call.serial, is_barred)) {
    Park(call, *earlier);
    return false;
  }
  if (call.hold() == nullptr) WakeWaiters(*index_.Find(call.serial), now);
  return true;
}

void WriteOrder::OnQueuedInSession(Call& call) {
  if (call.write.turn != WriteTurn::kNone) index_.Add(call);
}

bool WriteOrder::TakeOrAwaitTurn(Call& call, const Node& node, TimePoint now) {
  const bool is_clear = !recovery_ && index_.empty() && lanes_.front().unsent.empty();
  if (is_clear && call.write.turn == WriteTurn::kOpen && !lanes_.front().MustDrain(node)) {
    Take(call, node);
    return true;
  }
  if (recovery_ && recovery_->overloaded_since &&
      now - *recovery_->overloaded_since >= kTimeToSplit) {
    SplitLanes(Split::kAll, now);
  }
  OnWaiting(call);
  if (!AwaitTurn(call, node, now)) return false;
  Dequeue(call, now);
  Take(call, node);
  if (WriteIndex::Entry* const entry = index_.Find(call.serial); entry && entry->call != nullptr) {
    WakeWaiters(*entry, now);
    if (UsesOnlyMainLane()) index_.Erase(call.serial);
  }
  return true;
}

// Returns true once the wait is over.
bool WriteOrder::AwaitTurn(Call& call, const Node& node, TimePoint now) {
  WriteLane& lane = LaneOf(call);
  if (lane.unsent.begin()->second != &call) return !HoldUntil(call, TimePoint::max(), now);
  if (lane.MustDrain(node)) {
    if (HoldUntil(call, lane.EndOfWait(call, now), now)) return false;
    IndexAll();
    lane.AbandonRun();
  }
  if (!AwaitEarlierWrites(call, now)) return false;
  if (lane.full()) {
    if (HoldUntil(call, lane.EndOfWait(call, now), now)) return false;
    lane.Widen();
  }
  return true;
}

// A write follows its predecessors into their lane, so that one key's writes are still pipelined.
bool WriteOrder::AwaitEarlierWrites(Call& call, TimePoint now) {
  WriteIndex::Entry* const earlier = FindEarlierOutside(call, call.write.lane);
  if (earlier == nullptr) return true;
  Dequeue(call, now);
  if (split() != Split::kNone && earlier->call != nullptr &&
      FindEarlierOutside(call, earlier->call->write.lane) == nullptr) {
    Enqueue(call, earlier->call->write.lane);
    scheduler_.WakeAt(call, now);
  } else {
    Park(call, *earlier);
  }
  return false;
}

// Returns an earlier overlapping write that the call would not follow in that lane's run.
WriteIndex::Entry* WriteOrder::FindEarlierOutside(const Call& call, std::uint8_t lane) {
  return index_.FindEarlier(call.serial, [this, lane](const Call* earlier) {
    return earlier == nullptr || earlier->write.turn != WriteTurn::kTaken ||
           earlier->write.lane != lane || !lanes_[lane].Follows(*earlier);
  });
}

void WriteOrder::Take(Call& call, const Node& node) {
  const std::size_t stream = (node_ == 0 ? 1 : 1 + kLanes) + call.write.lane;
  call.write.frame_flags = wire::FlagsOfWrite(stream, LaneOf(call).Take(call, node));
  call.write.turn = WriteTurn::kTaken;
}

// Retries and ends.

void WriteOrder::OnWaiting(Call& call) {
  switch (call.write.turn) {
    case WriteTurn::kNone:
      return;
    case WriteTurn::kQueued:
    case WriteTurn::kHeld:
      call.write.turn = WriteTurn::kQueued;
      return;
    case WriteTurn::kTaken:
      return OnRetry(call, nullptr, Clock::now());
    case WriteTurn::kParked:
      parked_.erase(call.serial);
      [[fallthrough]];
    case WriteTurn::kOpen:
      return Enqueue(call, ChooseLane(call));
  }
}

void WriteOrder::OnRetry(Call& call, const Error* refusal, TimePoint now) {
  if (call.write.turn != WriteTurn::kTaken) return OnWaiting(call);
  const ErrorCode code = refusal != nullptr ? refusal->code : ErrorCode::kConnectionLost;
  if (!recovery_) recovery_ = Recovery{.retrying = 0};
  Recovery& recovery = *recovery_;
  if (!std::exchange(call.write.retrying, true)) ++recovery.retrying;
  recovery.obstacle.reset();
  if (refusal != nullptr && NeedsOperator(code)) recovery.obstacle = *refusal;
  if (code != ErrorCode::kOverloaded) {
    recovery.overloaded_since.reset();
  } else if (!recovery.overloaded_since) {
    recovery.overloaded_since = now;
  }
  WriteLane& lane = LaneOf(call);
  lane.OnFailed(call, code == ErrorCode::kOverloaded || code == ErrorCode::kDiskFull);
  if (code == ErrorCode::kDiskFull) SplitLanes(Split::kAll, now);
  if (code == ErrorCode::kFrozen) SplitLanes(Split::kPassingFreeze, now);
  Enqueue(call, ChooseLane(call));
  WakeHeldFirst(lane);
}

// Lanes compete for what the node accepts, so they all retry equally often.
std::chrono::nanoseconds WriteOrder::Shorten(const Call& call,
                                             std::chrono::nanoseconds backoff) const {
  if (!recovery_ || !IsInLane(call)) return backoff;
  const WriteLane::Queue& unsent = lanes_[call.write.lane].unsent;
  if (unsent.begin()->second != &call) return backoff;
  std::size_t waiting = parked_.size();
  for (const WriteLane& lane : lanes_) waiting += lane.unsent.size();
  return backoff / static_cast<int>(std::min(waiting, kMaxRetrySpeedup));
}

void WriteOrder::RemoveWrite(Call& call) {
  const WriteTurn turn = call.write.turn;
  if (turn == WriteTurn::kTaken) {
    LaneOf(call).OnEnded(call);
    WakeHeldFirst(LaneOf(call));
  } else if (turn == WriteTurn::kParked) {
    parked_.erase(call.serial);
    call.write.ended_parked = true;
  } else if (IsInLane(call)) {
    Dequeue(call, Clock::now());
  }
  call.write.turn = WriteTurn::kNone;
  if (!index_.empty() && call.hold() == nullptr) {
    if (WriteIndex::Entry* const entry = index_.Find(call.serial)) {
      WakeWaiters(*entry, Clock::now());
      index_.Erase(call.serial);
    }
  }
  if (!recovery_) return;
  if ((turn == WriteTurn::kHeld || turn == WriteTurn::kParked) && recovery_->obstacle) {
    call.route.refusal = std::make_unique<Error>(*recovery_->obstacle);
  }
  if (call.write.retrying) {
    --recovery_->retrying;
    if (turn == WriteTurn::kTaken) recovery_->obstacle.reset();
  }
  EndRecoveryIfDone();
}

void WriteOrder::EndRecoveryIfDone() {
  const auto has_unsent = [](const WriteLane& lane) { return !lane.unsent.empty(); };
  if (recovery_->retrying > 0 || !parked_.empty() || std::ranges::any_of(lanes_, has_unsent))
    return;
  recovery_.reset();
  for (WriteLane& lane : lanes_) lane.Open();
}

void WriteOrder::EndHold(std::uint64_t serial) {
  WriteIndex::Entry* const hold = index_.Find(serial);
  if (hold == nullptr) return;
  WakeWaiters(*hold, Clock::now());
  index_.Erase(serial);
}

void WriteOrder::EndAllHolds() {
  for (const std::uint64_t serial : index_.Holds()) EndHold(serial);
}

// The lanes of kinds.

// The main lane takes the kinds for which no other is left.
std::uint8_t WriteOrder::ChooseLane(const Call& call) {
  if (split() == Split::kNone) return 0;
  const WriteIndex::Entry* const entry = index_.Find(call.serial);
  QUORATE_CLIENT_ASSERT(entry != nullptr, "each write has an entry while the lanes are split");
  if (split() == Split::kPassingFreeze && !entry->scope.passes_freeze) return 0;
  const Kind kind(call.operation.name, call.write.session.get(), entry->scope.stores,
                  MagnitudeOf(call.counted_bytes >> 10),
                  MagnitudeOf(static_cast<std::uint64_t>(call.timeout.count())));
  std::uint8_t spare = 0;
  for (std::uint8_t lane = kLanes - 1; lane > 0; --lane) {
    if (recovery_->kinds[lane] == kind) return lane;
    if (lanes_[lane].idle()) spare = lane;
  }
  if (spare == 0) return 0;
  recovery_->kinds[spare] = kind;
  lanes_[spare].Narrow();
  return spare;
}

void WriteOrder::SplitLanes(Split which, TimePoint now) {
  if (split() >= which) return;
  IndexAll();
  recovery_->split = which;
  for (const auto& [serial, call] : std::exchange(lanes_.front().unsent, {})) {
    call->write.lane = ChooseLane(*call);
    LaneOf(*call).unsent.emplace(serial, call);
  }
  for (const WriteLane& lane : lanes_) {
    Call* const first = lane.unsent.empty() ? nullptr : lane.unsent.begin()->second;
    if (first != nullptr && first->write.turn == WriteTurn::kHeld) scheduler_.WakeAt(*first, now);
  }
}

void WriteOrder::IndexAll() {
  const auto is_ordered_here = [this](const Call& call) {
    return call.write.turn != WriteTurn::kNone && call.node == node_;
  };
  for (Call* call : scheduler_.Select(is_ordered_here)) index_.Add(*call);
}

bool WriteOrder::UsesOnlyMainLane() const {
  return split() == Split::kNone && std::all_of(lanes_.begin() + 1, lanes_.end(),
                                                [](const auto& lane) { return lane.idle(); });
}

// Waiting and waking.

void WriteOrder::Enqueue(Call& call, std::uint8_t lane) {
  QUORATE_CLIENT_ASSERT(!call.in_flight(), "an unsent write has no attempt");
  call.write.lane = lane;
  call.write.turn = WriteTurn::kQueued;
  lanes_[lane].unsent.emplace(call.serial, &call);
}

void WriteOrder::Dequeue(Call& call, TimePoint now) {
  WriteLane::Queue& unsent = LaneOf(call).unsent;
  const bool was_first = unsent.begin()->second == &call;
  unsent.erase(call.serial);
  if (was_first && !unsent.empty()) scheduler_.WakeAt(*unsent.begin()->second, now);
}

// Returns false if that time has come.
bool WriteOrder::HoldUntil(Call& call, TimePoint until, TimePoint now) {
  if (until <= now) return false;
  QUORATE_CLIENT_SITUATION("client-write-held");
  call.write.turn = WriteTurn::kHeld;
  scheduler_.WakeAt(call, until);
  return true;
}

void WriteOrder::Park(Call& call, WriteIndex::Entry& earlier) {
  QUORATE_CLIENT_SITUATION("client-write-parked");
  call.write.turn = WriteTurn::kParked;
  parked_.emplace(call.serial, &call);
  earlier.waiters.push_back(call.serial);
  scheduler_.WakeAt(call, TimePoint::max());
}

void WriteOrder::WakeWaiters(WriteIndex::Entry& entry, TimePoint now) {
  std::vector<Call*> calls;
  for (const std::uint64_t serial : std::exchange(entry.waiters, {})) {
    if (const auto found = parked_.find(serial); found != parked_.end()) {
      calls.push_back(found->second);
    }
  }
  std::ranges::sort(calls, {}, &Call::serial);
  scheduler_.WakeInOrder(calls, now);
}

// After a reply, which may also have shown the leader, so that a handshake is no longer needed.
void WriteOrder::WakeHeldFirst(const WriteLane& lane) {
  if (lane.unsent.empty()) return;
  Call& first = *lane.unsent.begin()->second;
  if (first.write.turn == WriteTurn::kHeld || first.connecting()) {
    scheduler_.WakeAt(first, Clock::now());
  }
}

void WriteOrder::WakeAll(TimePoint now) {
  const auto is_held_here = [this](const Call& call) {
    const WriteTurn turn = call.write.turn;
    return (turn == WriteTurn::kHeld || turn == WriteTurn::kParked) && call.node == node_;
  };
  scheduler_.WakeInOrder(scheduler_.Select(is_held_here), now);
}

}  // namespace quorate::internal
