// Identifies the source of a write, for its order and for its share of the log.
#pragma once

#include <compare>
#include <cstdint>
#include <string>

namespace quorate::server {

struct WriteSender {
  std::uint64_t connection = 0;
  std::uint64_t caller = 0;  // of a gateway
  bool ordered = true;       // its writes take effect in order
  std::string user{};        // empty: the sender has a share of its own
  friend auto operator<=>(const WriteSender&, const WriteSender&) = default;

  // The same for all senders that share a quota, which are the connections of a user.
  WriteSender Account() const {
    if (!user.empty()) return {.user = user};
    return {.connection = connection, .caller = caller};
  }
};

}  // namespace quorate::server
