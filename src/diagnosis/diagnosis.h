// src/diagnosis finds the problems of a cluster in the statistics that each node keeps about itself
// and its peers. It performs no I/O. Reading order:
//
//   node_report.h       the input
//   node_history.h      queries over one node's per-second statistics
//   events.h            restarts, stalls and outages in these statistics
//   finding_kind.h      the kinds of findings, and what each implies
//   diagnosis.cc        runs all rules in order
//   restart_rules.cc    nodes that are down or keep restarting
//   stall_rules.cc      processes that stall
//   node_rules.cc       leadership, lagging nodes, disks
//   thread_rules.cc     stalled threads, and data directories that are gone
//   corruption_rules.cc  corrupt databases, and their repair
//   replica_rules.cc    replicas whose data differs
//   partition_rules.cc  isolated nodes, partitions, cut and one-way links
//   link_traffic.h      TCP's statistics of a link, second by second
//   packet_loss.h       the share of a link's packets that were lost
//   link_rules.cc       lossy links, clock skew
//   full_link_rules.cc  links that are narrower than their load
//   replication_rules.cc  links that carry heartbeats, but no entries
//   slow_link_rules.cc  links that are slow, as opposed to long
//   load_rules.cc       hot clients, hot keys and large requests
//   contention_rules.cc  keys whose writers keep losing conflicts
//   history_rules.cc    the removal of old versions, the size limit, and history that is off
//   backup_rules.cc     overdue backups
//   wait_rules.cc       requests that wait long in a gateway, or behind an expensive one
//   global_rules.cc     a wait of global prefixes that is too short
//   hold_rules.cc       holds of the feature version
//   capacity_rules.cc   a database near its size limit, and memory near its budget
//   placement_rules.cc  zones and leader priorities
//   refusal_rules.cc    states in which the cluster rejects requests or members
//   certificate_rules.cc  nodes whose certificates expire soon or have lost a host
//   identity_rules.cc   strangers, outdated addresses, and members that do not catch up
//   client_certificate_rules.cc  clients whose certificates expire soon
//   advice.cc           fits the advice to all findings together
//   incidents.h         problems that have ended
#pragma once

#include <cstdint>
#include <initializer_list>
#include <set>
#include <string>
#include <vector>

#include "src/diagnosis/finding_kind.h"
#include "src/diagnosis/node_history.h"

namespace quorate::diagnosis {

struct Finding {
  Kind kind;
  std::string description;  // what is affected, with measurements
  std::string advice;
  std::set<std::uint64_t> nodes;  // the affected nodes
  std::string summary{};          // describes it after it has ended. If empty, `description` does.
  std::uint64_t slow_node = 0;    // a node that should give up the leadership if it has it
  std::string address{};          // the client address of a node that cannot be reached
  bool needs_quorum = false;      // the advice names a command that fails without a leader
};

using Findings = std::vector<Finding>;

// A disk or link is slow if its latency is this many times that of the others, or its own baseline.
inline constexpr double kSlowFactor = 8;

// Disk and link latencies of a node are ignored for this long after it starts.
inline constexpr std::size_t kWarmUpSeconds = 15;

// Large requests are a significant load from this throughput on.
inline constexpr double kLargeRequestBytesPerSecond = 5e6;

// Runs all rules. The most severe finding comes first.
Findings Diagnose(const Histories& nodes);

// The rules. Each appends its findings, and may omit symptoms that an earlier finding explains.

void FindRestartLoops(const Histories& nodes, Findings& findings);
void FindUnreachableNodes(const Histories& nodes, Findings& findings);
void FindNoLeader(const Histories& nodes, Findings& findings);
void FindCorruptDatabases(const Histories& nodes, Findings& findings);
void FindReplicaMismatch(const Histories& nodes, Findings& findings);
void FindFullDisks(const Histories& nodes, Findings& findings);
void FindStalledThreads(const Histories& nodes, Findings& findings);
void FindLostDirectories(const Histories& nodes, Findings& findings);
void FindPauses(const Histories& nodes, Findings& findings);
void FindSlowDisks(const Histories& nodes, Findings& findings);
void FindCutLinks(const Histories& nodes, Findings& findings);
void FindSlowLinks(const Histories& nodes, Findings& findings);
void FindLossyLinks(const Histories& nodes, Findings& findings);
void FindFullLinks(const Histories& nodes, Findings& findings);
void FindStalledReplication(const Histories& nodes, Findings& findings);
void FindLargeRequests(const Histories& nodes, Findings& findings);
void FindContention(const Histories& nodes, Findings& findings);
void FindDelayingRequests(const Histories& nodes, Findings& findings);
void FindHotClients(const Histories& nodes, Findings& findings);
void FindStaleNodes(const Histories& nodes, Findings& findings);
void FindClockSkew(const Histories& nodes, Findings& findings);
void FindUnusableAuthorities(const Histories& nodes, Findings& findings);
void FindLostCertificateHosts(const Histories& nodes, Findings& findings);
void FindExpiringCertificates(const Histories& nodes, Findings& findings);
void FindExpiringClientCertificates(const Histories& nodes, Findings& findings);
void FindUnexplainedInstability(const Histories& nodes, Findings& findings);
void FindDisplacedLeader(const Histories& nodes, Findings& findings);
void FindZoneMajority(const Histories& nodes, Findings& findings);
void FindFeatureHolds(const Histories& nodes, Findings& findings);
void FindNearlyFullDatabases(const Histories& nodes, Findings& findings);
void FindNearlyFullResults(const Histories& nodes, Findings& findings);
void FindHighMemory(const Histories& nodes, Findings& findings);
void FindHistoryBacklog(const Histories& nodes, Findings& findings);
void FindShortenedRetention(const Histories& nodes, Findings& findings);
void FindEtcdWithoutHistory(const Histories& nodes, Findings& findings);
void FindLongWaits(const Histories& nodes, Findings& findings);
void FindShortGlobalWait(const Histories& nodes, Findings& findings);
// A sentence to append if writes lately spent most of their time in the stage `global`, or "".
std::string DescribeGlobalStage(const Histories& nodes);
void FindOverdueBackup(const Histories& nodes, Findings& findings);

void FindFrozenCluster(const Histories& nodes, Findings& findings);
void FindNodesThatRejectDoctor(const Histories& nodes, Findings& findings);
void FindRejectedPeers(const Histories& nodes, Findings& findings);
void FindMissingMembers(const Histories& nodes, Findings& findings);
void FindStrangers(const Histories& nodes, Findings& findings);
void FindOutdatedAddresses(const Histories& nodes, Findings& findings);
void FindStuckMembers(const Histories& nodes, Findings& findings);
void FindUnfinishedChange(const Histories& nodes, Findings& findings);
void FindUnreadyNodes(const Histories& nodes, Findings& findings);
void FindRejectedRequests(const Histories& nodes, Findings& findings);
void FindBrokenForwarding(const Histories& nodes, Findings& findings);
void FindUncheckedMembers(const Histories& nodes, Findings& findings);

std::string DatabaseSizeAdvice(const NodeHistory& node);
inline constexpr const char* kStoredResultsAdvice =
    "raise --max-idempotency-bytes on all nodes, and any --max-database-bytes to four times that. "
    "Omit the idempotency key from transactions that only read. A result expires after an hour, "
    "and cannot be deleted earlier";
// Adds leader transfers that can succeed, and defers commands that need a missing quorum.
void CompleteAdvice(const Histories& nodes, Findings& findings);

// Runs one rule. A history with values of the wrong type ends the rule early.
void RunRule(void (*rule)(const Histories&, Findings&), const Histories& nodes, Findings& findings);

// Visits each pair of nodes that both report statistics for their link.
template <typename Visitor>
void ForEachPair(const Histories& nodes, const Visitor& visit) {
  for (const NodeHistory& a : nodes) {
    for (const NodeHistory& b : nodes) {
      if (a.id() < b.id() && a.LinkTo(b.id()) != nullptr && b.LinkTo(a.id()) != nullptr)
        visit(a, b);
    }
  }
}

// The status with the most recent configuration, or null if no node answered.
const NodeStatus* NewestStatus(const Histories& nodes);
bool HasFindingFor(const Findings& findings, std::uint64_t node);
bool HasFindingFor(const Findings& findings, std::uint64_t node, std::initializer_list<Kind> kinds);
// Also works for a node that is down.
bool IsVoter(const Histories& nodes, const NodeHistory& node);
// "1 and 3"
std::string FormatNodeIds(const std::set<std::uint64_t>& nodes);
// "node 1", "nodes 1 and 3"
std::string NameNodes(const std::set<std::uint64_t>& nodes);
// "node 1 (leader)"
std::string NameOf(const NodeHistory& node);

}  // namespace quorate::diagnosis
