#include "src/etcd_api/kv/read_level.h"

#include <algorithm>
#include <chrono>

namespace quorate::etcd_api::kv {
namespace {

// A node tries to prove a bound for this long at most, and for half of the call's time. The client
// then receives UNAVAILABLE before its own deadline, and can ask another node.
constexpr std::chrono::milliseconds kMaxBoundWait{1000};

}  // namespace

Freshness FreshnessOf(const Exchange& exchange, bool serializable) {
  if (exchange.requested_level) return {*exchange.requested_level};
  if (!serializable || exchange.node.serializable.strong()) return {exchange.strong_level};
  const ReportedState::Gap gap = exchange.node.reported.gap();
  return {exchange.node.serializable & gap.ToLevel(ReportedState::Clock::now()), gap};
}

ReadOptions LocalReadOptions(const Exchange& exchange, const Level& level) {
  auto options = exchange.options<ReadOptions>();
  options.level = level;
  options.node = exchange.node.id;
  const bool confirmed = !exchange.strong_level.strong();
  if (level.bounded() || (level.token && !exchange.requested_level && !confirmed)) {
    options.timeout = std::max(options.timeout / 2, std::chrono::milliseconds(1));
  }
  if (level.bounded()) options.timeout = std::min(options.timeout, kMaxBoundWait);
  return options;
}

}  // namespace quorate::etcd_api::kv
