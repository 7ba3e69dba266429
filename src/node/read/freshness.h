// The algebra of reads: what a read asks for, what a node knows, and what follows from
// the two. Pure: no clock, no state machine, no messages; the server and the simulator judge by it
// alike.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "raft/raft.h"
#include "raft/types.h"

namespace quorate::wire {
enum Code : int;  // wire.proto
}

namespace quorate::server {

enum class OnUnmet : std::uint8_t { kWait, kRefuse, kServeAnyway };

// How fresh an answer must be: one form for every level. They combine.
//   strong     max_age 0
//   bounded    max_age D, max_lag K: all but K entries of what was committed D ago
//   session    min_index, from the token
//   eventual   nothing set
//   as-of      min_index and exact
// A strong-local read has the need of a strong read or of a session read: local_read.h chooses.
struct ReadNeed {
  std::optional<raft::Duration> max_age{};  // nothing: any age
  raft::Index max_lag = 0;                  // only with max_age above 0
  raft::Index min_index = 0;
  raft::Term min_term = 0;        // of the entry at min_index; 0: not known, not checked
  std::uint64_t incarnation = 0;  // of the history that min_index counts in; 0: likewise
  OnUnmet on_unmet = OnUnmet::kWait;
  // The answer is the state at exactly min_index, so it does not matter what the node served before
  // a restart.
  bool exact = false;

  bool strong() const { return max_age && max_age->count() == 0; }
  raft::Index as_of() const { return exact ? min_index : 0; }  // 0: the current state
};

// Facts that never expire, each: everything committed anywhere by this node's own time `at` has an
// index <= `index`. Kept are the newest one that is applied, which the bound rests on, and newer
// ones.
class Anchors {
 public:
  void Note(const raft::Anchor& fresh);
  // Forgets what newer ones have made useless, now that `applied` is.
  void Trim(raft::Index applied);
  void Clear() { anchors_.clear(); }

  bool empty() const { return anchors_.empty(); }
  const raft::Anchor& newest() const { return anchors_.back(); }
  // The newest that says something of a state at `index`: all but `max_lag` entries of what was
  // committed by then are in it. Null: none.
  const raft::Anchor* Proving(raft::Index index, raft::Index max_lag) const;
  // Before Trim(applied) the one that the bound of a state at `applied` rested on so far.
  const raft::Anchor* oldest() const { return anchors_.empty() ? nullptr : &anchors_.front(); }

 private:
  std::deque<raft::Anchor> anchors_;  // ascending in `at`
};

// What a span of the local clock may be wrong by: its rate error is rho, a thousandth
// (docs/internals/consistency-proofs.md). Rounded up.
constexpr raft::Duration ClockError(raft::Duration span) {
  return (span + raft::Duration(999)) / 1000;
}

// What was committed by `at` was committed at least this long before `now`, in true time: the own
// clock may run slow by rho, and ages round up. Not below 0.
raft::Duration AgeOf(raft::Time at, raft::Time now);

// The largest index that all but `lag` entries up to `index` lie behind; not below 0.
constexpr raft::Index Minus(raft::Index index, raft::Index lag) {
  return index > lag ? index - lag : 0;
}

// What the leader answered to a read that asked it, or why it did not.
struct Confirmation {
  raft::ReadFailure failure = raft::ReadFailure::kNone;
  raft::Index index = 0;    // everything committed before the read was taken up is <= this
  bool via_leader = false;  // another node confirmed it
  bool lease = false;       // a leader under its lease, which asked nobody
  bool polled = false;      // the nearest majority answered a poll of this node
};

// The token is of another history: their incarnations, or the terms at the token's index.
struct Divergence {
  std::uint64_t here = 0;
  std::uint64_t token = 0;
};

// What a node knows at the moment of a judgement.
struct Knowledge {
  const Anchors& anchors;
  raft::Index applied = 0;
  raft::Index commit = 0;
  // Since its start it holds at least what it may have served before.
  bool caught_up = true;
  // What it may have served before has at most this index; nothing: it cannot tell.
  std::optional<raft::Index> own_past{};
  bool clock_jumped = false;  // it went back, and no anchor has come since: there are none
  std::optional<Divergence> diverged{};
};

wire::Code ToCode(raft::ReadFailure failure);

// Refused reads: why, with the numbers that say so.
struct Refusal {
  wire::Code code{};
  wire::Code because{};  // why the confirmation did not help
  raft::Index here = 0;  // what is applied; FUTURE_TOKEN: what is committed
  raft::Index needed = 0;
  std::optional<Divergence> diverged{};
  std::optional<raft::Duration> age{};  // the best provable; nothing: none is
  bool apply_stopped = false;
};

struct ReadVerdict {
  enum class Step : std::uint8_t { kServe, kWaitForApply, kConfirm, kRefuse };
  Step step = Step::kServe;
  bool met = true;           // kServe: false if it is served although the need is not met
  raft::Index wait_for = 0;  // kWaitForApply
  Refusal refusal{};         // kRefuse
};

// What to do about a read now. `now` is the own clock, read after the request was dequeued and
// before the state is. `confirmed`: what the leader said; null: it has not been asked. `waited`: it
// has waited for apply before, and now asks the leader rather than wait again: with applying always
// a little behind, the next anchor would be too old as well by the time it is applied.
ReadVerdict JudgeRead(const ReadNeed& need, const Knowledge& known, const Confirmation* confirmed,
                      bool waited, raft::Time now);

// How fresh a state is, and how that is known.
struct Proof {
  enum class Basis : std::uint8_t { kNone, kReadIndex, kLease, kAnchor };
  Basis basis = Basis::kNone;
  raft::Duration age{0};  // but for kNone: nothing committed earlier than this ago is missing
  raft::Index lag = 0;    // except for so many entries
  raft::Index fresh_index = 0;
  bool via_leader = false;
};

// Of a state at `index`. `held`: an anchor that the read was judged by, which may have been trimmed
// since; may be null.
Proof Prove(const ReadNeed& need, const Anchors& anchors, const Confirmation* confirmed,
            const raft::Anchor* held, raft::Index index, raft::Time now);

}  // namespace quorate::server
