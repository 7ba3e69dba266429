// What nodes say to each other. Plain structs; Protobuf exists only at the edge
// (src/server/peer_codec).
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "raft/entry.h"
#include "raft/types.h"

namespace quorate::raft {

// A reading of a follower's own clock. Opaque to the leader, which only hands it back.
struct ClockReading {
  Time at{0};
  // Random; new with each start and each jump of the clock: readings from before mean nothing.
  std::uint64_t clock_id = 0;
  friend bool operator==(const ClockReading&, const ClockReading&) = default;
};

// A fact that never expires: everything committed anywhere by `at`, read from the clock of the node
// that it is for, has index <= `index`.
struct Anchor {
  Index index = 0;
  Time at{0};
  std::uint64_t clock_id = 0;  // as in ClockReading
  friend bool operator==(const Anchor&, const Anchor&) = default;
};

// Pre-votes ask for the term after the sender's own without entering it (thesis 9.6).
struct VoteRequest {
  bool pre_vote = false;
  // The term the sender wants to lead; equals the message's term unless pre_vote.
  Term for_term = 0;
  Position last;  // of the sender's log
  // The leader asked for this election (TimeoutNow): leader stickiness does not apply.
  bool transfer = false;
  std::uint64_t boot_id = 0;  // of the sender's process
};

struct VoteReply {
  bool pre_vote = false;
  Term for_term = 0;  // as in the request
  bool granted = false;
  // As in the request: a vote is for the process that asked for it, not for whoever runs under its
  // id by the time the answer arrives.
  std::uint64_t boot_id = 0;
  std::uint32_t features = kFeatureVersion;  // that the voter understands
};

// Append lane. Entries follow `previous`; there may be none (a probe).
struct Append {
  Position previous;
  Index commit = 0;
  std::uint64_t round = 0;
  std::optional<Anchor> anchor;
  std::vector<Entry> entries;
  // The cluster was restored from a backup, and its history begins behind `previous`: a log that
  // ends with the backup lacks nothing before it.
  bool begins_history = false;
};

struct AppendReply {
  bool accepted = false;
  // Accepted: everything up to `verified` equals the leader's log (proven in this term by a
  // previous-entry check), and everything up to `durable` <= verified is on the follower's disk
  // too. Never the follower's last index: CCF's ack bug.
  Index verified = 0;
  Index durable = 0;
  // Rejected: `rejected` is the request's previous index, `hint` the last position that may match.
  Index rejected = 0;
  Position hint;
  std::uint64_t round = 0;  // the highest round received in this term
  ClockReading clock;
  bool full = false;  // this node's disk has no room for more entries
  // Not 0: its log is whole and its state is lost. It needs a snapshot at this index or a later
  // one.
  Index state_needed_from = 0;
  // For how long the sender votes for nobody from the moment at which it took up what it
  // acknowledges: what a lease rests on.
  Duration withholds{0};
};

// Control lane: never queued behind entries, never waits for a disk.
struct Heartbeat {
  // May exceed what the follower holds. The follower commits only its verified prefix.
  Index commit = 0;
  std::uint64_t round = 0;
  std::optional<Anchor> anchor;
};

struct HeartbeatReply {
  std::uint64_t round = 0;
  ClockReading clock;
  bool full = false;  // as in AppendReply, and so are the next
  Index state_needed_from = 0;
  Duration withholds{0};
};

// "The log no longer reaches you: fetch this snapshot, which I keep." On the control lane, repeated
// until an AppendReply says that the follower holds as much. The follower pulls it in its own time.
struct SnapshotOffer {
  std::uint64_t snapshot = 0;  // the sender's name for it
  Position position;
};

// A follower asks the leader for a read index; `id` is fresh for each attempt (etcd #20418).
struct ReadIndexRequest {
  std::uint64_t id = 0;
  std::uint64_t read = 0;  // the sender's own, of RequestRead(): it is not sent
};

struct ReadIndexReply {
  std::uint64_t id = 0;
  bool granted = false;  // false: this node does not lead, or could not confirm that it does
  Index index = 0;
  bool lease = false;  // no quorum was asked
};

// "Campaign at once" (thesis 3.10).
struct TimeoutNow {};

// Asks a voter where its log ends (polls.h). It is answered in any term.
struct Poll {
  std::uint64_t id = 0;  // 0: a probe, which only measures the round trip
  ClockReading sent;     // its clock id names the process that asks
  std::uint64_t incarnation = 0;
};

// The voter's term is that of the message.
struct PollReply {
  std::uint64_t id = 0;  // as in the poll, and so is `sent`
  ClockReading sent;
  Position last;                // of the voter's log
  std::optional<Index> commit;  // only from a leader that has committed an entry of its term
};

using MessageBody =
    std::variant<VoteRequest, VoteReply, Append, AppendReply, Heartbeat, HeartbeatReply,
                 SnapshotOffer, ReadIndexRequest, ReadIndexReply, TimeoutNow, Poll, PollReply>;

struct Message {
  NodeId from = kNoNode;
  NodeId to = kNoNode;
  Uuid from_uuid;  // of the sender's data directory
  Term term = 0;   // the sender's current term
  MessageBody body;
};

}  // namespace quorate::raft
