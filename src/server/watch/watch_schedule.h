// Decides when and in which order watches are answered, so that they cannot monopolize the event
// loop. These types are for the event loop's thread.
#pragma once

#include <cstddef>

#include "base/fair_queue.h"
#include "raft/types.h"
#include "src/server/protocol/read_turn.h"
#include "src/server/watch/watch_set.h"

namespace quorate::server {

// Watches that are ready to be answered. Users take turns, and so do the connections of each, so
// that one with many watches does not delay the others.
class WatchQueue {
 public:
  bool empty() const { return queue_.empty(); }
  std::size_t size() const { return queue_.size(); }

  void Push(Watch watch);
  // The queue must not be empty.
  Watch Pop() { return queue_.Pop(); }

 private:
  using Turns = FairQueue<ReadTurn::Owner, FairQueue<ReadTurn::Caller, Fifo<Watch>, 1>, 1>;
  // Connections with small pages alternate with all others, or each of their events would wait for
  // a large page of every other connection.
  FairQueue<bool, Turns, 1> queue_;
};

// Limits the event loop's time for watches. A batch matches new changes and answers queued watches.
// A direct reply answers a request that has just arrived or reached its deadline.
class WatchBudget {
 public:
  // A batch stops replying after this time.
  static constexpr raft::Duration kBatchDuration{5'000};

  raft::Time next_batch() const { return next_batch_; }
  // Records a batch that ended at `now` and used this much CPU time. On average batches get a fifth
  // of the loop's time. A short backlog may use half of it.
  void OnBatch(raft::Time now, raft::Duration used, bool finished);

  // If it returns false, the watch has to be queued.
  bool MayReplyDirectly(raft::Time now);
  void OnDirectReply(raft::Duration took);

 private:
  raft::Time next_batch_{0};
  raft::Time paid_until_{0};  // when the pauses owed for all batches so far end
  raft::Time window_end_{0};
  raft::Duration direct_used_{0};  // in the current window
};

}  // namespace quorate::server
