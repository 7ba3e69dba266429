// Chooses the level and the options with which a call reads at its node.
#pragma once

#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::kv {

// The level of a read, and the reported state that it includes for being serializable.
struct Freshness {
  Level level;
  ReportedState::Gap gap{};
};

Freshness FreshnessOf(const Exchange& exchange, bool serializable);
ReadOptions LocalReadOptions(const Exchange& exchange, const Level& level);

}  // namespace quorate::etcd_api::kv
