#include <algorithm>
#include <map>

#include "src/diagnosis/diagnosis.h"

namespace quorate::diagnosis {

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
