// Finds a state of this node that meets the level of a read with several steps.
//
// A strong-local read proves only that its own keys are current, so each key or range is checked in
// turn. A later state also has the writes that an earlier check required, and so the state of the
// last check serves them all.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "quorate/range_transaction.h"
#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::kv {

// The distinct keys and ranges on which a response may depend. It is empty if the request needs the
// whole state to be current, because it names a revision or has too many parts.
using Footprint = std::vector<KeyOrRange>;

Footprint FootprintOf(const pb::RangeRequest& request, const KeySpace& space);
Footprint FootprintOf(const pb::TxnRequest& request, const KeySpace& space);

// `floor` is that of the history. It may be 0 if the request names no revision.
using StateHandler = std::function<void(const ReadReply& state, std::uint64_t floor)>;

// Calls `done`, possibly at once, or fails the call. Only the level strong-local uses `footprint`.
void FindReadState(const ExchangePtr& exchange, const Level& level, Footprint footprint,
                   StateHandler done);

}  // namespace quorate::etcd_api::kv
