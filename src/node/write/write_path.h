// This folder takes a write from its arrival, through the log, to its answer.
//
// Read in this order:
//   write_path.h        admission, proposal and completion
//   proposals.h         the writes of one event-loop iteration
//   write_throttle.h    backpressure from the storage engine
//   timeline.h          when a write reached each stage, stored in an index_range_map.h
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <vector>

#include "raft/raft.h"
#include "src/node/apply/applier.h"
#include "src/node/data_dir/disk_space_monitor.h"
#include "src/node/host/host.h"
#include "src/node/write/proposals.h"
#include "src/node/write/timeline.h"
#include "src/node/write/write_throttle.h"

namespace quorate::server {

// Proposes the writes of one event-loop iteration as one batch, and answers each write through
// Host::OnWrite() once its outcome is certain, or this node can no longer learn it. Event loop
// only.
class WritePath {
 public:
  class Listener {
   public:
    virtual ~Listener() = default;
    // Takes the place of Host::OnWrite() for the ticket Proposal::kNoClient.
    virtual void OnInternalWriteDone(WriteStatus status) = 0;
  };
  struct Deps {
    Host& host;
    raft::Raft& core;
    const Applier& applier;
    const DiskSpaceMonitor& disk;
    Listener& listener;
  };
  // A write with this ticket is admitted like a client's, but its result is discarded.
  static constexpr std::uint64_t kUnansweredTicket = Proposal::kNoClient - 1;

  explicit WritePath(const Deps& deps) : deps_(deps) {}

  // The term in which this node is the leader, or 0.
  raft::Term LeadingTerm() const {
    return deps_.core.role() == raft::Role::kLeader ? deps_.core.term() : 0;
  }

  // Queues a copy of `command` followed by `stamp`, and sets `proposal.term`. A stamp is valid only
  // in the term in which it was made, so the command is not proposed in any other term.
  void Add(Proposal proposal, std::string_view command, std::string_view stamp = {}) {
    proposal.term = LeadingTerm();
    proposals_.Add(proposal, command, stamp);
  }
  // Proposes or rejects the queued writes. They may stay queued during a leadership transfer and
  // under backpressure.
  void ProposeQueued(raft::Time now);
  // Rejects all writes that have not been proposed yet, now and later, with kShuttingDown.
  void Stop() { stopped_ = true; }
  bool stopped() const { return stopped_; }

  // Records the core's commit index. `by` is the node whose acknowledgement has just arrived.
  void RecordCommit(raft::Time now, raft::NodeId by);
  void OnLogDurable(raft::Time now);
  void OnApplied(const std::vector<storage::Applied>& results);
  // Answers the pending writes of a node that has stopped applying. Call it in each iteration.
  void AnswerStranded(raft::Time now);
  // Answers the writes up to `index` with kUnknown, because a snapshot does not tell their outcome.
  void OnSnapshotInstalled(raft::Index index);
  void OnSoftStateChanged();

  const Timeline& timeline() const { return timeline_; }

 private:
  struct PendingWrite {
    raft::Index index = 0;
    raft::Term term = 0;
    std::uint64_t ticket = 0;
  };

  void Throttle(raft::Time now);
  template <typename Predicate>
  void RejectUnless(const Predicate& admit, WriteStatus status);
  void Complete(const storage::Applied& applied);
  void AnswerUnknownThrough(raft::Index index);
  void Answer(std::uint64_t ticket, const WriteResult& result);

  const Deps deps_;
  Proposals proposals_;
  WriteThrottle throttle_;
  std::deque<PendingWrite> pending_;  // proposed but not applied, ordered by term and then index
  std::optional<raft::Time> stranded_since_;
  Timeline timeline_;
  bool stopped_ = false;
};

}  // namespace quorate::server
