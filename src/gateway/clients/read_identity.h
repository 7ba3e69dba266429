// What lets a gateway read its node's state for a user (src/gateway/reads/).
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace quorate::gateway {

// Who the node took a client for when it last checked the client's credentials. It is valid only
// while the users and roles stay as they were then.
struct ReadIdentity {
  std::string user;         // as the node names it
  std::string client_name;  // for logs and statistics
  std::uint64_t access_revision = 0;
};

struct KnownIdentity {
  std::optional<ReadIdentity> verified;
  std::chrono::steady_clock::time_point next_check{};  // the node is not asked again before this
};

}  // namespace quorate::gateway
