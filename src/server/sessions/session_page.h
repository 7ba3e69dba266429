// Reads a page of sessions with their keys, or of keys with their sessions. A page takes a bounded
// amount of work. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/state/readable_state.h"
#include "storage/state/work.h"

namespace quorate::server {

struct SessionPage {
  struct Key {
    std::string name;
    std::string value;  // its first bytes
    raft::Index revision = 0;
  };
  struct Row {
    std::uint64_t id = 0;  // 0 for a key that belongs to no session
    std::string user{};
    std::uint64_t ttl_us = 0;
    std::vector<Key> keys{};
    bool more_keys = false;  // the session may have keys that were not examined
  };

  std::vector<Row> rows;
  // Where the next page starts. Neither is set on the last page.
  std::optional<std::uint64_t> next_id;
  std::optional<std::string> next_key;
};

// One row for each of `ids` that is an open session, with its first keys.
storage::Result<SessionPage> ReadSessions(const storage::ReadableState& state,
                                          std::span<const std::uint64_t> ids, storage::Work& work);
// One row for each key in [first, last).
storage::Result<SessionPage> ReadKeyOwners(const storage::ReadableState& state,
                                           std::string_view first, std::string_view last,
                                           storage::Work& work);

}  // namespace quorate::server
