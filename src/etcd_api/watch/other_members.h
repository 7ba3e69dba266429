// Asks the other members whether a range is unchanged. Each member knows only the changes that it
// has applied itself, so one may know what another does not.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "src/etcd_api/rpc/exchange.h"
#include "src/etcd_api/watch/source.h"

namespace quorate::etcd_api::watch {

// The members that have left an inquiry unanswered, and when each is asked again.
using SilentMembers = std::map<std::uint64_t, Clock::time_point>;

// Asks all connected members that are not `silent` at once, as `user`. Calls `done` once, later,
// with the first answer that passes the quiet range's position, or after at most a second.
void AskOtherMembers(const Node& node, std::shared_ptr<http_api::UserClient> user,
                     std::shared_ptr<SilentMembers> silent, QuietRange quiet,
                     Source::OthersCallback done);

}  // namespace quorate::etcd_api::watch
