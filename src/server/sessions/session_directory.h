// src/server/sessions describes sessions for `quorate session list`. Reading order:
//
//   session_directory.h  this file: ages and addresses, which are not replicated
//   session_page.h       reads sessions and their keys from the database
//   session_document.h   the names and the JSON of the documents that combine both
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "raft/types.h"

namespace quorate::server {

// What this process has observed of each session. For the event loop's thread.
class SessionDirectory {
 public:
  // Everything that was committed by the time `at` has an index of at most `index`.
  struct Progress {
    raft::Index index = 0;
    raft::Time at{0};
  };
  struct Facts {
    raft::Duration age{0};  // a lower bound
    bool exact = false;     // the true age is at most three seconds more
    std::string address{};  // empty if unknown, like `client`
    std::string client{};
  };

  // Call it once a second, with the sorted IDs of all sessions.
  void Sweep(const std::vector<std::uint64_t>& ids, const std::optional<Progress>& progress,
             raft::Time now);
  // These two record a successful command that this node proposed.
  void OnOpened(std::uint64_t id, raft::Time now);
  void OnUsed(std::uint64_t id, const std::string& address, const std::string& client,
              raft::Term term, raft::Time now);

  // An address from before `term` counts as unknown, because the client may have moved since.
  Facts Find(std::uint64_t id, raft::Term term, raft::Time now) const;

 private:
  struct Entry {
    raft::Time first_seen{0};
    bool exact = false;
    raft::Term term = 0;  // of the last use
    std::string address{};
    std::string client{};
  };

  Entry NewEntry(std::uint64_t id, raft::Time now) const;

  std::map<std::uint64_t, Entry> entries_;
  std::optional<Progress> progress_;  // at the last sweep
};

}  // namespace quorate::server
