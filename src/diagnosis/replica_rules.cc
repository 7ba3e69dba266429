#include <algorithm>
#include <map>

#include "src/diagnosis/diagnosis.h"
#include "src/format/escape.h"

namespace quorate::diagnosis {

void FindCorruptDatabases(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    if (node.status() == nullptr || !node.has_history()) continue;
    const std::string reason = node.samples().back().json->value("corruption", "");
    if (reason.empty()) continue;
    findings.push_back({Kind::kDatabaseCorrupt,
                        NameOf(node) + " has a corrupt database: " + Escape(reason),
                        "check the disk (dmesg, smartctl). The node repairs itself once a majority "
                        "of the voters, without it, is reachable and intact, and its disk has "
                        "space for a second copy. If that is "
                        "impossible, see docs/operations/disaster-recovery.md",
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
