// Remembers the writes of sessions that this node has admitted, because the work of a later write
// depends on them: a retry copies a stored result, an acknowledgement removes stored results, and a
// close deletes the attached keys.
#pragma once

#include <cstdint>
#include <unordered_map>

#include "src/server/rpc/write_cost.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// Forgetting a session is harmless. Its close is then costly, and rising sequence numbers fetch
// each stored result at most once. Not thread-safe.
class SessionTracker {
 public:
  // Records a write, and returns what is known about its session.
  SessionFacts OnAdmitted(const wire::Command& command, std::uint64_t ticket);
  // `applied` is null if the write was not applied.
  void OnFinished(std::uint64_t ticket, const storage::Applied* applied);
  // Call it when the leader changes, because other nodes may then admit writes.
  void Clear();

 private:
  struct Seen {
    std::uint64_t highest_seq = 0;
    std::uint64_t acked_below = 0;
    std::uint64_t attached_keys = 0;
    std::uint64_t token_hash = 0;  // of the opening write, or 0
    bool opened_here = false;      // so `attached_keys` misses none
  };

  std::uint64_t AttachedKeys(const wire::CloseSession& close) const;

  std::unordered_map<std::uint64_t, Seen> sessions_;  // by id, and opening writes by token hash
  std::unordered_map<std::uint64_t, Seen> opening_;   // by ticket
};

}  // namespace quorate::server
