#include "src/server/rpc/write_scheduler.h"

#include <algorithm>

namespace quorate::server {
namespace {

constexpr auto kLargeClass = static_cast<std::size_t>(WriteClass::kLarge);

}  // namespace

WriteClass WriteScheduler::ClassOf(std::uint64_t cost, bool renews) {
  if (cost > kMaxSmallCost) return WriteClass::kLarge;
  return renews ? WriteClass::kRenewal : WriteClass::kSmall;
}

bool WriteScheduler::Add(const Sender& sender, Ticket ticket, std::uint64_t cost, WriteClass type) {
  const auto number = static_cast<std::size_t>(type);
  Write write{ticket, std::min(cost, kLimits.at(number)), number};
  DemoteIfDue(sender, write);
  const auto [queue, added] = queues_.try_emplace(sender);
  Queue& state = queue->second;
  state.trusted = sender.trusted;
  if (added && !sender.user.empty()) {
    state.user = &users_[sender.user];
    ++state.user->queues;
  }
  const bool has_turn =
      classes_.at(write.type).ready.empty() || (state.running == 0 && write.type != kLargeClass);
  if (state.writes.empty() && has_turn && !MustRest(state, write) && Fits(state, write)) {
    Start(queue, write);
    return true;
  }
  state.writes.push_back(write);
  ++queued_;
  Update(queue);
  return false;
}

std::optional<WriteScheduler::Ticket> WriteScheduler::Next() {
  for (Class& one : classes_) {
    if (one.ready.empty()) continue;
    const auto [turn, queue] = *one.ready.begin();
    const Write write = queue->second.writes.front();
    // No queued write overtakes one that does not fit, which would otherwise starve.
    if (!Fits(queue->second, write)) continue;
    one.virtual_time = std::max(one.virtual_time, turn) + write.cost / one.ready.size();
    one.ready.erase(one.ready.begin());
    queue->second.ready = false;
    queue->second.writes.pop_front();
    --queued_;
    Start(queue, write);
    Update(queue);
    return write.ticket;
  }
  return std::nullopt;
}

void WriteScheduler::SetTime(raft::Time now, bool flushing) {
  now_ = now;
  const raft::Time over = flushing ? now - kMaxFlushWait : now;
  while (!resting_.empty() && resting_.begin()->first <= over) {
    Queue& rested = resting_.extract(resting_.begin()).mapped()->second;
    --rested.rests;
    if (rested.user != nullptr) --rested.user->rests;
    for (auto queue = queues_.begin(); queue != queues_.end();) Update(queue++);
  }
}

// A rest that is overdue waits for a flush, which wakes nobody.
raft::Time WriteScheduler::NextDeadline() const {
  constexpr raft::Duration kFlushPollInterval = std::chrono::milliseconds(20);
  if (resting_.empty()) return raft::Time::max();
  const raft::Time end = resting_.begin()->first;
  return end <= now_ ? now_ + kFlushPollInterval : end;
}

void WriteScheduler::StartRest(Queues::iterator queue, raft::Duration duration) {
  resting_.emplace(now_ + std::min(duration, kMaxRest), queue);
  ++queue->second.rests;
  if (queue->second.user != nullptr) ++queue->second.user->rests;
  std::erase_if(classes_.at(kLargeClass).ready, [](const auto& entry) {
    Queue& waiting = entry.second->second;
    waiting.ready = !MustRest(waiting, waiting.writes.front());
    return !waiting.ready;
  });
}

std::optional<std::string> WriteScheduler::Finish(Ticket ticket, std::uint64_t counted_cost) {
  const auto found = running_.empty() ? running_.end() : running_.find(ticket);
  const std::uint64_t worst_case = found == running_.end() ? 0 : found->second.write.cost;
  if (counted_cost >= std::max(kCautionCost, worst_case / kCautionShare)) {
    cautious_until_ = now_ + kCautionTime;
  }
  if (found == running_.end()) return std::nullopt;
  const auto [queue, write, charged, since] = found->second;
  running_.erase(found);
  classes_.at(write.type).running_cost -= charged;
  Queue& state = queue->second;
  --state.running;
  if (state.trusted && counted_cost > kMaxSmallCost) {
    std::erase_if(demoted_until_, [this](const auto& entry) { return entry.second <= now_; });
    demoted_until_[queue->first.user] = now_ + kDemotionTime;
  }
  if (counted_cost >= kRestCost) StartRest(queue, now_ - since);
  std::optional<std::string> user = queue->first.user;
  Update(queue);
  return user;
}

void WriteScheduler::FinishAll() {
  while (!running_.empty()) Finish(running_.begin()->first);
}

void WriteScheduler::DemoteIfDue(const Sender& sender, Write& write) const {
  if (!sender.trusted) return;
  const auto until = demoted_until_.find(sender.user);
  if (until == demoted_until_.end() || until->second <= now_) return;
  write = {write.ticket, kLimits.at(kLargeClass), kLargeClass};
}

std::uint64_t WriteScheduler::ChargeFor(const Write& write) const {
  const bool discounted = now_ >= cautious_until_ && write.cost <= kMaxDiscountedCost;
  return discounted ? write.cost / kDiscount : write.cost;
}

bool WriteScheduler::Fits(const Queue& queue, const Write& write) const {
  const std::uint64_t limit = kLimits.at(write.type);
  const std::uint64_t extra = queue.running == 0 && write.type != kLargeClass ? limit / 2 : 0;
  return classes_.at(write.type).running_cost + ChargeFor(write) <= limit + extra;
}

bool WriteScheduler::MustRest(const Queue& queue, const Write& write) {
  if (queue.trusted && queue.running >= kMaxTrustedWrites) return true;
  return write.type == kLargeClass && (queue.user != nullptr ? queue.user->rests : queue.rests) > 0;
}

void WriteScheduler::Start(Queues::iterator queue, const Write& write) {
  const std::uint64_t charged = ChargeFor(write);
  running_.emplace(write.ticket, Running{queue, write, charged, now_});
  classes_.at(write.type).running_cost += charged;
  ++queue->second.running;
}

void WriteScheduler::Update(Queues::iterator queue) {
  Queue& state = queue->second;
  if (state.writes.empty()) {
    if (state.running > 0 || state.rests > 0) return;
    if (state.user != nullptr && --state.user->queues == 0) users_.erase(queue->first.user);
    queues_.erase(queue);
    return;
  }
  if (state.ready) return;
  Write& write = state.writes.front();
  DemoteIfDue(queue->first, write);
  if (MustRest(state, write)) return;
  Class& type = classes_.at(write.type);
  std::uint64_t& next = (state.user != nullptr ? state.user->turns : state.turns).at(write.type);
  const std::uint64_t turn = std::max(next, type.virtual_time);
  next = turn + write.cost;
  type.ready.emplace(turn, queue);
  state.ready = true;
}

}  // namespace quorate::server
