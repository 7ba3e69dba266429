// Completes the advice once all findings are known, so that it names only commands that can
// succeed.
#include <algorithm>

#include "src/diagnosis/diagnosis.h"
#include "src/format/numbers.h"

namespace quorate::diagnosis {
namespace {

constexpr double kResponsiveMs = 1000;

// Whether `node` is connected to `peer`, hears from it and gets answers to its pings.
bool IsInTouch(const NodeHistory& node, std::uint64_t peer) {
  const Json* link = node.LinkTo(peer);
  const PeerStatus* status = node.PeerStatusOf(peer);
  return link != nullptr && (status == nullptr || status->connected) &&
         NumberAt(*link, "/heard_ms").value_or(kResponsiveMs) < kResponsiveMs &&
         NumberAt(*link, "/answered_ms").value_or(0) < kResponsiveMs;
}

bool IsCaughtUp(const NodeHistory& leader, const NodeHistory& node) {
  const PeerStatus* progress = leader.PeerStatusOf(node.id());
  const bool replicating =
      progress == nullptr || (progress->state != "probe" && progress->state != "snapshot");
  return replicating && !node.JustStarted(kWarmUpSeconds) &&
         NumberAt(*node.samples().back().json, "/age_ms").value_or(kResponsiveMs) < kResponsiveMs;
}

// Whether a finding other than `except` makes the node a poor leader.
bool IsAtFault(const Findings& findings, const Finding& except, std::uint64_t node) {
  return std::ranges::any_of(findings, [&](const Finding& finding) {
    return &finding != &except && finding.nodes.contains(node) &&
           TraitsOf(finding.kind).node == Node::kPoorLeader;
  });
}

// Returns 0 if no voter can take over from `leader` and keep the leadership.
std::uint64_t ChooseNewLeader(const Histories& nodes, const Findings& findings,
                              const Finding& reason, const NodeHistory& leader) {
  const NodeStatus* current = leader.status();
  for (const NodeHistory& node : nodes) {
    const NodeStatus* status = node.status();
    if (status == nullptr || node.id() == leader.id() || !IsVoter(nodes, node)) continue;
    const bool reachable = IsInTouch(node, leader.id()) && IsInTouch(leader, node.id());
    if (reachable && IsCaughtUp(leader, node) && !IsAtFault(findings, reason, node.id()) &&
        status->leader_priority >= current->leader_priority) {
      return node.id();
    }
  }
  return 0;
}

}  // namespace

std::string DatabaseSizeAdvice(const NodeHistory& node) {
  std::string advice =
      node.Max("/history/bytes", 1) > 0
          ? "delete keys and then run `quorate history compact`, or raise --max-database-bytes"
          : "delete keys or raise --max-database-bytes";
  if (const double results = node.Max("/idempotency/bytes", 1); results > 0) {
    advice += ". The stored results of idempotency keys take " +
              display::Bytes(static_cast<std::uint64_t>(results)) + ", and expire within an hour";
  }
  return advice;
}

void CompleteAdvice(const Histories& nodes, Findings& findings) {
  const bool no_leader =
      std::ranges::find(findings, Kind::kNoLeader, &Finding::kind) != findings.end();
  for (Finding& finding : findings) {
    if (no_leader && finding.needs_quorum) {
      finding.advice.insert(0, "restore a majority first. Once there is a leader, ");
    }
    const auto slow = std::ranges::find(nodes, finding.slow_node, &NodeHistory::id);
    if (slow == nodes.end() || !slow->is_leader()) continue;
    if (const std::uint64_t target = ChooseNewLeader(nodes, findings, finding, *slow)) {
      finding.advice.insert(0, "run `quorate leader move " + std::to_string(target) + "`, then ");
    }
  }
}

}  // namespace quorate::diagnosis
