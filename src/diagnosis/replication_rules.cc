// The rule for links that carry heartbeats, but no entries.
#include <algorithm>

#include "src/diagnosis/diagnosis.h"
#include "src/diagnosis/events.h"

namespace quorate::diagnosis {
namespace {

// TCP repairs the loss of a few packets in less time.
constexpr double kReplicationStallMs = 2000;
// A stall that returns within this time, for example on a new connection, is the same one.
constexpr double kStallRelapseMs = 5000;
// A new leader ends the stall, but does not repair the link, so the finding stays for this long.
constexpr double kGaveWayMs = 60'000;

// Whether the peer's own state, which has its own finding, kept it from taking entries.
bool CouldNotAppend(const NodeHistory& peer, const Period& period) {
  return std::ranges::any_of(peer.samples(), [&](const Sample& sample) {
    const Json& json = *sample.json;
    return period.IsNear({sample.ago, sample.ago}, 0) &&
           (json.contains("disk_full") || json.contains("disk_stuck") ||
            json.contains("stalled_threads") || json.contains("directory_error"));
  });
}

double TimesGivenWay(const Sample& sample) {
  return NumberAt(*sample.json, "/gave_way").value_or(0);
}

// The stall that one sample of a leader shows. It has no peers if there is none.
ReplicationStall StallInSample(const Histories& nodes, const Sample& sample, double min_ms) {
  ReplicationStall stall{{sample.ago, sample.ago}, {}};
  for (const NodeHistory& peer : nodes) {
    const Json* link = FindPeer(*sample.json, peer.id());
    const double ms = link == nullptr ? 0 : NumberAt(*link, "/stalled_ms").value_or(0);
    if (ms < min_ms || CouldNotAppend(peer, {sample.ago + ms, sample.ago})) continue;
    stall.period.began = std::max(stall.period.began, sample.ago + ms);
    stall.peers.insert(peer.id());
  }
  return stall;
}

}  // namespace

std::vector<ReplicationStall> ReplicationStallsOf(const Histories& nodes, const NodeHistory& node) {
  std::vector<ReplicationStall> stalls;
  const std::vector<Sample>& samples = node.samples();
  for (std::size_t i = 0; i < samples.size(); ++i) {
    const bool latest = i + 1 == samples.size();
    // A leader without a commit gives way sooner, so its last stall counts at any length.
    const bool gave_way = !latest && TimesGivenWay(samples[i + 1]) > TimesGivenWay(samples[i]);
    ReplicationStall stall = StallInSample(nodes, samples[i], gave_way ? 1 : kReplicationStallMs);
    if (stall.peers.empty()) continue;
    if (!stalls.empty() && stalls.back().period.IsNear(stall.period, kStallRelapseMs)) {
      stall.period.began = std::max(stall.period.began, stalls.back().period.began);
      stall.peers.merge(stalls.back().peers);
      stalls.pop_back();
    }
    stall.leader_gave_way = gave_way || (latest ? !node.is_leader()
                                                : NumberAt(*samples[i + 1].json, "/leader") !=
                                                      static_cast<double>(node.id()));
    stall.current =
        latest || stall.period.ended < (stall.leader_gave_way ? kGaveWayMs : kStallRelapseMs);
    if (!stalls.empty()) stalls.back().current = false;  // one finding for each node suffices
    stalls.push_back(stall);
  }
  return stalls;
}

Finding DescribeReplicationStall(const NodeHistory& node, const ReplicationStall& stall) {
  std::string links;
  for (const std::uint64_t peer : stall.peers) {
    links +=
        (links.empty() ? "" : ", ") + std::to_string(node.id()) + " -> " + std::to_string(peer);
  }
  Finding finding{
      Kind::kReplicationStalled,
      links + ": entries made no progress for " +
          FormatDuration(Milliseconds(stall.period.length())) +
          " in the stage `quorum` (replication), although heartbeats were answered",
      "check the MTU of these hosts and of the path between them (ip link, tracepath, ping -M do "
      "-s 1472), and any firewall, tunnel or proxy that may drop large packets",
      stall.peers, links + ": heartbeats arrived, but entries did not, as with a wrong MTU"};
  finding.nodes.insert(node.id());
  if (stall.leader_gave_way) {
    finding.description += "; " + NameNodes({node.id()}) + " gave up the leadership " +
                           FormatDuration(Milliseconds(stall.period.ended)) +
                           " ago, but the fault may remain";
  }
  return finding;
}

void FindStalledReplication(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    for (const ReplicationStall& stall : ReplicationStallsOf(nodes, node)) {
      if (stall.current) findings.push_back(DescribeReplicationStall(node, stall));
    }
  }
}

}  // namespace quorate::diagnosis
