#include "src/diagnosis/diagnosis.h"

#include <algorithm>

namespace quorate::diagnosis {
namespace {

// A member that never started is also unreachable, and a rejected peer has no working links.
void DropSymptoms(Findings& findings) {
  const Findings all = findings;
  std::erase_if(findings, [&](const Finding& finding) {
    const Kind kind = finding.kind;
    const bool unreachable = kind == Kind::kDown || kind == Kind::kSilent;
    const bool cut = kind == Kind::kIsolated || kind == Kind::kNoLink || kind == Kind::kOneWay;
    return std::ranges::any_of(finding.nodes, [&](std::uint64_t node) {
      return (unreachable && HasFindingFor(all, node, {Kind::kNeverStarted})) ||
             (cut &&
              HasFindingFor(all, node,
                            {Kind::kPeerRejected, Kind::kWrongCluster, Kind::kReleaseTooOld}));
    });
  });
}

}  // namespace

Findings Diagnose(const Histories& nodes) {
  Findings findings;
  for (const auto rule : {FindReplicaMismatch,
                          FindCorruptDatabases,
                          FindNoLeader,
                          FindRestartLoops,
                          FindUnreachableNodes,
                          FindNodesThatRejectDoctor,
                          FindRejectedPeers,
                          FindUnfinishedChange,
                          FindFrozenCluster,
                          FindMissingMembers,
                          FindLostDirectories,
                          FindFullDisks,
                          FindStalledThreads,
                          FindCutLinks,
                          FindStalledReplication,
                          FindPauses,
                          FindSlowDisks,
                          FindSlowLinks,
                          FindLossyLinks,
                          FindFullLinks,
                          FindLargeRequests,
                          FindContention,
                          FindDelayingRequests,
                          FindHotClients,
                          FindStaleNodes,
                          FindUnreadyNodes,
                          FindStuckMembers,
                          FindBrokenForwarding,
                          FindRejectedRequests,
                          FindLongWaits,
                          FindUnexplainedInstability,
                          FindStrangers,
                          FindOutdatedAddresses,
                          FindNearlyFullDatabases,
                          FindNearlyFullResults,
                          FindHighMemory,
                          FindShortGlobalWait,
                          FindHistoryBacklog,
                          FindShortenedRetention,
                          FindEtcdWithoutHistory,
                          FindOverdueBackup,
                          FindClockSkew,
                          FindUnusableAuthorities,
                          FindLostCertificateHosts,
                          FindExpiringCertificates,
                          FindDisplacedLeader,
                          FindZoneMajority,
                          FindFeatureHolds,
                          FindUncheckedMembers,
                          FindExpiringClientCertificates}) {
    RunRule(rule, nodes, findings);
  }
  DropSymptoms(findings);
  CompleteAdvice(nodes, findings);
  return findings;
}

void RunRule(void (*rule)(const Histories&, Findings&), const Histories& nodes,
             Findings& findings) {
  try {
    rule(nodes, findings);
  } catch (const Json::exception&) {
    return;  // the other rules may not need the malformed value
  }
}

const NodeStatus* NewestStatus(const Histories& nodes) {
  const NodeStatus* newest = nullptr;
  for (const NodeHistory& node : nodes) {
    const NodeStatus* status = node.status();
    if (status == nullptr) continue;
    if (newest == nullptr || status->commit > newest->commit) newest = status;
  }
  return newest;
}

bool HasFindingFor(const Findings& findings, std::uint64_t node) {
  return std::ranges::any_of(
      findings, [node](const Finding& finding) { return finding.nodes.contains(node); });
}

bool HasFindingFor(const Findings& findings, std::uint64_t node,
                   std::initializer_list<Kind> kinds) {
  return std::ranges::any_of(findings, [&](const Finding& finding) {
    return finding.nodes.contains(node) && std::ranges::find(kinds, finding.kind) != kinds.end();
  });
}

bool IsVoter(const Histories& nodes, const NodeHistory& node) {
  const auto votes = [](const std::string& role) { return role != "learner" && role != "none"; };
  if (const NodeStatus* status = node.status()) return votes(status->member);
  return std::ranges::any_of(nodes, [&](const NodeHistory& other) {
    const PeerStatus* peer = other.PeerStatusOf(node.id());
    return peer != nullptr && votes(peer->member);
  });
}

std::string NameNodes(const std::set<std::uint64_t>& nodes) {
  return (nodes.size() == 1 ? "node " : "nodes ") + FormatNodeIds(nodes);
}

std::string NameOf(const NodeHistory& node) {
  return NameNodes({node.id()}) + (node.is_leader() ? " (leader)" : "");
}

std::string FormatNodeIds(const std::set<std::uint64_t>& nodes) {
  std::string text;
  for (const std::uint64_t id : nodes) {
    if (!text.empty()) text += id == *nodes.rbegin() ? " and " : ", ";
    text += std::to_string(id);
  }
  return text;
}

}  // namespace quorate::diagnosis
