// The rule for links that are narrower than their load.
#include <algorithm>

#include "src/diagnosis/diagnosis.h"
#include "src/diagnosis/link_traffic.h"
#include "src/diagnosis/packet_loss.h"

namespace quorate::diagnosis {
namespace {

// As long as the period in which FindUnexplainedInstability() counts leader changes.
constexpr std::size_t kDeposedWindowSeconds = 60;

// Whether `node` recently lost the leadership while data waited for its link to `peer`. A backlog
// that only follows an election is a catch-up.
bool WasDeposedDuringBacklog(const NodeHistory& node, std::uint64_t peer) {
  const std::vector<LinkSecond> traffic = TrafficTo(node, peer, kDeposedWindowSeconds);
  auto later = node.samples().rbegin();
  for (std::size_t back = 1; back < traffic.size(); ++back, ++later) {
    const Json& before = *(later + 1)->json;
    const auto changed = [&](const char* path) {
      return NumberAt(before, path) != NumberAt(*later->json, path);
    };
    const bool led = NumberAt(before, "/leader") == static_cast<double>(node.id());
    const bool backlogged = traffic[back].backlogged || traffic[back - 1].backlogged;
    if (led && backlogged && (changed("/leader") || changed("/term"))) return true;
  }
  return false;
}

bool BacklogDeposedLeader(const Histories& nodes) {
  bool deposed = false;
  ForEachPair(nodes, [&](const NodeHistory& a, const NodeHistory& b) {
    deposed = deposed || WasDeposedDuringBacklog(a, b.id()) || WasDeposedDuringBacklog(b, a.id());
  });
  return deposed;
}

// Omits lossy links, on which TCP sends far less than the link could carry.
std::vector<Backlog> BacklogsOfFullLinks(const Histories& nodes) {
  std::vector<Backlog> backlogs;
  ForEachPair(nodes, [&](const NodeHistory& a, const NodeHistory& b) {
    if (const auto backlog = BacklogBetween(a, b)) backlogs.push_back(*backlog);
  });
  if (backlogs.empty()) return backlogs;
  const PacketLosses losses = MeasurePacketLosses(nodes);
  std::erase_if(backlogs, [&](const Backlog& backlog) {
    return losses.contains(std::minmax({backlog.from->id(), backlog.to->id()}));
  });
  return backlogs;
}

}  // namespace

void FindFullLinks(const Histories& nodes, Findings& findings) {
  Finding finding{Kind::kFullLink,
                  "",
                  "write fewer bytes, limit the writers with a quota, or add bandwidth between "
                  "these hosts. A node that is catching up fills its link until it has finished",
                  {}};
  for (const Backlog& backlog : BacklogsOfFullLinks(nodes)) {
    const std::string link = (finding.nodes.empty() ? "" : "; ") +
                             std::to_string(backlog.from->id()) + " -> " +
                             std::to_string(backlog.to->id());
    const Milliseconds wait(1000 * backlog.queued_bytes / backlog.bytes_per_second);
    finding.description += link + " carries " + FormatBitRate(backlog.bytes_per_second) +
                           ", and data waits " + FormatDuration(wait) + " for it";
    finding.summary += link + " was full at " + FormatBitRate(backlog.bytes_per_second);
    finding.nodes.insert({backlog.from->id(), backlog.to->id()});
  }
  if (finding.nodes.empty()) return;
  if (BacklogDeposedLeader(nodes)) {
    finding.description += "; a leader was deposed while its link was full";
    finding.advice =
        "set a longer --election-timeout on all nodes, at least three times the round trip under "
        "load (ping), because heartbeats wait in the link's queue. Also " +
        finding.advice;
  }
  findings.push_back(finding);
}

}  // namespace quorate::diagnosis
