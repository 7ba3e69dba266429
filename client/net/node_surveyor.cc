#include "client/net/node_surveyor.h"

#include <algorithm>
#include <chrono>

namespace quorate::internal {

using std::chrono::seconds;

namespace {

constexpr seconds kSurveyInterval{1};
// The time between two probes of a node doubles up to these limits. A failed node is probed more
// often, so that its clients return soon after it has recovered.
constexpr seconds kMaxProbeInterval{32};
constexpr seconds kMaxProbeIntervalAfterFailure{4};
// Longer than a node keeps an unused scan cursor, which belongs to its connection.
constexpr seconds kMaxIdleTime{60};
// TCP can take minutes to resume a connection after a partition, so a new one is quicker.
constexpr seconds kMaxIdleTimeAfterFailure{5};

bool HasFailed(const Node& node) {
  return !node.round_trip.known() || node.health.lagging();
}

bool IsDispensable(const Node& node, bool leads, TimePoint now) {
  const Connection& connection = *node.connection;
  const auto idle = now - connection.last_used();
  if (connection.silent() || node.founding) return idle >= kMaxIdleTimeAfterFailure;
  return idle >= kMaxIdleTime && (!leads || connection.spare());
}

}  // namespace

void NodeSurveyor::CloseIdleConnections(TimePoint now) {
  next_cleanup_ = now + kSurveyInterval;
  for (const auto& node : nodes_.nodes()) {
    if (!node->ready() || !IsDispensable(*node, node.get() == nodes_.leader(), now)) continue;
    if (node->connection->Pending().empty()) ConnectionPool::Close(*node);
  }
}

bool NodeSurveyor::MayProbe(const Node& node, TimePoint now) const {
  if (node.connection != nullptr || node.former || node.retry_at > now) return false;
  // A successful probe would lead to another attempt with a rejected password.
  if (node.denied()) return false;
  // The application's address for a node takes precedence over the advertised one.
  if (node.learned && nodes_.FindId(node.id) != &node) return false;
  const seconds limit = HasFailed(node) ? kMaxProbeIntervalAfterFailure : kMaxProbeInterval;
  return node.probed_at == TimePoint{} ||
         now - node.probed_at >= std::min(node.probe_interval, limit);
}

void NodeSurveyor::Probe(TimePoint now) {
  if (!selector_.CouldImprove(now)) return;
  for (const auto& node : nodes_.nodes()) {
    if (!MayProbe(*node, now)) continue;
    node->probed_at = now;
    node->probe_interval = std::min(2 * node->probe_interval, kMaxProbeInterval);
    pool_.Dial(*node, Connection::Purpose::kProbe);
  }
}

void NodeSurveyor::Survey(TimePoint now) {
  next_survey_ = now + kSurveyInterval;
  if (nodes_.nodes().size() <= 1) return;
  Probe(now);
  for (const auto& node : nodes_.nodes()) {
    if (!node->ready()) continue;
    node->connection->Ping(now);
    node->probe_interval = kSurveyInterval;
  }
}

}  // namespace quorate::internal
