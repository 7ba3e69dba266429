// A renewal that a node has received, but has not applied yet.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "raft/types.h"

namespace quorate::server {

struct Renewal {
  raft::Time received{0};
  std::string user{};
  std::uint64_t session = 0;          // 0: none
  std::uint64_t lease = 0;            // 0: none
  std::vector<std::uint64_t> keys{};  // the Fnv1a64() of each key that gets a new TTL

  bool empty() const { return session == 0 && lease == 0 && keys.empty(); }
};

}  // namespace quorate::server
