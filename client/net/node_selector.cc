#include "client/net/node_selector.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate::internal {

using std::chrono::milliseconds;
using std::chrono::nanoseconds;

namespace {

// Nodes whose round trips differ by at most this much count as equally near.
constexpr nanoseconds kEquallyNear = milliseconds(2);
// A gain is clear if it also exceeds this fraction (1/n) of the current time.
constexpr int kClearGainDivisor = 10;
// A busy machine can add this much to a single sample.
constexpr nanoseconds kSampleNoise = milliseconds(40);
// A confirmation time of at least this much shows that the cluster spans several sites.
constexpr nanoseconds kWideAreaConfirmation = milliseconds(10);

bool HasDistantPeers(const Node& node) {
  return node.confirmation.value_or(nanoseconds(0)) >= kWideAreaConfirmation;
}

nanoseconds StrongReadTime(const Node& node) {
  return node.round_trip.value() + node.confirmation.value_or(nanoseconds(0));
}

// The gain that justifies leaving `current`, which takes `time`, for `other`. Within one site, a
// difference between first samples is more likely noise than distance.
nanoseconds RequiredGain(const Node& current, nanoseconds time, const Node& other) {
  const bool credible =
      current.round_trip.settled() || HasDistantPeers(current) || HasDistantPeers(other);
  return std::max(credible ? kEquallyNear : kSampleNoise, time / kClearGainDivisor);
}

}  // namespace

bool NodeSelector::IsCandidate(const Node& node, TimePoint now) const {
  return node.round_trip.known() && !node.founding && nodes_.Usable(node, now);
}

// A node that is joining gets a new handshake from the read, which shows whether it has finished.
bool NodeSelector::MayServe(const Node& node, const Level& level, TimePoint now) const {
  const bool open = node.connection != nullptr && !node.founding;
  const bool reachable = open ? !node.connection->silent() : node.retry_at <= now;
  return reachable && node.health.MayMeet(level, now) && nodes_.InUse(node);
}

bool NodeSelector::IsClearlyNearer(const Node& node, const Node& current) {
  const nanoseconds time = current.round_trip.value();
  return time - node.round_trip.value() > RequiredGain(current, time, node);
}

Node* NodeSelector::NearestExcept(std::uint64_t avoid, TimePoint now) const {
  const auto allowed = [&](const Node& node) {
    return (avoid & node.bit()) == 0 && IsCandidate(node, now);
  };
  const auto rank = [now](const Node& node) {
    return std::pair(node.RankAt(now), node.round_trip.value());
  };
  Node* best = nullptr;
  for (const auto& node : nodes_.nodes()) {
    if (allowed(*node) && (best == nullptr || rank(*node) < rank(*best))) best = node.get();
  }
  if (best == nullptr) return nullptr;
  const auto limit = std::pair(best->RankAt(now), best->round_trip.value() + kEquallyNear);
  for (const auto& node : nodes_.nodes()) {
    if (allowed(*node) && rank(*node) <= limit && node->lot < best->lot) best = node.get();
  }
  return best;
}

// The first dials of a client finish in the order of distance. A later one of them can still win
// the draw, or all clients of a site would use the same node.
bool NodeSelector::ShouldReplaceNearest(const Node& best, TimePoint now) const {
  if (best.RankAt(now) != nearest_->RankAt(now)) return best.RankAt(now) < nearest_->RankAt(now);
  const bool drawn = best.ready() && best.connection->spare() && best.lot < nearest_->lot;
  return drawn || IsClearlyNearer(best, *nearest_);
}

Node* NodeSelector::Nearest(TimePoint now) {
  const bool usable = nearest_ != nullptr && IsCandidate(*nearest_, now);
  if (usable && nearest_as_of_ == nodes_.revision()) return nearest_;
  nearest_as_of_ = nodes_.revision();
  Node* best = NearestExcept(0, now);
  if (!usable || (best != nullptr && ShouldReplaceNearest(*best, now))) {
    if (home_ == nullptr && nearest_ != nullptr && nearest_->health.outrun()) home_ = nearest_;
    nearest_ = best;
  }
  if (own_ != nullptr) home_ = own_;
  if (home_ != nullptr) ReturnHome(now);
  return nearest_;
}

// A healthy node loses a race now and then. Without the return, equally near nodes would not keep
// their shares of the clients.
void NodeSelector::ReturnHome(TimePoint now) {
  const bool recovered = IsCandidate(*home_, now) && !home_->health.lagging();
  const bool is_near = home_ == own_ || nearest_ == nullptr || !IsClearlyNearer(*nearest_, *home_);
  if (recovered && is_near) nearest_ = home_;
  if (nearest_ == home_ || home_->former) home_ = nullptr;
}

Node* NodeSelector::ChooseFollower(const Node& leader, TimePoint now) const {
  const auto confirms = [&](const Node* node) {
    return node != nullptr && node->id != leader.id && node->confirmation &&
           !node->health.lagging() && IsCandidate(*node, now);
  };
  Node* const current = confirms(follower_) ? follower_ : nullptr;
  Node* best = confirms(nearest_) ? nearest_ : nullptr;
  if (current != nullptr) best = current;
  for (const auto& node : nodes_.nodes()) {
    if (!confirms(node.get())) continue;
    const nanoseconds time = best != nullptr ? StrongReadTime(*best) : nanoseconds::max();
    if (best == nullptr || time - StrongReadTime(*node) > RequiredGain(*best, time, *node)) {
      best = node.get();
    }
  }
  if (best == nullptr) return nullptr;
  // Connecting to a distant leader takes several round trips.
  if (!leader.round_trip.known()) return HasDistantPeers(*best) ? best : nullptr;
  const nanoseconds time = StrongReadTime(leader);
  const nanoseconds required = best == current ? kEquallyNear : RequiredGain(leader, time, *best);
  return time - StrongReadTime(*best) > required ? best : nullptr;
}

Node* NodeSelector::FollowerForStrongRead(TimePoint now) {
  const Node* leader = nodes_.leader();
  if (leader == nullptr) return nullptr;
  const bool unchanged = follower_as_of_ == nodes_.revision() && compared_leader_ == leader;
  if (unchanged && (follower_ == nullptr || IsCandidate(*follower_, now))) return follower_;
  follower_as_of_ = nodes_.revision();
  compared_leader_ = leader;
  Nearest(now);  // which is preferred, so that one connection serves all reads
  follower_ = ChooseFollower(*leader, now);
  return follower_;
}

bool NodeSelector::CouldImprove(TimePoint now) {
  const Node* nearest = Nearest(now);
  if (nearest == nullptr || nearest->health.lagging() || HasDistantPeers(*nearest)) return true;
  if (home_ != nullptr) return true;
  const nanoseconds time = nearest->round_trip.value();
  return time > RequiredGain(*nearest, time, *nearest);
}

}  // namespace quorate::internal
