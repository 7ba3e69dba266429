#include "client/testing/faults/staleness.h"

#include <algorithm>
#include <iterator>

#include "client/common/fnv.h"
#include "client/common/signals.h"
#include "client/common/timed_wait.h"

namespace quorate::testing::internal {
namespace {

// The oldest index that a read may return at an endpoint which has served `served`.
std::uint64_t FloorAt(Port port, std::uint64_t served) {
  constexpr std::uint64_t kMaxLag = 100;  // bounds the changes that each read has to list
  return port == Port::kHttp ? served - std::min(served, kMaxLag) : served;
}

}  // namespace

Staleness::~Staleness() {
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    changed_.notify_one();
  }
  if (anchoring_.joinable()) anchoring_.join();
}

void Staleness::OnWriteSent(Clock::time_point sent) {
  const std::lock_guard lock(mutex_);
  if (!anchoring_.joinable())
    anchoring_ = StartWithoutSignals([this] { AnchorDuringLongWrites(); });
  open_writes_.insert(sent);
  changed_.notify_one();
}

void Staleness::OnWriteEnded(Clock::time_point sent, std::uint64_t index) {
  const std::lock_guard lock(mutex_);
  open_writes_.erase(sent);
  if (index != 0) InsertAnchor(sent, index - 1);
}

// A write may commit long after it was sent, as that of a global key does. The time of its reply
// is no anchor, because other clients may have seen the write before.
void Staleness::AnchorDuringLongWrites() {
  constexpr std::chrono::milliseconds kInterval{10};  // well below the usual bounds
  constexpr std::chrono::seconds kLongestWrite{10};   // the end of a write may never be reported
  std::unique_lock lock(mutex_);
  while (true) {
    changed_.wait(lock, [this] { return stopped_ || !open_writes_.empty(); });
    if (WaitFor(changed_, lock, kInterval, [this] { return stopped_; })) return;
    const Clock::time_point now = Clock::now();
    open_writes_.erase(open_writes_.begin(), open_writes_.lower_bound(now - kLongestWrite));
    if (open_writes_.empty() || now - *open_writes_.begin() < kInterval) continue;
    lock.unlock();
    const Result<HistoryPage> state = cluster_.ReadHistory();
    lock.lock();
    if (state) InsertAnchor(now, state->certificate.applied_index);
  }
}

void Staleness::InsertAnchor(Clock::time_point time, std::uint64_t index) {
  constexpr std::size_t kMaxAnchors = 100'000;
  auto later = anchors_.upper_bound(index);
  if (later != anchors_.begin() && std::prev(later)->second >= time) return;
  while (later != anchors_.end() && later->second <= time) later = anchors_.erase(later);
  anchors_[index] = time;
  if (anchors_.size() > kMaxAnchors) anchors_.erase(anchors_.begin());
}

void Staleness::NoteTtl(const std::string& key) {
  const std::lock_guard lock(mutex_);
  ttl_keys_.insert(Fnv1a64(key));
}

void Staleness::RaiseFloor(int endpoint, std::uint64_t index) {
  const std::lock_guard lock(mutex_);
  floors_[endpoint] = std::max(floors_[endpoint], index);
}

void Staleness::RaiseAllFloors(std::uint64_t index) {
  const std::lock_guard lock(mutex_);
  common_floor_ = std::max(common_floor_, index);
}

// The lowest index that is known to include everything committed by `time`.
std::uint64_t Staleness::OldestSince(Clock::time_point time) const {
  auto oldest = anchors_.rbegin();
  while (std::next(oldest) != anchors_.rend() && std::next(oldest)->second >= time) ++oldest;
  return oldest->first;
}

// The first index of each version of the keys. If one page cannot list them, the older ones are
// left out. Returns nullopt after an error.
std::optional<std::vector<std::uint64_t>> Staleness::ListStates(const ReadCall& read, Token oldest,
                                                                std::uint64_t newest) {
  std::vector<std::uint64_t> states = {oldest.index};
  if (oldest.index == newest) return states;
  oldest.term = 0;
  const Result<ChangePage> page =
      cluster_.NextChanges(read.range, {.from = oldest, .answer_at = newest});
  if (!page) return std::nullopt;
  if (page->next.index < newest) {
    oldest.index = newest - (newest - oldest.index) / 2;
    return ListStates(read, oldest, newest);
  }
  for (const KeyChange& change : page->changes) {
    if (change.revision > newest) break;
    if (!read.keys.empty() && std::ranges::count(read.keys, change.key) == 0) continue;
    const bool creates = change.record && change.record->version == 1;
    if (!creates && ttl_keys_.contains(Fnv1a64(change.key))) states.clear();
    if (states.empty() || states.back() != change.revision) states.push_back(change.revision);
  }
  return states;
}

std::optional<PastState> Staleness::StateFor(const ReadCall& read, int endpoint,
                                             const Choose& choose) {
  const Clock::time_point received = Clock::now();
  const std::lock_guard lock(mutex_);
  const Result<HistoryPage> now = cluster_.ReadHistory();
  if (!now || !now->status.enabled) return std::nullopt;
  const Range covered = Range::Prefix(now->status.prefix);
  const bool ends_within =
      covered.last.empty() || (!read.range.last.empty() && read.range.last <= covered.last);
  if (read.range.first < covered.first || !ends_within) return std::nullopt;
  const std::uint64_t newest = now->certificate.applied_index;
  InsertAnchor(received, newest);
  Token oldest = now->position();
  std::uint64_t& served = floors_[endpoint];
  oldest.index =
      std::max({common_floor_, FloorAt(read.text.port, served), read.min_index, now->status.floor,
                read.max_age ? OldestSince(received - *read.max_age) : 0});
  if (std::max(oldest.index, served) > newest) return std::nullopt;
  const auto states = ListStates(read, oldest, newest);
  if (!states) return std::nullopt;
  std::optional<std::uint32_t> variant =
      states->size() > 1 ? choose(newest_read_ >= states->back()) : std::nullopt;
  if (variant == Fault::kPreviousVersion) variant = static_cast<std::uint32_t>(states->size() - 2);
  const std::size_t last = states->size() - 1;
  const std::size_t chosen = variant ? *variant % last : last;
  PastState state{.index = (*states)[chosen], .age = std::nullopt};
  if (chosen < last && (*states)[chosen + 1] <= served) {
    state.other_node = ++other_nodes_;
  } else {
    served = state.index = std::max(state.index, served);
  }
  newest_read_ = std::max(newest_read_, state.index);
  if (const auto later = anchors_.upper_bound(state.index); later != anchors_.begin()) {
    const Clock::duration age = received - std::min(received, std::prev(later)->second);
    state.age = std::chrono::ceil<std::chrono::microseconds>(age);
  }
  return state;
}

}  // namespace quorate::testing::internal
