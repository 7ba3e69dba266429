#include <algorithm>
#include <map>

#include "src/diagnosis/diagnosis.h"
#include "src/format/escape.h"

namespace quorate::diagnosis {
namespace {

std::string CorruptionOf(const NodeHistory& node) {
  if (node.status() == nullptr || !node.has_history()) return "";
  return node.samples().back().json->value("corruption", "");
}

// A member that does not answer may be intact.
bool MayHaveIntactPeer(const NodeStatus& status, const Histories& nodes, bool learner) {
  return std::ranges::any_of(status.peers, [&](const PeerStatus& peer) {
    const auto is_corrupt = [&](const NodeHistory& node) {
      return node.id() == peer.id && !CorruptionOf(node).empty();
    };
    return (peer.member == "learner") == learner &&
           std::none_of(nodes.begin(), nodes.end(), is_corrupt);
  });
}

std::string RemedyForCorruption(const NodeStatus& status, const Histories& nodes) {
  if (MayHaveIntactPeer(status, nodes, /*learner=*/false)) {
    return "The node repairs itself once an intact voter leads and its disk has space for a "
           "second copy, so start any voter that is down";
  }
  if (MayHaveIntactPeer(status, nodes, /*learner=*/true)) {
    return "Only a learner may be intact. Take a backup from it, and promote it";
  }
  const std::string way_out =
      "restore a backup, or save the readable keys with `quorate export --skip-damaged`";
  if (status.disk.log_first_index > 1) return "No intact copy is left, so " + way_out;
  return "The node repairs itself from its log once its disk has space for a second copy. If that "
         "fails, " +
         way_out;
}

}  // namespace

void FindCorruptDatabases(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    const std::string reason = CorruptionOf(node);
    if (reason.empty()) continue;
    findings.push_back({Kind::kDatabaseCorrupt,
                        NameOf(node) + " has a corrupt database: " + Escape(reason),
                        "check the disk (dmesg, smartctl). " +
                            RemedyForCorruption(*node.status(), nodes) +
                            ". See docs/operations/disaster-recovery.md",
                        {node.id()}});
  }
}

// Each node reports the peers whose hash differed from its own. The member that disagrees with
// the most others is the likely culprit.
void FindReplicaMismatch(const Histories& nodes, Findings& findings) {
  std::map<std::uint64_t, std::set<std::uint64_t>> disagreements;
  for (const NodeHistory& node : nodes) {
    for (const Json* second : node.Last(1)) {
      for (const Json& peer : second->value("differing_peers", Json::array())) {
        if (!peer.is_number_unsigned()) continue;
        disagreements[node.id()].insert(peer.get<std::uint64_t>());
        disagreements[peer.get<std::uint64_t>()].insert(node.id());
      }
    }
  }
  std::size_t most = 0;
  for (const auto& [id, others] : disagreements) most = std::max(most, others.size());
  std::set<std::uint64_t> suspects;
  for (const auto& [id, others] : disagreements) {
    if (others.size() == most) suspects.insert(id);
  }
  if (suspects.empty()) return;
  findings.push_back(
      {.kind = Kind::kReplicaMismatch,
       .description =
           suspects.size() == 1
               ? "node " + FormatNodeIds(suspects) + " held different data from nodes " +
                     FormatNodeIds(disagreements[*suspects.begin()]) + " at the last check"
               : "nodes " + FormatNodeIds(suspects) + " held different data at the last check",
       .advice = "run `quorate verify` to list the differing keys and the repair steps",
       .nodes = suspects,
       .needs_quorum = true});
}

}  // namespace quorate::diagnosis
