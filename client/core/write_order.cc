#include "client/core/write_order.h"

#include <algorithm>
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

bool WaitsForOtherWrites(const Call& call) {
  return call.write.turn == WriteTurn::kHeld || call.write.turn == WriteTurn::kParked;
}

}  // namespace

// The way of a write.

bool WriteOrder::Admit(Call& call, TimePoint now) {
  call.write.turn = WriteTurn::kOpen;
  if (RangeHold* const hold = call.hold()) {
    if (hold->serial == 0) hold->serial = call.serial;
    call.serial = hold->serial;
    holds_.insert(call.serial);
    StartIndex();
  }
  if (index_.empty()) return true;
  AddToIndex(call);
  const auto awaits_steps = [](const WriteIndex::Entry& earlier) {
    return earlier.is_hold || !earlier.call->write.admitted;
  };
  if (ParkBehind(call, awaits_steps, now)) return false;
  WakeWaiters(call.serial);
  return true;
}

bool WriteOrder::TakeOrAwaitTurn(Call& call, const Node& node, TimePoint now) {
  WriteProgress& write = call.write;
  const bool is_clear = backlog_.writes == 0 && index_.empty() && write.turn == WriteTurn::kOpen &&
                        lanes_.front().unsent.empty() && !lanes_.front().MustDrain(node);
  if (!is_clear && !AwaitTurn(call, node, now)) return false;
  const std::size_t stream = (node_ == 0 ? 1 : 1 + kLanes) + write.lane;
  write.frame_flags = wire::FlagsOfWrite(stream, lanes_[write.lane].Take(call, node));
  write.turn = WriteTurn::kTaken;
  write.urgent = false;
  return true;
}

// Returns true once the wait is over.
bool WriteOrder::AwaitTurn(Call& call, const Node& node, TimePoint now) {
  OnWaiting(call);
  WriteLane& lane = lanes_[call.write.lane];
  if (lane.first() != &call) return !HoldUntil(call, TimePoint::max(), now);
  if (lane.MustDrain(node)) {
    if (HoldUntil(call, lane.EndOfWait(call, now), now)) return false;
    StartIndex();
    lane.AbandonRun();
  } else if (lane.full()) {
    if (HoldUntil(call, lane.EndOfWait(call, now), now)) return false;
    lane.Widen();
  }
  Dequeue(call, now);
  const auto is_outside_run = [&](const WriteIndex::Entry& earlier) {
    return earlier.is_hold || earlier.call->write.turn != WriteTurn::kTaken ||
           earlier.call->write.lane != call.write.lane || !lane.Follows(*earlier.call);
  };
  if (ParkBehind(call, is_outside_run, now)) return false;
  WakeWaiters(call.serial);
  return true;
}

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
    case WriteTurn::kOpen:
    case WriteTurn::kParked:
      return Enqueue(call);
  }
}

void WriteOrder::OnRetry(Call& call, const Error* refusal, TimePoint now) {
  if (call.write.turn != WriteTurn::kTaken) return OnWaiting(call);
  const ErrorCode code = refusal != nullptr ? refusal->code : ErrorCode::kConnectionLost;
  const bool overloaded = code == ErrorCode::kOverloaded || code == ErrorCode::kDiskFull;
  WriteLane& lane = lanes_[call.write.lane];
  const bool stops_run = lane.Follows(call);
  lane.OnFailed(call, overloaded);
  Enqueue(call);
  WakeHeldFirst(lane);
  AddToBacklog(call);
  backlog_.obstacle.reset();
  if (refusal != nullptr && NeedsOperator(code)) backlog_.obstacle = *refusal;
  if (!overloaded) backlog_.split_at = TimePoint::max();
  // The later writes of a run only repeat the error of the one that has stopped it.
  if (overloaded && (stops_run || backlog_.split_at == TimePoint::max())) OnOverload(call, now);
  if (code == ErrorCode::kDiskFull) SplitLanes(Split::kAll);
  if (code == ErrorCode::kFrozen) SplitLanes(Split::kPassingFreeze);
}

// Lanes compete for what the node accepts, so they all retry equally often.
std::chrono::nanoseconds WriteOrder::Shorten(const Call& call,
                                             std::chrono::nanoseconds backoff) const {
  const WriteLane& lane = lanes_[call.write.lane];
  if (backlog_.writes == 0 || lane.first() != &call) return backoff;
  const std::size_t waiting = std::max(lane.unsent.size(), backlog_.writes);
  return backoff / static_cast<int>(std::min(waiting, kMaxRetrySpeedup));
}

void WriteOrder::RemoveWrite(Call& call) {
  WriteProgress& write = call.write;
  if (write.turn == WriteTurn::kTaken) {
    lanes_[write.lane].OnEnded(call);
    WakeHeldFirst(lanes_[write.lane]);
  } else if (write.turn == WriteTurn::kQueued || write.turn == WriteTurn::kHeld) {
    Dequeue(call, Clock::now());
  }
  if (write.delayed) RemoveFromBacklog(call);
  write.ended_parked = std::exchange(write.turn, WriteTurn::kNone) == WriteTurn::kParked;
  if (index_.empty()) return;
  WriteIndex::Entry* const entry = index_.Find(call.serial);
  QUORATE_CLIENT_ASSERT(entry != nullptr, "the index has all writes or none");
  entry->call = nullptr;
  if (!entry->is_hold) RemoveFromIndex(call.serial);
}

void WriteOrder::EndHold(std::uint64_t serial) {
  if (holds_.erase(serial) == 0) return;
  index_.Find(serial)->is_hold = false;
  RemoveFromIndex(serial);
}

void WriteOrder::AddToBacklog(Call& call) {
  if (!std::exchange(call.write.delayed, true)) ++backlog_.writes;
}

void WriteOrder::RemoveFromBacklog(Call& call) {
  if (backlog_.obstacle && WaitsForOtherWrites(call)) {
    call.route.refusal = std::make_unique<Error>(*backlog_.obstacle);
  }
  const bool retry_has_ended =
      call.write.turn == WriteTurn::kTaken && call.route.refusal != nullptr;
  if (retry_has_ended) backlog_.obstacle.reset();
  if (--backlog_.writes > 0) return;
  backlog_ = Backlog();
  lanes_.front().Open();
}

void WriteOrder::WakeAll(TimePoint now) {
  const auto waits_here = [this](const Call& call) {
    return WaitsForOtherWrites(call) && call.node == node_;
  };
  scheduler_.WakeInOrder(scheduler_.Select(waits_here), now);
}

// The first rule: the queue of a lane.

void WriteOrder::Enqueue(Call& call) {
  QUORATE_CLIENT_ASSERT(!call.in_flight(), "an unsent write has no attempt");
  call.write.lane = ChooseLane(call);
  call.write.turn = WriteTurn::kQueued;
  lanes_[call.write.lane].unsent.emplace(call.serial, &call);
}

void WriteOrder::Dequeue(Call& call, TimePoint now) {
  WriteLane& lane = lanes_[call.write.lane];
  const bool was_first = lane.first() == &call;
  lane.unsent.erase(call.serial);
  if (was_first && !lane.unsent.empty()) scheduler_.WakeAt(*lane.first(), now);
}

// Returns false if that time has come.
bool WriteOrder::HoldUntil(Call& call, TimePoint until, TimePoint now) {
  if (until <= now) return false;
  QUORATE_CLIENT_SITUATION("client-write-held");
  call.write.turn = WriteTurn::kHeld;
  AddToBacklog(call);
  scheduler_.WakeAt(call, until);
  return true;
}

// After a reply, which may also have shown the leader, so that a handshake is no longer needed.
void WriteOrder::WakeHeldFirst(const WriteLane& lane) {
  Call* const first = lane.first();
  if (first != nullptr && (first->write.turn == WriteTurn::kHeld || first->connecting())) {
    scheduler_.WakeAt(*first, Clock::now());
  }
}

// The second rule: a lane for each kind.

// The rejected kind stays in its lane, so a split does not disturb its order.
void WriteOrder::OnOverload(const Call& rejected, TimePoint now) {
  if (backlog_.split == Split::kAll) return;
  backlog_.kinds.front() = ScopeOf(rejected).kind;
  backlog_.split_at = std::min<TimePoint>(backlog_.split_at, now + kTimeToSplit);
  if (now >= backlog_.split_at) SplitLanes(Split::kAll);
}

void WriteOrder::SplitLanes(Split which) {
  if (backlog_.split >= which) return;
  backlog_.split = which;
  StartIndex();
  for (const auto& [serial, call] : std::exchange(lanes_.front().unsent, {})) {
    call->write.lane = ChooseLane(*call);
    lanes_[call->write.lane].unsent.emplace(serial, call);
  }
  for (const WriteLane& lane : lanes_) WakeHeldFirst(lane);
}

// A write follows an earlier one of its keys, so that they are still pipelined. The first lane also
// takes the kinds for which no other is left.
std::uint8_t WriteOrder::ChooseLane(const Call& call) {
  if (backlog_.split == Split::kNone) return 0;
  const WriteScope& scope = index_.Find(call.serial)->scope;
  if (backlog_.split == Split::kPassingFreeze && !scope.passes_freeze) return 0;
  const auto is_write = [](const WriteIndex::Entry& entry) { return !entry.is_hold; };
  if (const WriteIndex::Entry* const earlier = index_.FindEarlier(call.serial, is_write)) {
    return earlier->call->write.lane;
  }
  std::uint8_t spare = 0;
  for (std::size_t lane = 0; lane < kLanes; ++lane) {
    if (backlog_.kinds[lane] == scope.kind) return static_cast<std::uint8_t>(lane);
    if (spare == 0 && lanes_[lane].idle()) spare = static_cast<std::uint8_t>(lane);
  }
  if (spare == 0) return 0;
  backlog_.kinds[spare] = scope.kind;
  lanes_[spare].Narrow(/*probing=*/false);
  return spare;
}

// The third rule: parking.

// Returns false if no earlier write blocks the call. The call needs half of its time for itself, so
// the earlier write then becomes urgent, and passes that on to any that it waits for.
bool WriteOrder::ParkBehind(Call& call, const WriteIndex::Predicate& blocks, TimePoint now) {
  WriteIndex::Entry* const earlier = index_.FindEarlier(call.serial, blocks);
  if (earlier == nullptr) return false;
  QUORATE_CLIENT_SITUATION("client-write-parked");
  earlier->waiters.insert(call.serial);
  call.write.turn = WriteTurn::kParked;
  AddToBacklog(call);
  const TimePoint halfway = call.times.started + (call.times.deadline - call.times.started) / 2;
  const bool urgent = call.write.urgent || now >= halfway;
  scheduler_.WakeAt(call, urgent ? TimePoint::max() : halfway);
  if (urgent && !earlier->is_hold && !std::exchange(earlier->call->write.urgent, true)) {
    scheduler_.WakeAt(*earlier->call, now);
  }
  return true;
}

// After that write was admitted, was sent or has ended. One step releases nothing.
void WriteOrder::WakeWaiters(std::uint64_t serial) {
  WriteIndex::Entry* const entry = index_.Find(serial);
  if (entry == nullptr || entry->is_hold || entry->waiters.empty()) return;
  std::vector<Call*> calls;
  for (const std::uint64_t waiter : std::exchange(entry->waiters, {})) {
    const WriteIndex::Entry* const later = index_.Find(waiter);
    Call* const call = later != nullptr ? later->call : nullptr;
    if (call != nullptr && call->write.turn == WriteTurn::kParked) calls.push_back(call);
  }
  scheduler_.WakeInOrder(calls, Clock::now());
}

void WriteOrder::StartIndex() {
  if (!index_.empty()) return;
  const auto is_ordered_here = [this](const Call& call) {
    return call.write.turn != WriteTurn::kNone && call.node == node_;
  };
  for (Call* call : scheduler_.Select(is_ordered_here)) AddToIndex(*call);
}

void WriteOrder::AddToIndex(Call& call) {
  WriteIndex::Entry* entry = index_.Find(call.serial);
  if (entry == nullptr) entry = &index_.Add(call.serial, ScopeOf(call));
  entry->call = &call;
  entry->is_hold = call.hold() != nullptr;
}

// The index ends once all remaining writes are in the shared lane's run.
void WriteOrder::RemoveFromIndex(std::uint64_t serial) {
  WakeWaiters(serial);
  index_.Erase(serial);
  if (backlog_.writes == 0 && holds_.empty() && index_.size() == lanes_.front().unanswered()) {
    index_ = WriteIndex();
  }
}

}  // namespace quorate::internal
