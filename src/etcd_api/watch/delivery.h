// The watches of one stream. Sends their events and progress while the client reads them.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string_view>
#include <unordered_map>

#include "src/etcd_api/watch/change_window.h"
#include "src/etcd_api/watch/feed.h"
#include "src/etcd_api/watch/hub.h"
#include "src/etcd_api/watch/registry.h"
#include "src/etcd_api/watch/responder.h"
#include "src/memory/account.h"
#include "src/memory/acquire.h"

namespace quorate::etcd_api::watch {

struct WatchSpec {
  std::int64_t id = 0;
  Interest interest{};
  bool fragments = false;
  bool periodic_progress = false;
  memory::Charge memory{};  // of the watch itself
  // Without any event, the client would resume after this revision or a later one.
  std::uint64_t resumes_after = 0;
};

// A stream ends when a watch has waited this long for memory. Its client then resumes.
inline constexpr std::chrono::seconds kMaxMemoryWait{10};

class Delivery {
 public:
  // `schedule` must arrange a later call of Pump(). `hub` and `responder` must outlive this object.
  Delivery(Hub& hub, Responder& responder, std::function<void()> schedule,
           Clock::duration max_memory_wait);
  ~Delivery();
  Delivery(const Delivery&) = delete;
  Delivery& operator=(const Delivery&) = delete;

  std::size_t size() const { return by_id_.size(); }
  bool Has(std::int64_t id) const { return by_id_.contains(id); }
  // A watch is sending a revision in parts. Clients join only consecutive fragments, so the stream
  // must send nothing else.
  bool IsWithinRevision() const { return unfinished_.has_value(); }
  bool IsCatchingUp() const { return !behind_.empty() || !fetching_.empty() || !arrived_.empty(); }

  // The revision of the latest state, to which Add() and RequestProgress() refer.
  std::uint64_t revision() const { return revision_; }
  void Learn(const ClusterState& state);
  void Add(WatchSpec spec, Registry::Slot slot);
  void Remove(std::int64_t id);
  // Is answered when every watch has sent its events up to that revision.
  void RequestProgress();

  // Does a limited amount of work. Returns true if it must be called again.
  bool Pump();
  void SendPeriodicProgress();
  // Returns true if every watch has sent its events up to revision(). Otherwise it arranges that
  // they will.
  bool CatchUp();
  // Reports the position to each watch that asked for progress, or whose client would resume below
  // `floor`.
  void SendLastProgress(std::uint64_t floor);

 private:
  // The memory with which a watch can read and send its next events.
  struct Needs {
    std::size_t page = 0;
    std::size_t message = 0;
    std::size_t total() const { return page + message; }
  };
  struct Watch;
  using Watches = std::list<Watch>;
  struct Watch {
    WatchSpec spec;
    Registry::Slot slot;
    std::uint64_t position = 0;      // all events up to this revision have been sent
    Watches* list = nullptr;         // that contains it
    std::uint64_t last_event = 0;    // the revision of the last one that was sent
    std::uint64_t compacted_at = 0;  // if not 0, it may have unsent events below this floor
    std::shared_ptr<Feed> feed{};
    Feed::Ticket ticket = 0;   // only in `idle_`
    Fetcher::Pending fetch{};  // only in `fetching_`
    // In `arrived_`, one of these two is set.
    std::shared_ptr<ChangeWindow> page{};
    std::unique_ptr<Error> error{};
    // Set after a lack of memory, or a gap in its feed. The watch then joins no feed until it has
    // sent a page of its own, for which it first reserves this much.
    std::optional<Needs> needs{};
    memory::Charge reserved{};  // for its next message
    std::optional<Clock::time_point> starved_at{};

    std::uint64_t resume_revision() const { return std::max(spec.resumes_after, last_event) + 1; }
  };

  struct UnfinishedRevision {
    Watches::iterator watch;
    EntryOffset offset;  // in the revision after its position
  };

  static void Move(Watches::iterator watch, Watches& to);
  void MoveToFront(Watches::iterator watch);
  void ReleasePages();
  bool ServeWatches();
  bool Attach(Watches::iterator watch);
  void ServeArrived(Watches::iterator watch);
  void ServeBehind(Watches::iterator watch);
  void ServeDue(Watches::iterator watch);
  bool SendEvents(Watches::iterator watch, ChangeWindow& window);
  bool ContinueRevision(Watches::iterator watch);
  void SendPart(Watches::iterator watch, ChangeWindow& page);
  void FinishRevision();
  bool ReserveMessage(Watches::iterator watch, const Selection& selection);
  bool TryReserve(Watch& watch, std::size_t bytes) const;
  void Fetch(Watches::iterator watch);
  void Starve(Watches::iterator watch, Needs needs);
  std::optional<Watches::iterator> NextStarved();
  void AwaitMemoryFor(std::optional<Watches::iterator> watch);
  void OnMemory(Watches::iterator watch, std::optional<memory::Charge> granted);
  void End(Watches::iterator watch, std::string_view reason);
  void RefreshPermissions();
  void OnReadError(Watches::iterator watch, const Error& error);
  void OnCompacted(Watch& watch, std::uint64_t floor);
  void OnError(const Error& error);

  std::uint64_t Limit() const;
  static std::uint64_t Reached(const Watch& idle_watch);
  bool ExtendFeeds(std::uint64_t revision);
  bool AnswerProgress();
  void SendStreamProgress(std::uint64_t revision);

  Hub& hub_;
  Responder& responder_;
  const std::shared_ptr<const std::function<void()>> schedule_;
  const Clock::duration max_memory_wait_;
  std::uint64_t revision_ = 0;
  std::uint64_t floor_ = 0;
  std::uint64_t requested_floor_ = 0;

  // Each watch is in one of these lists.
  Watches behind_;  // they have no feed, and take turns to fetch a page
  Watches fetching_;
  Watches arrived_;  // their fetch has ended
  Watches starved_;  // they wait for memory
  Watches due_;      // their feed may have events for them
  Watches idle_;     // their feed wakes them
  Watches held_;     // they have reached `held_at_`, and wait until progress has been sent
  std::unordered_map<std::int64_t, Watches::iterator> by_id_;
  std::uint64_t held_at_ = 0;
  std::optional<UnfinishedRevision> unfinished_;  // no other watch is served meanwhile
  // Only one starved watch waits at a time, because the others can often share its page.
  const Watch* waiter_ = nullptr;
  memory::Ticket memory_wait_;

  std::shared_ptr<ChangeWindow> last_page_;  // it may serve other watches too
  // It grows while pages are small. Large ones are fetched one by one, as the client reads them.
  std::size_t max_fetches_ = 1;
  // A page was released unsent. Live events wait for the next one, or they could displace it too.
  bool refetching_ = false;
  Hub::Pending permissions_read_;
  std::optional<Error> failure_;  // ends the stream
  bool denied_ = false;           // the hub's permissions are out of date

  std::deque<std::uint64_t> progress_;  // the revisions of the unanswered requests
  std::size_t work_ = 0;                // in this call of Pump()
  bool catching_up_ = false;            // its last step served a watch of `behind_`
};

}  // namespace quorate::etcd_api::watch
