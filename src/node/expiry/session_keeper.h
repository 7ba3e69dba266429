// The cluster clock, and the commands with which the leader expires sessions, leases, keys with a
// time to live and old history.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "raft/types.h"
#include "storage/state/state_machine.h"

namespace quorate::wire {
class Command;
}

namespace quorate::server {

struct ExpiryPlan;

// The cluster clock is the largest stamp in the log. While a leader leads, it goes on from there by
// the leader's own CLOCK_BOOTTIME, less what that may be fast by; between leaders it stands still.
// So between two stamps it never counts more time than has passed, whoever made them: nothing ever
// ends early. Each change of leader makes it late by the time without one, and by what had passed
// since the last stamp: at most kStampEvery or kIdleStampEvery. The clock also stands still while clients cannot renew
// anything: while the cluster is frozen, and while full disks keep commands out of the log.
//
// For the loop's thread. Whether this node leads, and in which term, is asked of the core each
// time, and passed in: 0 means that it does not lead.
class SessionKeeper {
 public:
  // How often it looks who is due, and the clock is put on record while nobody else does.
  static constexpr raft::Duration kLookEvery{250'000};
  static constexpr raft::Duration kStampEvery{1'000'000};
  // Replaces kStampEvery while only history and idempotency keys need the clock. They tolerate a
  // late clock, and each stamp raises the revision that etcd's clients see.
  static constexpr raft::Duration kIdleStampEvery{60'000'000};
  // Of a longer time between two looks no more counts: the clock may have leapt, or else the
  // leader stood still, and nobody could renew anything.
  static constexpr raft::Duration kLongestGap{2'000'000};

  // The leader of `term` has applied an entry of that term, so all stamps of earlier leaders: the
  // state's clock is `clock_us`. Only the first call of a term counts.
  void Lead(raft::Term term, std::uint64_t clock_us, raft::Time now);
  // 0: not known yet, and nothing is to be stamped.
  std::uint64_t Stamp(raft::Term term, raft::Time now) const;

  raft::Time NextLook() const { return next_look_; }
  // A look is due: whether to ask the state machine who is due. Put the answer into Propose().
  bool Look(raft::Term term, const storage::SessionStats& stats, raft::Time now,
            bool frozen = false);
  // The commands to propose; Proposed() must hear what became of each.
  std::vector<Bytes> Propose(raft::Term term, ExpiryPlan plan,
                             const storage::SessionStats& stats, raft::Time now);
  void Proposed(bool executed, const storage::SessionStats& stats, raft::Time now);
  // Whether the last of those commands was rejected for lack of disk space.
  void NoteDiskFull(bool full) { disk_full_ = full; }

  // On every member: the state's clock is `clock_us`, and may have moved.
  void Hear(std::uint64_t clock_us, raft::Time now);
  // About what the cluster clock shows now, where the state's is `clock_us`.
  std::uint64_t Guess(std::uint64_t clock_us, raft::Time now) const;

 private:
  Bytes Encode(wire::Command command, raft::Term term, raft::Time now) const;

  raft::Term term_ = 0;
  std::uint64_t base_us_ = 0;
  raft::Time base_at_{0};  // later by what did not count
  raft::Time looked_at_{0};
  raft::Time next_look_ = raft::Time::max();  // until it leads
  bool asking_ = false;                       // who is due
  std::size_t proposed_ = 0;                  // commands whose fate is open
  bool more_ = false;                         // perhaps not all who were due fitted into those
  bool deferred_ = false;                     // unfinished work may be waiting for a repair
  bool disk_full_ = false;
  bool paused_ = false;     // the clock, since the last look
  bool stamp_due_ = false;  // to learn whether disks have space, or to tell that a pause has ended
  std::uint64_t heard_us_ = ~std::uint64_t{0};  // nothing yet
  raft::Time heard_at_{0};
};

// The field stamp_us of wire::Command as it is put behind an encoded command: a field may stand
// anywhere in a message. Empty for 0.
std::string EncodeStamp(std::uint64_t stamp_us);

}  // namespace quorate::server
