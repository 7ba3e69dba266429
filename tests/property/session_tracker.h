// Remembers the writes of sessions, because the work of a later write
// depends on them: a retry copies a stored result, an acknowledgement removes stored results, and a
// close deletes the attached keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>

#include "storage/state/state_machine.h"
#include "tests/property/work_bound.h"

namespace quorate::wire {
class CloseSession;
}

namespace quorate::property {

class SessionTracker {
 public:
  // Records a write, and returns what is known about its session. `user` is empty while access
  // control is off. Users have separate records, because a write may name a session of another.
  SessionFacts OnAdmitted(const wire::Command& command, std::uint64_t ticket,
                          std::string_view user = {});
  void OnFinished(std::uint64_t ticket, const storage::Applied& applied);

 private:
  struct Seen {
    std::uint64_t highest_seq = 0;
    std::uint64_t acked_below = 0;
    std::uint64_t failures = 0;  // failures_ when `acked_below` was set
    std::uint64_t attached_keys = 0;
    std::uint64_t token_hash = 0;  // of the opening write, or 0
    bool opened_here = false;      // so `attached_keys` misses none
  };

  struct Opening {
    std::string user;
    Seen seen;
  };
  using Table = std::unordered_map<std::uint64_t, Seen>;  // by id, and opening writes by token hash

  Seen& Record(std::string_view user, std::uint64_t id);
  // Combines the records of all writes that may have used the same session.
  Seen Known(std::string_view user, std::uint64_t id) const;
  std::uint64_t AttachedKeys(std::string_view user, const wire::CloseSession& close) const;

  std::map<std::string, Table, std::less<>> by_user_;
  std::unordered_map<std::uint64_t, Opening> opening_;  // by ticket
  // Counts the writes whose acknowledgement may have had no effect, so that a later one has it.
  std::uint64_t failures_ = 0;
};

}  // namespace quorate::property
