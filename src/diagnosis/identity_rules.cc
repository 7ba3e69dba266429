// Rules for members and their addresses: strangers, outdated addresses and stuck catch-ups.
#include <algorithm>
#include <map>

#include "src/diagnosis/diagnosis.h"
#include "src/format/escape.h"
#include "src/format/member_move.h"

namespace quorate::diagnosis {
namespace {

// An election, or the replacement of a dead connection, takes less time.
constexpr std::size_t kNoProgressSeconds = 5;

const NodeStatus* StatusOfMember(const Histories& nodes, std::uint64_t id) {
  const auto node = std::ranges::find(nodes, id, &NodeHistory::id);
  return node == nodes.end() ? nullptr : node->status();
}

std::size_t VoterCount(const NodeStatus& status) {
  const auto peers = std::ranges::count(status.peers, "voter", &PeerStatus::member);
  return static_cast<std::size_t>(peers) + (status.member == "voter" ? 1 : 0);
}

// Whether the leader's samples show that `peer` was behind, and stayed at one index.
bool StaysBehind(const NodeHistory& leader, const PeerStatus& peer) {
  const std::vector<const Json*> samples = leader.Last(kNoProgressSeconds);
  return samples.size() == kNoProgressSeconds &&
         std::ranges::all_of(samples, [&](const Json* sample) {
           const Json* link = FindPeer(*sample, peer.id);
           return link != nullptr && NumberAt(*link, "/lag").value_or(0) > 0 &&
                  NumberAt(*link, "/match") == static_cast<double>(peer.match);
         });
}

bool ReceivesSnapshot(const NodeStatus* status) {
  return status != nullptr && status->snapshot &&
         (status->snapshot->bytes_per_second > 0 || status->snapshot->verifying);
}

// An uncertain stranger may be the member itself, restarted under a name that is still outdated.
std::string AdviceForStranger(bool certain) {
  return std::string(
             "read the log of that process. Stop it if it runs on a copy of a data directory, and "
             "clone a cluster by restoring a backup (docs/operations/backup-restore.md). ") +
         (certain ? "Otherwise correct its addresses"
                  : "If it is that member and this lasts, check that DNS, firewalls and proxies "
                    "lead to it");
}

}  // namespace

// An uncertain stranger whose member is running may be that member, which the link rules cover.
void FindStrangers(const Histories& nodes, Findings& findings) {
  std::set<std::string> reported;
  for (const NodeHistory& node : nodes) {
    if (!node.has_history()) continue;
    for (const Json& stranger : node.samples().back().json->value("strangers", Json::array())) {
      const auto claims = stranger.at("claims").get<std::uint64_t>();
      const std::string address = Escape(stranger.at("address").get<std::string>());
      const bool certain = stranger.at("certain") == true;
      const bool may_be_member = !certain && StatusOfMember(nodes, claims) != nullptr;
      if (may_be_member || !reported.insert(address).second) continue;
      findings.push_back({.kind = Kind::kStranger,
                          .description = NameNodes({node.id()}) + " rejects a process at " +
                                         address + " that claims to be member " +
                                         std::to_string(claims) + ": " +
                                         Escape(stranger.at("reason").get<std::string>()),
                          .advice = AdviceForStranger(certain),
                          .nodes = {}});
    }
  }
}

// A node that is not ready may not have received the latest addresses.
void FindOutdatedAddresses(const Histories& nodes, Findings& findings) {
  std::set<std::uint64_t> reported;
  for (const NodeHistory& node : nodes) {
    if (node.status() == nullptr || !node.status()->not_ready_reason.empty()) continue;
    for (const PeerStatus& peer : node.status()->peers) {
      const Json* link = node.LinkTo(peer.id);
      const std::string moved_to = link == nullptr ? "" : link->value("moved_to", "");
      if (moved_to.empty() || moved_to == peer.address || !reported.insert(peer.id).second)
        continue;
      findings.push_back(
          {.kind = Kind::kOldAddress,
           .description = "member " + std::to_string(peer.id) + " is recorded at " +
                          Escape(peer.address) + ", but " + NameNodes({node.id()}) +
                          " reaches it at " + Escape(moved_to) +
                          ". New nodes use the recorded address",
           .advice = "if the recorded address no longer leads to that member, run `" +
                     MemberMoveCommand(peer.id, moved_to, VoterCount(*node.status())) +
                     "`. If it is the right one, as behind a proxy or NAT or during a move, keep "
                     "it and correct --cluster, or use --peer-route. If this cluster runs on "
                     "copied data directories, stop it instead",
           .nodes = {},
           .needs_quorum = true});
    }
  }
}

void FindStuckMembers(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& leader : nodes) {
    if (!leader.is_leader() || leader.status() == nullptr) continue;
    for (const PeerStatus& peer : leader.status()->peers) {
      if (HasFindingFor(findings, peer.id) || !StaysBehind(leader, peer) ||
          ReceivesSnapshot(StatusOfMember(nodes, peer.id))) {
        continue;
      }
      findings.push_back(
          {.kind = Kind::kNotReady,
           .description = "member " + std::to_string(peer.id) + " is " + std::to_string(peer.lag) +
                          " entries behind, and makes no progress",
           .advice =
               "read its log, and check that it can reach the addresses in `quorate member list`",
           .nodes = {peer.id}});
    }
  }
}

}  // namespace quorate::diagnosis
