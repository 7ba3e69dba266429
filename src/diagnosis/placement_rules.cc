// Rules for the placement of voters and of the leader: zones and leader priorities.
#include <algorithm>
#include <map>

#include "src/diagnosis/diagnosis.h"
#include "src/format/escape.h"

namespace quorate::diagnosis {
namespace {

// Describes every member. A node's own status takes precedence over the last report that its peers
// have, which is all that is known about a node that is down.
std::map<std::uint64_t, PeerStatus> DescribeMembers(const Histories& nodes) {
  std::map<std::uint64_t, PeerStatus> members;
  for (const NodeHistory& node : nodes) {
    if (node.status() == nullptr) continue;
    for (const PeerStatus& peer : node.status()->peers) {
      PeerStatus& known = members[peer.id];
      if (known.zone.empty() && known.leader_priority == 0) known = peer;
    }
  }
  for (const NodeHistory& node : nodes) {
    if (node.status() == nullptr) continue;
    PeerStatus& known = members[node.id()];
    known.member = node.status()->member;
    known.zone = node.status()->zone;
    known.leader_priority = node.status()->leader_priority;
  }
  std::erase_if(members, [](const auto& member) { return member.second.member == "none"; });
  return members;
}

const NodeStatus* LatestLeader(const Histories& nodes) {
  const NodeStatus* leader = nullptr;
  for (const NodeHistory& node : nodes) {
    if (node.is_leader() && (leader == nullptr || node.status()->term > leader->term)) {
      leader = node.status();
    }
  }
  return leader;
}

}  // namespace

void FindZoneMajority(const Histories& nodes, Findings& findings) {
  std::map<std::string, std::set<std::uint64_t>> zones;  // the voters of each zone
  std::size_t voters = 0;
  for (const auto& [id, member] : DescribeMembers(nodes)) {
    const bool votes = member.member != "learner";
    if (votes) ++voters;
    if (member.zone.empty()) continue;
    std::set<std::uint64_t>& in_zone = zones[member.zone];
    if (votes) in_zone.insert(id);
  }
  if (zones.size() < 2) return;
  for (const auto& [zone, ids] : zones) {
    if (2 * ids.size() <= voters) continue;
    findings.push_back(
        {.kind = Kind::kZoneMajority,
         .description = "zone " + Escape(zone) + " holds " + std::to_string(ids.size()) + " of " +
                        std::to_string(voters) + " voters (" + FormatNodeIds(ids) +
                        "): if it fails, writes and strong reads stop in all zones",
         .advice = "spread the voters over three or more zones, with fewer than half of them "
                   "in each (`quorate member add`, `promote` and `demote`)",
         .nodes = ids,
         .needs_quorum = true});
  }
}

void FindDisplacedLeader(const Histories& nodes, Findings& findings) {
  const NodeStatus* leader = LatestLeader(nodes);
  if (leader == nullptr) return;
  std::uint64_t preferred = leader->id;
  std::uint32_t highest = leader->leader_priority;
  for (const auto& [id, member] : DescribeMembers(nodes)) {
    if (member.member == "learner" || member.leader_priority <= highest) continue;
    preferred = id;
    highest = member.leader_priority;
  }
  const auto peer = std::ranges::find(leader->peers, preferred, &PeerStatus::id);
  if (peer == leader->peers.end()) return;
  const bool explained = !peer->not_leader_reason.empty();
  const std::string name = "node " + std::to_string(preferred);
  findings.push_back(
      {Kind::kLeaderPriority,
       name + " has the highest priority (" + std::to_string(highest) + "), but node " +
           std::to_string(leader->id) + " leads: " +
           (explained ? Escape(peer->not_leader_reason)
                      : "the leader has not learned this priority yet"),
       explained ? "fix the problem, if there is one. Leadership then returns automatically"
                 : "check that " + name + " can reach the leader",
       {preferred}});
}

}  // namespace quorate::diagnosis
