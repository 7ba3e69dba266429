// Asks the other members whether a range is unchanged. Each member knows only the changes that it
// has applied itself, and merges them in its own way, so one may know what another does not.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "src/etcd_api/rpc/exchange.h"
#include "src/etcd_api/watch/source.h"

namespace quorate::etcd_api::watch {

// Asks all connected members at once, as `user`. Calls `done` once, later, with the first answer
// that passes the quiet range's position, or after at most a second.
void AskOtherMembers(const Node& node, std::shared_ptr<http_api::UserClient> user, QuietRange quiet,
                     Source::OthersCallback done);

}  // namespace quorate::etcd_api::watch
