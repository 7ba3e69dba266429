// What must hold after every event, whatever the seed.
//
// This folder checks safety. Read this file with committed_log.h, durable_record.h and
// membership_tracker.h, then history.h, linearizability.h, freshness_audit.h, expiry_audit.h,
// past_states.h and lease_audit.h.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "raft/raft.h"
#include "tests/sim/checkers/committed_log.h"
#include "tests/sim/checkers/durable_record.h"
#include "tests/sim/runtime/random.h"
#include "tests/sim/checkers/membership_tracker.h"

namespace quorate::sim {

// A promise was broken: ends the run.
struct Violation {
  std::string invariant;  // its name, in kebab-case
  std::string detail;
};
[[noreturn]] void Violate(std::string invariant, std::string detail);

// Sees the whole cluster, which no node can. Each check costs what changed, so that all run after
// every event.
class Invariants {
 public:
  // `nodes`: the founders come first.
  Invariants(int nodes, int founders)
      : founders_(founders), nodes_(static_cast<std::size_t>(nodes) + 1) {}

  // All nodes begin anew from the state at `position`. What was promised before is over, but for
  // one thing: no index is given out twice.
  void BeginHistory(raft::Position position, std::uint64_t state_hash);
  // How often that has happened.
  std::uint64_t history() const { return history_; }

  DurableRecord& record(raft::NodeId node) { return nodes_[node].record; }

  // The log of `node` is about to be told to write `batch`.
  void OnAppend(raft::NodeId node, const raft::AppendBatch& batch);
  // A process starts on what its log recovered.
  struct Started {
    raft::Self self;
    raft::Position applied;  // by its state machine
    bool damaged = false;    // that was: it is an empty one
  };
  void OnStart(const Started& started, const storage::LogRecovery& recovery);
  // A database is opened: at a start, or to take the place of the present one.
  void OnOpenState(raft::NodeId node, raft::Position at, std::uint64_t state_hash);
  // The directory of `node` is gone, and it will start with an empty one.
  void OnWipe(raft::NodeId node);
  // The same, but the new one is made to join the cluster as a new member.
  void OnRenew(raft::NodeId node);
  // An image is taken of the disk of `node`. What is returned is to be called when the disk becomes
  // that image again: then the node has promised no more than it had by now.
  std::function<void()> OnImage(SimTime now, raft::NodeId node);
  void OnEvent(SimTime now, const raft::Raft& core);
  // Until this moment `node` may answer reads from what it knows as the leader of `term`.
  void OnLease(raft::NodeId node, raft::Term term, SimTime until) {
    nodes_[node].lease = {term, until};
  }
  void OnSend(SimTime now, const raft::Raft& core, const raft::Message& message);
  void OnApply(SimTime now, raft::NodeId node, const raft::Entry& entry, std::uint64_t state_hash);
  // `node` answers a read with the state at `index`; eventual reads must never go back.
  // `before`: what it had served when this read was asked; 0 if the read may go back behind that.
  void OnServed(raft::NodeId node, raft::Index index, raft::Index before);
  raft::Index served(raft::NodeId node) const { return nodes_[node].served; }
  // `node` claims that everything committed by `at` has an index <= `index`.
  void OnFreshness(raft::NodeId node, SimTime at, raft::Index index);

  // Every member holds who the members are: the cluster is founded. Only from then on is anybody
  // served, and a directory that is replaced must never take part again.
  bool founded() const { return founded_.has_value(); }
  // The entry that says so.
  raft::Index founded_at() const { return founded_at_.index; }
  // Whether every disk holds that. The leader says so when all others do, and forgets its own.
  bool FoundedOnEveryDisk() const;
  // Its directory is not the one that the cluster was founded with.
  bool wiped(raft::NodeId node) const { return nodes_[node].wiped; }
  MembershipTracker& roll() { return roll_; }
  const MembershipTracker& roll() const { return roll_; }
  // Its directory is that of a member, or may be: the cluster is not founded.
  bool IsMember(raft::NodeId node) const;

  raft::Index committed() const { return committed_.last(); }
  // Of the history: committed entries follow it.
  raft::Index start() const { return committed_.start(); }
  // Of the committed entry at `index`, or of the backup's last; 0 if there is none.
  raft::Term TermAt(raft::Index index) const {
    return index == backup_.index ? backup_.term : committed_.TermAt(index);
  }
  raft::Term highest_term() const { return leaders_.empty() ? 0 : leaders_.rbegin()->first; }
  raft::Index CommittedBy(SimTime at) const { return committed_.LastBy(at); }
  // The committed entry at `index`.
  const raft::Entry& EntryAt(raft::Index index) const;

 private:
  struct NodeState {
    DurableRecord record;
    raft::Uuid uuid;
    std::uint64_t boot_id = 0;
    bool wiped = false;
    bool rolled_back = false;
    bool lost_disk = false;  // once; what it acknowledged before may still be counted
    raft::Index commit = 0;
    raft::Index applied = 0;
    raft::Term term = 0;
    raft::Role role = raft::Role::kFollower;
    raft::Configuration configuration;  // of a leader: in force
    raft::Index configured_at = 0;
    raft::Position acked;    // the last acknowledgement: index, and the term in which it was given
    raft::Index served = 0;  // the highest index ever served, over all lives
    struct {
      raft::Term term = 0;
      SimTime until{0};
    } lease;
  };
  struct Known {
    raft::Entry entry;
    raft::Term previous_term = 0;
  };

  void CheckLogMatching(NodeState& node, const raft::Entry& entry, raft::Term previous_term);
  void CheckEntries(NodeState& node, const std::vector<raft::Entry>& entries,
                    raft::Term previous_term);
  void CheckCommit(SimTime now, NodeState& node, const raft::Raft& core);
  void CheckNewlyCommitted(const raft::Raft& core, raft::Index index, raft::Term term);
  void CheckLeader(NodeState& node, const raft::Raft& core);
  void CheckLeases(SimTime now) const;
  void MaybeFounded(const raft::Entry& entry);
  bool BegunAgain(raft::Index index);
  bool Is(const raft::Member& member) const;
  void CheckOneCommits() const;

  int founders_;
  std::vector<NodeState> nodes_;                // by id
  std::optional<raft::Configuration> founded_;  // the configuration that says so
  raft::Position founded_at_;                   // its entry
  CommittedLog committed_;
  MembershipTracker roll_;
  std::uint64_t history_ = 0;
  raft::Position backup_;          // that the history began with
  std::uint64_t backup_hash_ = 0;  // of its state
  raft::Index given_out_ = 0;      // the highest index of all histories before
  std::map<std::pair<raft::Index, raft::Term>, Known> entries_;
  std::map<raft::Term, std::pair<raft::NodeId, std::uint64_t>> leaders_;
};

}  // namespace quorate::sim
