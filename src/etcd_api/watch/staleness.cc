#include "src/etcd_api/watch/staleness.h"

#include <algorithm>
#include <string>
#include <utility>

#include "client/types/level.h"

namespace quorate::etcd_api::watch {
namespace {

// Nodes learn their staleness from heartbeats, so a lower bound would end healthy streams.
constexpr std::chrono::milliseconds kLowestBound{1000};
// A longer time between two checks means that the port's thread has stalled.
constexpr std::chrono::milliseconds kMaxCheckInterval{250};

std::optional<std::chrono::milliseconds> BoundOfStream(const Node& node, bool requires_leader) {
  const std::optional<std::chrono::milliseconds> bound = SerializableBound(node);
  if (!requires_leader) return bound;
  const std::chrono::milliseconds longest = kMaxStallWithLeader;
  return std::clamp(bound.value_or(longest), kLeaderBound, longest);
}

std::string DescribeStaleness(std::chrono::milliseconds bound) {
  return "no reachable node has data younger than " + std::to_string(bound.count()) + " ms";
}

}  // namespace

std::optional<std::chrono::milliseconds> SerializableBound(const Node& node) {
  const auto& max_age = node.serializable.max_age;
  if (!max_age) return std::nullopt;
  if (IsLinearizable(internal::KindOf(node.serializable))) return kLeaderBound;
  return std::max(std::chrono::ceil<std::chrono::milliseconds>(*max_age), kLowestBound);
}

StalenessCheck::StalenessCheck(const Node& node, bool requires_leader, Clock::time_point now)
    : requires_leader_(requires_leader),
      bound_(BoundOfStream(node, requires_leader)),
      checked_at_(now) {}

Validation<Status> StalenessCheck::Check(Clock::time_point now, Clock::time_point fresh_at,
                                         bool lost_leader) {
  if (!bound_) return {};
  const Clock::duration passed = now - std::exchange(checked_at_, now);
  age_ = std::min(age_ + std::min<Clock::duration>(passed, kMaxCheckInterval), now - fresh_at);
  const std::chrono::milliseconds bound = requires_leader_ && lost_leader ? kLeaderBound : *bound_;
  if (age_ <= bound) return {};
  return std::unexpected(lost_leader ? NoLeaderStatus(DescribeStaleness(bound))
                                     : OwnError(Code::kUnavailable, DescribeStaleness(bound)));
}

}  // namespace quorate::etcd_api::watch
