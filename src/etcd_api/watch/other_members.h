// Asks the other members whether a range is unchanged. Each member knows only the changes that it
// has applied itself, so one may know what another does not.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "src/etcd_api/rpc/exchange.h"
#include "src/etcd_api/watch/source.h"

namespace quorate::etcd_api::watch {

// A range that may be unchanged after a revision. The next revision must be committed.
struct QuietRange {
  Range range{};
  std::uint64_t after = 0;
};

// Receives the revision up to which the range is unchanged, or 0 if no member confirms any.
using UnchangedCallback = std::function<void(std::uint64_t unchanged_through)>;

// The members that have left an inquiry unanswered, and when each is asked again.
using SilentMembers = std::map<std::uint64_t, Clock::time_point>;

// Asks all connected members that are not `silent` at once, as `user`. Calls `done` once, later,
// with the first answer that passes the quiet range's position, or after at most a second.
void AskOtherMembers(const Node& node, std::shared_ptr<gateway::UserClient> user,
                     std::shared_ptr<SilentMembers> silent, QuietRange quiet,
                     UnchangedCallback done);

}  // namespace quorate::etcd_api::watch
