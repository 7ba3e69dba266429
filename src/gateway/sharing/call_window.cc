#include "src/gateway/sharing/call_window.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <utility>
#include <vector>

namespace quorate::gateway {
namespace {

// The precision of the waiting calls' deadlines. One tick is cheaper than a timer for each call.
constexpr std::chrono::milliseconds kQueueTickInterval{250};
// Other handlers run after calls of this weight have started.
constexpr std::size_t kWeightPerHandler = 1 << 20;
// A connection's turn starts further light calls up to this weight, so that their replies share a
// write to its socket.
constexpr std::size_t kWeightPerTurn = 256 << 10;
// The window of a slow start: 16 small writes.
constexpr std::size_t kProbeWeight = 64 << 10;
// A read goes first if its last reply was smaller than this.
constexpr std::size_t kSmallReplyBytes = 16 << 10;

}  // namespace

CallWindow::Turn& CallWindow::Turn::operator=(Turn&& other) noexcept {
  End();
  queue_ = std::move(other.queue_);
  usage_ = std::move(other.usage_);
  place_ = std::move(other.place_);
  return *this;
}

void CallWindow::Turn::End() {
  const std::shared_ptr<ConnectionUsage> usage = std::exchange(usage_, nullptr);
  if (usage == nullptr) return;
  if (const auto queue = queue_.lock()) queue->Release(usage.get(), place_);
}

void CallWindow::Turn::EndWithReply(std::size_t bytes) {
  if (usage_ != nullptr && place_.demand.returns_values) {
    usage_->RecordReply(bytes, place_.demand.writes);
    if (const auto queue = queue_.lock()) queue->RecordReply(place_.demand.subject, bytes);
  }
  End();
}

std::size_t CallWindow::ExpectedReply(const ConnectionUsage& usage, const Demand& demand) {
  if (!demand.returns_values) return 0;
  return demand.writes ? usage.expected_write_reply_bytes : usage.expected_reply_bytes;
}

std::optional<CallWindow::Turn> CallWindow::TryStart(const Sender& sender, const Demand& demand) {
  Flow& flow = FlowOf(sender);
  const bool has_room = (ready_.empty() && running_.weight < limits_.total) || MayUseReserve(flow);
  if (has_room && flow.waiting.empty() && MayRun(flow, demand)) return Run(flow, demand);
  Update(flow);
  return std::nullopt;
}

void CallWindow::Wait(const Sender& sender, const Demand& demand, Clock::time_point expires,
                      Start start) {
  Flow& flow = FlowOf(sender);
  flow.waiting.push_back({demand, expires, std::move(start)});
  Update(flow);
  StartSoon();
  ScheduleTick();
}

CallWindow::Flow& CallWindow::FlowOf(const Sender& sender) {
  const auto [entry, is_new] = flows_.try_emplace(sender.usage.get());
  Flow& flow = entry->second;
  if (is_new) {
    flow.usage = sender.usage;
    flow.running.epoch = ++last_epoch_;
  }
  return flow;
}

std::size_t CallWindow::WeightOf(const Flow& flow, const Demand& demand) const {
  const std::size_t reply = ExpectedReply(*flow.usage, demand);
  return std::max(demand.weight + reply, limits_.min_weight);
}

// This decides only the order. The value may have grown since, so the limits use the full weight.
std::size_t CallWindow::LikelyWeightOf(const Flow& flow, const Demand& demand) const {
  const bool was_small = demand.subject != 0 &&
                         small_subjects_.at(demand.subject % kRememberedSubjects) == demand.subject;
  return was_small ? std::max(demand.weight, limits_.min_weight) : WeightOf(flow, demand);
}

void CallWindow::RecordReply(std::size_t subject, std::size_t bytes) {
  std::size_t& entry = small_subjects_.at(subject % kRememberedSubjects);
  if (bytes < kSmallReplyBytes) {
    entry = subject;
  } else if (entry == subject) {
    entry = 0;
  }
}

bool CallWindow::MayRun(const Flow& flow, const Demand& demand) const {
  const bool probes = demand.starts_slowly && flow.usage->expected_write_reply_bytes == 0;
  return flow.running.weight < (probes ? kProbeWeight : limits_.per_connection);
}

// A holder may have as much as it leaves free. Without a user, each connection is a holder.
bool CallWindow::MayUseReserve(const Flow& flow) const {
  const auto user = running_by_user_.find(flow.usage->user);
  const std::size_t held = user != running_by_user_.end() ? user->second : flow.running.weight;
  return held + std::max(running_.weight, limits_.total) < limits_.total + limits_.reserve;
}

CallWindow::Turn CallWindow::Run(Flow& flow, const Demand& demand) {
  Turn turn;
  turn.queue_ = weak_from_this();
  turn.usage_ = flow.usage;
  turn.place_ = {WeightOf(flow, demand), running_.epoch, flow.running.epoch, demand};
  if (limits_.reserve > 0 && !flow.usage->user.empty()) {
    turn.place_.user = flow.usage->user;
    running_by_user_[turn.place_.user] += turn.place_.weight;
  }
  for (Running* running : {&running_, &flow.running}) {
    running->weight += turn.place_.weight;
    running->progressed = true;
  }
  return turn;
}

void CallWindow::Release(const ConnectionUsage* usage, const Turn::Place& place) {
  const auto release = [&place](Running& running, std::uint64_t epoch) {
    running.progressed = true;
    if (running.epoch == epoch) running.weight -= place.weight;
  };
  release(running_, place.queue_epoch);
  if (!place.user.empty() && (running_by_user_[place.user] -= place.weight) == 0) {
    running_by_user_.erase(place.user);
  }
  if (const auto found = flows_.find(usage); found != flows_.end()) {
    release(found->second.running, place.flow_epoch);
    Update(found->second);
  }
  StartSoon();
}

// Marks the flow as ready, or erases it if it has no calls. The connections of one user together
// advance about as fast as one.
void CallWindow::Update(Flow& flow) {
  if (flow.ready) return;
  if (flow.waiting.empty()) {
    if (flow.running.weight == 0) flows_.erase(flow.usage.get());
    return;
  }
  const Demand& demand = flow.waiting.front().demand;
  if (!MayRun(flow, demand)) return;
  flow.user = flow.usage->user;
  const std::size_t rivals = flow.user.empty() ? 1 : ++ready_by_user_[flow.user];
  flow.finish_time =
      std::max(flow.finish_time, virtual_time_) + rivals * LikelyWeightOf(flow, demand);
  flow.ready = true;
  ready_.emplace(flow.finish_time, &flow);
}

CallWindow::Flow& CallWindow::TakeFirstReady() {
  Flow& flow = *ready_.begin()->second;
  ready_.erase(ready_.begin());
  flow.ready = false;
  if (!flow.user.empty() && --ready_by_user_[flow.user] == 0) ready_by_user_.erase(flow.user);
  return flow;
}

void CallWindow::StartSoon() {
  if (ready_.empty() || running_.weight >= limits_.total) return;
  if (std::exchange(start_posted_, true)) return;
  boost::asio::post(loop_, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->StartWaiting();
  });
}

void CallWindow::StartWaiting() {
  std::size_t started = 0;
  while (started < kWeightPerHandler && !ready_.empty() && running_.weight < limits_.total) {
    started += ServeFlow(TakeFirstReady());
  }
  start_posted_ = false;
  StartSoon();
}

// Returns the weight of the calls that it has started. All calls of the flow may have expired.
std::size_t CallWindow::ServeFlow(Flow& flow) {
  const auto others = ready_by_user_.find(flow.user);
  const std::size_t rivals = 1 + (others != ready_by_user_.end() ? others->second : 0);
  std::vector<std::pair<Start, Turn>> calls;
  std::size_t weight = 0;
  for (; !flow.waiting.empty(); flow.waiting.pop_front()) {
    Waiter& next = flow.waiting.front();
    const std::size_t added = WeightOf(flow, next.demand);
    if (!calls.empty()) {  // Update() has charged the first
      const bool fits = weight + added <= kWeightPerTurn && running_.weight < limits_.total;
      if (!fits || !MayRun(flow, next.demand)) break;
      flow.finish_time += rivals * added;
    }
    weight += added;
    calls.emplace_back(std::move(next.start), Run(flow, next.demand));
  }
  virtual_time_ += weight / (ready_.size() + 1);
  Update(flow);
  for (auto& [start, turn] : calls) start(std::move(turn));
  return weight;
}

void CallWindow::Tick(Clock::time_point now) {
  ForgetIfStuck(running_);
  std::vector<Start> expired;
  bool calls_wait = false;
  for (auto next = flows_.begin(); next != flows_.end();) {
    Flow& flow = (next++)->second;
    ForgetIfStuck(flow.running);
    for (Waiter& waiter : flow.waiting) {
      if (waiter.expires <= now) expired.push_back(std::move(waiter.start));
    }
    flow.waiting.remove_if([now](const Waiter& waiter) { return waiter.expires <= now; });
    calls_wait = calls_wait || !flow.waiting.empty();
    Update(flow);
  }
  if (calls_wait) ScheduleTick();
  StartSoon();
  for (const Start& start : expired) start(std::nullopt);
}

void CallWindow::ForgetIfStuck(Running& running) {
  if (!std::exchange(running.progressed, false)) running = {.epoch = ++last_epoch_};
}

void CallWindow::ScheduleTick() {
  if (std::exchange(tick_scheduled_, true)) return;
  timer_.expires_after(kQueueTickInterval);
  timer_.async_wait([weak = weak_from_this()](const boost::system::error_code& error) {
    const auto self = weak.lock();
    if (error || self == nullptr) return;
    self->tick_scheduled_ = false;
    self->Tick(Clock::now());
  });
}

}  // namespace quorate::gateway
