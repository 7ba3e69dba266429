// Holds the writes of global keys from their arrival until their notice is old enough. They hold
// no place in the WriteScheduler meanwhile, so other writes pass them.
//
// A write of the same connection waits behind a held one only if their order matters (footprint.h).
// It is then held too, so the rule is transitive.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/key_set.h"
#include "raft/types.h"
#include "src/server/global/attached_keys.h"
#include "src/server/global/conflict_index.h"
#include "src/server/scheduler/write_scheduler.h"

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
  // Whether Hold() must see the command even if there is no global prefix.
  bool MustSee(const wire::Command& command) const;
  // Returns false if the write may go on at once. End() follows in either case.
  bool Hold(const Write& write, const wire::Command& command, const KeySet& global);
  // The write has created the session or the lease `id`.
  void OnCreated(Ticket ticket, const wire::Command& command, std::uint64_t id) {
    attached_.OnCreated(ticket, command, id);
  }

  // Returns a write whose notice must now be proposed. OnAnnounced() or End() follows.
  std::optional<Ticket> NextToAnnounce();
  // The keys for EncodeNotice(). A prefix that is being added may take effect before the write.
  const KeySet& KeysToAnnounce(const KeySet& global) const;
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

  // The wait after the latest notice.
  raft::Duration planned_wait() const { return planned_wait_; }
  raft::Time NextDeadline() const;
  // The writes that have not been released.
  std::vector<Ticket> Waiting() const;

 private:
  enum class Stage : std::uint8_t { kOverQuota, kAnnouncing, kWaiting, kReady, kReleased };
  struct Held {
    Write write;
    Stage stage = Stage::kReady;
    bool needs_notice = false;
    bool adds_prefix = false;
  };
  // The held writes of one ordered sender, in the order of their release. A write with a notice
  // starts a group. Any other joins the last group that it conflicts with: at the end of the line,
  // a busy key would never stop waiting for unrelated notices.
  struct Line {
    std::multimap<ConflictIndex::Group, Ticket> tickets;
    ConflictIndex conflicts;
  };
  struct Quota {
    std::size_t used = 0;
    std::deque<Ticket> waiting;
  };

  bool JoinLine(const Write& write, const wire::Command& command, bool needs_notice);
  void ExpectPrefix(const std::string& prefix);
  void Admit(Quota& quota);
  Held* TakeReady(const Sender& sender);
  static Write Release(Held& held);

  std::unordered_map<Ticket, Held> held_;
  std::map<Sender, Line> lines_;
  std::map<Sender, Quota> quotas_;
  AttachedKeys attached_;
  std::size_t adding_ = 0;     // writes that add a prefix
  KeySet expected_{{}, true};  // their prefixes, which count as global until all have ended
  std::deque<Ticket> to_announce_;
  std::multimap<raft::Time, Ticket> waiting_;  // by the end of the wait
  std::deque<Sender> to_advance_;              // lines whose first write may be ready
  std::vector<raft::Index> abandoned_;
  std::vector<raft::Index> closing_;  // proposed, but not applied yet
  raft::Time close_after_{0};
  raft::Duration planned_wait_{0};
};

}  // namespace quorate::server
