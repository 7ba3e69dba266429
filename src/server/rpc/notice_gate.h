// Holds the writes of global keys from their arrival until their notice is old enough. They hold
// no place in the WriteScheduler meanwhile, so other writes pass them.
//
// A write of the same connection waits behind a held one only if their order matters: both are in
// one ordered session, they may write the same key, or it closes the held one's session.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "base/key_set.h"
#include "raft/types.h"
#include "src/server/rpc/write_scheduler.h"

namespace quorate::wire {
class Command;
}

namespace quorate::server {

// Returns the command that opens the notice for a write. `global` are the keys under the prefixes.
std::string EncodeNotice(const wire::Command& write, const KeySet& global);
std::string EncodeClosing(const std::vector<raft::Index>& notices);

// For the event loop's thread, and for one term of a leader.
class NoticeGate {
 public:
  using Ticket = WriteScheduler::Ticket;
  using Sender = WriteScheduler::Sender;

  // A user's further writes wait for one of these to close.
  static constexpr std::size_t kMaxNoticesPerUser = 1'024;

  struct Write {
    Ticket ticket = 0;
    Sender sender;
    WriteDemand demand;
    raft::Index notice = 0;  // set by the gate; 0: the write needs none
  };

  bool HasWrites() const { return !held_.empty(); }
  std::size_t size() const { return held_.size(); }
  // Returns false if the write may go on at once.
  bool Hold(const Write& write, const wire::Command& command, const KeySet& global);

  // Returns a write whose notice must now be proposed. OnAnnounced() or End() follows.
  std::optional<Ticket> NextToAnnounce();
  bool IsAnnouncing(Ticket ticket) const;
  // The notice was applied before `now`, at which point the cluster's wait was `wait`.
  void OnAnnounced(Ticket ticket, raft::Index notice, raft::Duration wait, raft::Time now);
  // Returns a write that may now be scheduled. End() follows.
  std::optional<Write> NextToRelease(raft::Time now);
  // `applied`: the write's own entry has closed the notice. Unknown tickets are ignored.
  void End(Ticket ticket, bool applied);

  // Returns the notices that no write will close. OnClosed() follows unless there are none.
  std::vector<raft::Index> TakeAbandoned(raft::Time now);
  void OnClosed(bool applied, raft::Time now);

  raft::Time NextDeadline() const;
  // The writes that have not been released.
  std::vector<Ticket> Waiting() const;

 private:
  enum class Stage : std::uint8_t { kOverQuota, kAnnouncing, kWaiting, kReady, kReleased };
  // What a later write must not overtake. Global keys are omitted, because any write of one is
  // held.
  struct Footprint {
    std::vector<std::size_t> names;  // hashes of keys, and of the ordered session
    bool has_range = false;
    std::size_t prefixes = 0;  // a hash of those that decided which keys are omitted
    std::uint64_t session = 0;
    std::uint64_t closed_session = 0;
  };
  struct Held {
    Write write;
    std::optional<Footprint> footprint;  // until the write leaves its line
    Stage stage = Stage::kReady;
    bool needs_notice = false;
  };
  // The held writes of one ordered sender, which are released in order.
  struct Line {
    std::deque<Ticket> tickets;
    std::unordered_multiset<std::size_t> names;
    std::size_t ranges = 0;
    std::multiset<std::size_t> prefixes;
    std::multiset<std::uint64_t> sessions;

    void Add(const Footprint& footprint);
    void Remove(const Footprint& footprint);
    bool Blocks(const Footprint& later) const;
  };
  struct Quota {
    std::size_t used = 0;
    std::deque<Ticket> waiting;
  };

  static Footprint FootprintOf(const wire::Command& command, const KeySet& global);
  void Admit(Quota& quota);
  void MakeReady(Held& held);
  void Advance(const Sender& sender);
  void LeaveLine(Held& held);

  std::unordered_map<Ticket, Held> held_;
  std::map<Sender, Line> lines_;
  std::map<Sender, Quota> quotas_;
  std::deque<Ticket> to_announce_;
  std::multimap<raft::Time, Ticket> waiting_;  // by the end of the wait
  std::deque<Ticket> to_release_;
  std::vector<raft::Index> abandoned_;
  std::vector<raft::Index> closing_;  // proposed, but not applied yet
  raft::Time close_after_{0};
};

}  // namespace quorate::server
