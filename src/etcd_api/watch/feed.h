// One native watch that follows the newest changes of a range for all watches within it. It keeps
// the last changes in memory. It never waits for a watch, and queues nothing for one: a watch that
// falls out of the window reads pages of its own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <unordered_map>

#include "base/range_index.h"
#include "src/etcd_api/watch/change_window.h"
#include "src/etcd_api/watch/page_memory.h"
#include "src/etcd_api/watch/source.h"

namespace quorate::etcd_api::watch {

// The callbacks must not call the feed.
class Feed : public std::enable_shared_from_this<Feed> {
 public:
  // The window holds this much in addition to the newest page, while memory has room.
  static constexpr std::size_t kWindowBytes = std::size_t{1} << 20;
  static constexpr std::size_t kSmallWindowBytes = 64 << 10;  // for each of many feeds

  using Ticket = RangeIndex::Id;
  // The argument is a revision up to which the awaited range has not changed.
  using Wake = std::function<void(std::uint64_t unchanged_through)>;
  using Observer = std::weak_ptr<const std::function<void()>>;

  // The window is charged to `account`. The feed stops with NoMemoryError() if a page does not fit.
  Feed(std::shared_ptr<Source> source, std::shared_ptr<const KeySpace> keys, Range range,
       std::uint64_t after, bool previous, std::shared_ptr<memory::Account> account,
       std::size_t window_bytes);
  ~Feed();
  Feed(const Feed&) = delete;
  Feed& operator=(const Feed&) = delete;

  // Requests pages until the feed stops or is destroyed. Call it once.
  void Poll();

  ChangeWindow& window() { return window_; }
  // Set once the feed has stopped.
  const std::optional<Error>& error() const { return error_; }

  // Calls `wake` once, when a key in `range` changes or the feed stops. `range` must stay valid
  // until then, or until Forget().
  Ticket Await(const Range& range, Wake wake);
  void Forget(Ticket ticket);

  // Extends the window to a committed revision at once, even if the range has no changes. The
  // observer is called after the next page, which may still end before that revision.
  void Reach(std::uint64_t revision, const Observer& observer);

 private:
  struct Waiter {
    std::string_view first;
    Wake wake;
  };

  void Read(std::uint64_t answer_at, const Cancellation& cancellation, ChargedPageCallback done);
  void Probe();
  void OnPage(Result<ChangePage> page, memory::Charge charge);
  void WakeWaiter(Ticket ticket, std::uint64_t unchanged_through);

  const std::shared_ptr<Source> source_;
  const std::size_t window_bytes_;
  ChangeWindow window_;
  std::optional<Error> error_;
  const Cancellation polling_ = Cancellation::Make();

  RangeIndex ranges_;
  std::unordered_map<Ticket, Waiter> waiters_;
  Ticket last_ticket_ = 0;

  // A probe is a second request for Reach(), which the node answers without holding it.
  Cancellation probing_;  // empty while there is none
  std::uint64_t wanted_ = 0;
  std::set<Observer, std::owner_less<>> observers_;
};

}  // namespace quorate::etcd_api::watch
