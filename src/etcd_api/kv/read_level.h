// Chooses the level and the options with which a call reads at its node.
#pragma once

#include <string_view>

#include "quorate/range_transaction.h"
#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::kv {

// The level of a read, and the reported state that it includes for being serializable.
struct Freshness {
  Level level;
  ReportedState::Gap gap{};
};

bool IsGlobal(const Node& node, const KeyOrRange& keys);
// True if --etcd-serializable makes a serializable read of these keys an ordinary strong read.
bool IsRaisedToStrong(const Exchange& exchange, std::string_view key, std::string_view range_end);

Freshness FreshnessOf(const Exchange& exchange, bool serializable);
ReadOptions LocalReadOptions(const Exchange& exchange, const Level& level);

}  // namespace quorate::etcd_api::kv
