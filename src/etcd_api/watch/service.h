// The Watch service. A watch is a range and a position, up to which its events have been sent. It
// takes the later changes from any source that continues at that position, so no switch between
// past and live events can lose one. Reading order:
//
//   stream.h          one call: its requests, and its end when the node stops
//   staleness.h       its end when the data is stale
//   delivery.h        the watches of one call: their events and progress
//   responder.h       the responses of one call
//   catch_up_queue.h  the turns of calls that are behind
//   invalid_token.h   a call whose token is invalid
//   hub.h             what the calls of one user share: feeds, reads and permissions
//   fetcher.h         the pages of watches that are behind
//   feed.h            one native watch, which serves all watches within its range
//   change_window.h   consecutive changes, and their encoding as events
//   page_memory.h     charges a page to the memory budget while it arrives
//   source.h          the native calls; native_source.h implements them
//   registry.h        the limits on the number of watches
#pragma once

#include <functional>

#include "src/etcd_api/rpc/call_counters.h"
#include "src/etcd_api/rpc/method_table.h"
#include "src/etcd_api/rpc/node.h"

namespace quorate::etcd_api {

// Maintains CallCounters::watches. Call the result when the port begins to stop. Every stream then
// reports the positions of its watches and ends, before the port closes its connections.
[[nodiscard]] std::function<void()> AddWatchMethods(const Node& node, CallCounters& counters,
                                                    std::function<bool()> has_lost_leader,
                                                    MethodTable& table);

}  // namespace quorate::etcd_api
