#include "src/etcd_api/watch/hub.h"

#include <algorithm>

#include "base/situation.h"

namespace quorate::etcd_api::watch {

Hub::Pending Hub::ReadState(StateCallback done, std::uint64_t start) {
  auto callback = std::make_shared<const StateCallback>(std::move(done));
  state_readers_.push_back(callback);
  oldest_start_ = std::min(oldest_start_, start);
  QUORATE_SITUATION_IF("etcd-watch-during-state-read", reading_state_);
  if (!reading_state_) StartStateRead();
  return callback;
}

void Hub::StartStateRead() {
  reading_state_ = true;
  source_->ReadState(cancellation_, std::exchange(oldest_start_, UINT64_MAX),
                     [weak = weak_from_this(), readers = std::exchange(state_readers_, {})](
                         const Result<ClusterState>& state) {
                       const auto self = weak.lock();
                       if (self == nullptr) return;
                       if (state) self->permissions_ = state->permissions;
                       if (!state && state.error().code == ErrorCode::kDenied)
                         self->permissions_ = {};
                       for (const auto& reader : readers) {
                         if (const auto callback = reader.lock()) (*callback)(state);
                       }
                       self->reading_state_ = false;
                       if (!self->state_readers_.empty()) self->StartStateRead();
                     });
}

const Range* Hub::ScopeOf(const Range& range) const {
  const auto scope = std::ranges::find_if(
      permissions_.scopes, [&](const Range& allowed) { return Contains(allowed, range); });
  return scope == permissions_.scopes.end() ? nullptr : &*scope;
}

std::shared_ptr<Feed> Hub::FindFeed(const Range& range, bool previous) const {
  const auto found = feeds_.find({range.first, range.last, previous});
  if (found == feeds_.end()) return nullptr;
  std::shared_ptr<Feed> feed = found->second.lock();
  return feed != nullptr && !feed->error() ? feed : nullptr;
}

std::shared_ptr<Feed> Hub::Join(const Interest& interest, std::uint64_t position, bool caught_up) {
  const Range& range = interest.range;
  const Range* const scope = ScopeOf(range);
  if (scope == nullptr) return nullptr;
  std::shared_ptr<Feed> feed = FindFeed(range, interest.previous);
  if (feed == nullptr) feed = FindFeed(*scope, interest.previous);
  QUORATE_SITUATION_IF("etcd-watches-share-feed",
                       feed != nullptr && position >= feed->window().after());
  if (feed != nullptr) return position >= feed->window().after() ? feed : nullptr;
  if (!caught_up) return nullptr;
  PruneFeeds();
  const bool narrow = feeds_.size() < kMaxNarrowFeeds;
  const bool disjoint = !narrow && DeservesDisjointFeed(interest);
  const Range& followed = narrow || disjoint ? range : *scope;
  auto account = std::make_shared<memory::Account>(pool_, memory::Port::kEtcd);
  account->SetUser(permissions_.user);
  feed = std::make_shared<Feed>(source_, keys_, followed, position, interest.previous,
                                std::move(account),
                                disjoint ? Feed::kSmallWindowBytes : Feed::kWindowBytes);
  feed->Poll();
  feeds_[{followed.first, followed.last, interest.previous}] = feed;
  return feed;
}

// The polls of each feed count against the user's limits.
bool Hub::DeservesDisjointFeed(const Interest& interest) const {
  if (permissions_.quota != 0 || permissions_.rate_limited) return false;
  const Range& range = interest.range;
  if (feeds_.size() >= kMaxDisjointFeeds || range.last == range.first + '\0') return false;
  return std::ranges::none_of(feeds_, [&](const auto& entry) {
    const auto& [first, last, previous] = entry.first;
    return previous == interest.previous && (last.empty() || range.first < last) &&
           (range.last.empty() || first < range.last);
  });
}

void Hub::KeepFresh() {
  if (feeds_.empty() && !reading_state_) StartStateRead();
}

void Hub::PruneFeeds() {
  std::erase_if(feeds_, [](const auto& entry) {
    const std::shared_ptr<Feed> feed = entry.second.lock();
    return feed == nullptr || feed->error().has_value();
  });
}

void Hub::Prune() {
  PruneFeeds();
  std::erase_if(state_readers_, [](const auto& reader) { return reader.expired(); });
  fetcher_->Prune();
}

}  // namespace quorate::etcd_api::watch
