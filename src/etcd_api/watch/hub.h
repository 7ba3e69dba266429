// What the watch streams of one user share: the feeds, the strong reads, the pages for watches that
// are behind, and the user's permissions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "src/etcd_api/rpc/key_space.h"
#include "src/etcd_api/watch/catch_up_queue.h"
#include "src/etcd_api/watch/change_window.h"
#include "src/etcd_api/watch/feed.h"
#include "src/etcd_api/watch/fetcher.h"
#include "src/etcd_api/watch/source.h"
#include "src/memory/pool.h"

namespace quorate::etcd_api::watch {

class Hub : public std::enable_shared_from_this<Hub> {
 public:
  // This many ranges get a feed of their own, which carries no unwanted changes. Further watches
  // share one feed for all keys that the user may watch, so native requests do not grow with them.
  static constexpr std::size_t kMaxNarrowFeeds = 16;
  // The limit is higher for ranges of several keys that overlap no other feed, such as the resource
  // types of Kubernetes. Together, those fetch each change at most once.
  static constexpr std::size_t kMaxDisjointFeeds = 256;

  using StateCallback = std::function<void(const Result<ClusterState>&)>;
  // Owns the callback of a read. The callback is not called after this has been released.
  using Pending = std::shared_ptr<const void>;

  // Each feed has an account in `pool`, because it belongs to no connection.
  Hub(std::shared_ptr<Source> source, std::shared_ptr<const KeySpace> keys,
      std::shared_ptr<memory::Pool> pool)
      : source_(std::move(source)), keys_(std::move(keys)), pool_(std::move(pool)) {}
  ~Hub() { cancellation_.Cancel(); }
  Hub(const Hub&) = delete;
  Hub& operator=(const Hub&) = delete;

  // The state is the result of a strong read that starts after this call. `start` is the oldest
  // start revision of the watches that the caller will create.
  [[nodiscard]] Pending ReadState(StateCallback done, std::uint64_t start = UINT64_MAX);
  // These two reflect the latest state.
  const Permissions& permissions() const { return permissions_; }
  bool Allows(const Range& range) const { return ScopeOf(range) != nullptr; }

  // Returns a feed that has the changes of `interest` after `position`, or null. A feed is started
  // only for a watch that has caught up, because later watches depend on it.
  std::shared_ptr<Feed> Join(const Interest& interest, std::uint64_t position, bool caught_up);
  Fetcher& fetcher() { return *fetcher_; }
  CatchUpQueue& catch_up() { return *catch_up_; }

  Clock::time_point fresh_at() const { return source_->fresh_at(); }
  // Renews fresh_at() if no feed does.
  void KeepFresh();
  // Forgets the feeds that have ended, and the reads that no stream awaits.
  void Prune();

 private:
  // The range, and whether the feed has previous values.
  using FeedKey = std::tuple<std::string, std::string, bool>;

  const Range* ScopeOf(const Range& range) const;
  std::shared_ptr<Feed> FindFeed(const Range& range, bool previous) const;
  bool DeservesDisjointFeed(const Interest& interest) const;
  void PruneFeeds();
  void StartStateRead();

  const std::shared_ptr<Source> source_;
  const std::shared_ptr<const KeySpace> keys_;
  const std::shared_ptr<memory::Pool> pool_;
  const std::shared_ptr<Fetcher> fetcher_ = std::make_shared<Fetcher>(source_, keys_);
  const std::shared_ptr<CatchUpQueue> catch_up_ = std::make_shared<CatchUpQueue>();
  const Cancellation cancellation_ = Cancellation::Make();
  Permissions permissions_;
  std::map<FeedKey, std::weak_ptr<Feed>> feeds_;  // owned by their watches

  bool reading_state_ = false;
  std::vector<std::weak_ptr<const StateCallback>> state_readers_;  // they wait for the next read
  std::uint64_t oldest_start_ = UINT64_MAX;                        // of those readers
};

}  // namespace quorate::etcd_api::watch
