// Polls confirm reads with the nearest majority of voters, without a round of the leader. The proof
// is in docs/internals/consistency-proofs.md, and polls.cc also connects them to the core.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "raft/configuration.h"
#include "raft/options.h"
#include "raft/round_trip.h"
#include "raft/types.h"

namespace quorate::raft {

// The state of one member at some moment after a poll was sent.
struct PollAnswer {
  NodeId from = kNoNode;
  Uuid directory;
  Term term = 0;
  Position last;                // of its log
  std::optional<Index> commit;  // only from a leader that has committed an entry of `term`
};

// The polls that a node has sent and that are not confirmed yet.
class Polls {
 public:
  // Beyond this number, a new poll replaces the oldest one.
  static constexpr std::size_t kMaxOpen = 1024;

  struct Sent {
    std::uint64_t id = 0;  // ascending from 1
    Time at{0};
  };

  std::uint64_t next_id() const { return next_id_; }
  bool empty() const { return open_.empty(); }

  // Returns the id of a new poll, and gives up those that are older than `lifetime`.
  std::uint64_t Start(Time now, Duration lifetime);
  // Ignores an answer to a poll that is not open, and a second answer of the same member.
  void Record(std::uint64_t id, const PollAnswer& answer);
  // Returns the newest poll which proves that nothing after `known` was committed when it was sent,
  // and closes it and all older ones. `known` must be committed, and `in_force` must be the
  // configuration at that position.
  std::optional<Sent> Confirm(Position known, const Configuration& in_force);
  void Clear() { open_.clear(); }

 private:
  struct Open {
    Sent sent;
    std::vector<PollAnswer> answers;
    std::optional<Index> failed_at;  // these answers do not confirm this index
  };

  std::deque<Open> open_;  // consecutive ids
  std::uint64_t next_id_ = 1;
};

// Measures the round trips to the voters, and decides from them when the next poll is due. Where
// polls cannot beat the leader's answers, only a rare probe keeps the measurements current.
class PollSchedule {
 public:
  explicit PollSchedule(const Options& options) : options_(options) {}

  void NoteAnswer(NodeId voter, Time sent, Time now) { trips_[voter].Note(sent, now); }
  // Decides whether polls are useful, from the round trips so far.
  void Assess(const VoterSet& voters, NodeId self, NodeId leader);
  void NoteRead() { reads_wait_ = true; }
  void NoteSent(Time now);
  void Reset();

  bool useful() const { return useful_; }
  // The time of the next poll, or of the next probe if polls are not useful.
  Time Due() const;

 private:
  std::optional<Duration> TripTo(NodeId voter) const;
  std::optional<Duration> TripToMajority(const VoterSet& voters, NodeId self) const;

  const Options options_;
  std::map<NodeId, RoundTrip> trips_;
  bool useful_ = false;
  Duration idle_interval_{0};
  bool reads_wait_ = false;
  std::optional<Time> last_sent_;
};

}  // namespace quorate::raft
