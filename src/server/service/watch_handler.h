// Serves watches by long polling. A request is held until a key in its range changes. The client
// then gets a reply and sends the next request. The node therefore buffers nothing for a slow
// client, which only has a position in the state machine's ChangeLog.
//
// Like a write, a page first gets a small allowance. A watch whose next entry exceeds it waits in a
// queue of its own, so that the watchers of one large delete do not delay all other events.
//
// Changes that the ChangeLog has forgotten come from the history rows. Only a few such requests
// are passed to the ReadExecutor at a time. The others wait here, where they can get an empty page.
// Recent changes whose previous values are on disk have another such queue, and a worker of their
// own, so that live events wait neither for scans nor for replays.
#pragma once

#include <cstdint>
#include <memory>

#include "client/proto/frame.h"
#include "raft/types.h"
#include "src/server/protocol/request.h"
#include "src/server/watch/watch_schedule.h"
#include "src/server/watch/watch_set.h"
#include "storage/state/watch/watch_page.h"

namespace quorate::server {

class Authorizer;
class ReadExecutor;
class Replica;
class RequestTracker;
class Responder;

// For the event loop's thread. service.h describes the contract of all handlers.
class WatchHandler {
 public:
  struct Deps {
    const Replica& replica;
    Authorizer& authorizer;
    RequestTracker& requests;
    Responder& responder;
    ReadExecutor& reads;
  };
  explicit WatchHandler(const Deps& deps) : deps_(deps) {}

  void Handle(const wire::Frame& frame, Request request);

  // Replies to the watches that newly applied changes affect. Call it after each pass of the
  // replica. Under load it skips passes, so that watches use at most a fifth of the loop's time.
  void OnPass();
  raft::Time NextDeadline() const;
  void OnDeadline(raft::Time now);
  std::size_t waiting() const {
    return held_.size() + ready_.size() + large_.size() + behind_.waiting.size() +
           unread_.waiting.size();
  }
  void DropOrphans() { held_.DropOrphans(); }
  // Replies to all watches. Call it after RequestTracker::Stop().
  void Stop();

 private:
  class ChangesLookup;

  static constexpr int kMaxHistoryReads = 16;
  // These keep their worker busy. Each reserves memory for a page, and precedes any new watch.
  static constexpr int kMaxValueReads = 4;

  // How one attempt to answer a watch finds its changes.
  enum class Source : std::uint8_t {
    kDirect,   // in memory, outside a batch (see WatchBudget)
    kBatch,    // in memory, within a batch
    kLarge,    // the same without an allowance
    kHistory,  // on the read worker
    kValues,   // on the urgent worker, which reads the previous values of recent changes
    kNone,     // the reply is an empty page at the watcher's position
  };

  // The watches that wait for one worker.
  struct DiskQueue {
    bool MayStart() const { return !waiting.empty() && running.use_count() <= max_running; }

    Source source = Source::kHistory;
    int max_running = 0;
    WatchQueue waiting{};
    // Each running lookup shares this, and may outlive the handler.
    std::shared_ptr<const bool> running = std::make_shared<const bool>(true);
  };

  static bool UsesDisk(Source source) {
    return source == Source::kHistory || source == Source::kValues;
  }
  void StartRead(Watch watch, const ReadNeed& need, Source source);
  void Hold(Watch watch);
  void ReleaseHeld();
  void Enqueue(Watch watch, WatchQueue& queue);
  void Resume(Watch watch, raft::Time now, Source source);
  bool HasQueued() const { return !ready_.empty() || !large_.empty(); }
  void ServeBatch(WatchQueue& queue, Source source);
  void ResumeNext(WatchQueue& queue, raft::Time now, Source source);

  const Deps deps_;
  WatchSet held_;
  WatchQueue ready_;
  WatchQueue large_;  // these have exceeded the allowance
  DiskQueue behind_{Source::kHistory, kMaxHistoryReads};
  DiskQueue unread_{Source::kValues, kMaxValueReads};
  WatchBudget budget_;
  storage::WatchPageCache last_page_;
  bool changed_ = false;  // applied changes have not been matched with `held_` yet
};

}  // namespace quorate::server
