// What the leader knows about one other member, and the window of entries on their way to it.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>

#include "raft/message.h"
#include "raft/round_trip.h"
#include "raft/types.h"

namespace quorate::raft {

enum class ProgressState {
  kProbe,      // the follower's log is unknown: one small append at a time until one is accepted
  kReplicate,  // known to match: appends are pipelined up to a window in bytes
  kSnapshot,   // the log does not reach it, or costs more than a snapshot: it is offered one
};

struct Progress {
  Uuid uuid;  // of the directory that its last message came from
  ProgressState state = ProgressState::kProbe;
  Index match = 0;                // durable on the follower: what counts towards commit
  std::uint64_t match_round = 0;  // the last round that had begun when `match` rose
  Index next = 1;                 // the next entry to send
  bool probe_sent = false;
  Index snapshot_floor = 0;  // kSnapshot: what it must hold durably before entries are sent again
  Index offered = 0;  // kSnapshot: the lowest position offered since; it may be fetching that one
  Time snapshot_since{0};  // kSnapshot: its start, or the last progress of the transfer
  // It has had a snapshot and not caught up yet: only a cut log sends it another, or one that takes
  // longer than the log grows would be followed by the next for ever (ClickHouse Keeper #107338).
  bool prefer_log = false;
  // The end of the log at some moment, and whether the last such goal was reached within an
  // election timeout: then it may vote.
  Index goal = 0;
  Time goal_set{0};
  bool keeps_up = false;

  // The entry that removed it from the members; 0: it is one. It is still told of that.
  Index left_at = 0;
  Time left{0};
  std::uint64_t told_in = 0;  // the round whose heartbeat says that the entry is committed

  // It has no room for entries, as of its last reply. Before the first one it is taken to be as full
  // as the leader, or full leaders would hand over to each other in circles.
  bool disk_full = false;
  Index state_needed_from = 0;  // AppendReply, likewise
  Time state_offered{0};
  bool fetching = false;    // entries are being read from disk for it
  Time last_sent{0};        // of an append
  Index reads_at = 0;       // reads at that node wait for the entries up to this one
  Time last_heard{0};       // of anything in this term
  std::uint64_t round = 0;  // the highest it acknowledged in this term
  Duration withholds = Duration::max();  // AppendReply: the least that it said of that round

  std::optional<ClockReading> clock;  // the latest to arrive in this term (not the largest)
  std::optional<Anchor> anchor;       // to hand over with the next message
  std::optional<Time> commit_notice_due;  // set while no message has carried the commit index
  Time last_notice{0};                    // notices.cc
  Time last_anchor_notice{0};

  // One round at a time measures the round trip to it.
  RoundTrip round_trip;
  std::uint64_t timed_round = 0;
  Time timed_round_started{0};

  struct Inflight {
    Index last = 0;
    std::size_t bytes = 0;
  };
  std::deque<Inflight> inflight;
  std::size_t inflight_bytes = 0;

  bool TakesEntries() const { return state == ProgressState::kReplicate && !disk_full; }
  void Sent(Index last, std::size_t bytes);
  // Frees the window up to what is durable: what a follower has received and not synced still fills
  // its memory.
  void Acknowledged(Index verified, Index durable);
  // Keeps the newer anchor, because replies on different lanes overtake each other.
  void OfferAnchor(const Anchor& fresh);
  void BecomeProbe(Index next_index);
  void BecomeReplicate(Index next_index);
  void BecomeSnapshot(Time now, Index floor);
};

}  // namespace quorate::raft
