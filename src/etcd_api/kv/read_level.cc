#include "src/etcd_api/kv/read_level.h"

#include <algorithm>
#include <chrono>

#include "client/types/level.h"

namespace quorate::etcd_api::kv {
namespace {

// A node tries to prove a bound for this long at most, and for half of the call's time. The client
// then receives UNAVAILABLE before its own deadline, and can ask another node.
constexpr std::chrono::milliseconds kMaxBoundWait{1000};

Freshness IncludingGap(const Level& level, const ReportedState::Gap& gap) {
  return {level & gap.ToLevel(ReportedState::Clock::now()), gap};
}

}  // namespace

Freshness FreshnessOf(const Exchange& exchange, bool serializable) {
  if (exchange.requested_level) return {*exchange.requested_level};
  const Node& node = exchange.node;
  switch (serializable ? internal::KindOf(node.serializable) : LevelKind::kStrong) {
    case LevelKind::kStrong:
      return {exchange.strong_level};
    case LevelKind::kStrongLocal:  // A gap with a time makes it an ordinary strong read.
      return IncludingGap(node.serializable, node.reported.revision_gap());
    case LevelKind::kBounded:
    case LevelKind::kSession:
    case LevelKind::kEventual:
    case LevelKind::kAsOf:
      break;
  }
  return IncludingGap(node.serializable, node.reported.gap());
}

ReadOptions LocalReadOptions(const Exchange& exchange, const Level& level) {
  auto options = exchange.options<ReadOptions>();
  options.level = level;
  options.node = exchange.node.id;
  const auto half = std::max(options.timeout / 2, std::chrono::milliseconds(1));
  switch (internal::KindOf(level)) {
    case LevelKind::kBounded:
      options.timeout = std::min(half, kMaxBoundWait);
      break;
    case LevelKind::kSession:
      if (!exchange.requested_level && !exchange.is_confirmed()) options.timeout = half;
      break;
    case LevelKind::kStrong:
    case LevelKind::kStrongLocal:
    case LevelKind::kEventual:
    case LevelKind::kAsOf:
      break;
  }
  return options;
}

}  // namespace quorate::etcd_api::kv
