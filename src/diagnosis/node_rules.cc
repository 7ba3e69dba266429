// Rules for single nodes: leadership, disks and staleness.
#include <algorithm>
#include <cmath>
#include <map>

#include "src/diagnosis/diagnosis.h"
#include "src/diagnosis/events.h"

namespace quorate::diagnosis {
namespace {

constexpr double kSlowSyncUs = 10'000;
constexpr double kVerySlowSyncUs = 50'000;
constexpr std::ptrdiff_t kMinSyncSeconds = 3;
constexpr double kStaleMs = 1000;
constexpr std::size_t kElectionSeconds = 3;  // a normal election may take this long
constexpr std::size_t kStuckSeconds = 3;
constexpr std::size_t kCatchUpSeconds = 30;  // staleness is expected after a start
constexpr const char* kSyncedBytesPath = "/syncs/bytes";
constexpr double kWriteVolumeFactor = 4;
constexpr double kTolerableTimeoutShare = 0.001;
constexpr std::size_t kMinute = 60;  // seconds
constexpr std::size_t kInactiveSeconds = 3;

// Whether the node is the leader, or knew one within the last few seconds.
bool KnewLeader(const NodeHistory& node) {
  return node.is_leader() || node.Max("/leader", kElectionSeconds) > 0;
}

// Whether the node writes much more than its baseline, which explains slower fsyncs.
bool WritesMore(const NodeHistory& node) {
  return node.RecentMedian(kSyncedBytesPath).value_or(0) >
         kWriteVolumeFactor * node.Baseline(kSyncedBytesPath).value_or(0);
}

// Whether the node hardly wrote lately, so that one delayed fsync would decide its median.
bool SyncedRarely(const NodeHistory& node) {
  return std::ranges::count_if(node.Last(10), [](const Json* second) {
           return NumberAt(*second, "/syncs/mean_us").has_value();
         }) < kMinSyncSeconds;
}

// Whether large requests kept the disks busy within the last minute and have stopped since.
bool HadLargeRequests(const Histories& nodes) {
  const auto within = [&](std::size_t seconds) {
    return std::ranges::any_of(nodes, [seconds](const NodeHistory& node) {
      return node.Max("/large/count", seconds) >= kLargeRequestBytesPerSecond;
    });
  };
  return within(kMinute) && !within(kInactiveSeconds);
}

// The seconds of the last minute in which leader changes and timeouts are unexpected: none after a
// restart, and otherwise all but the first few since the cluster's start or the last long stall.
std::size_t SteadySeconds(const Histories& nodes) {
  constexpr std::size_t kBootstrapSeconds = 5;
  std::size_t shortest = kMinute + kBootstrapSeconds;
  std::size_t longest = 0;
  for (const NodeHistory& node : nodes) {
    if (!node.has_history()) continue;
    shortest = std::min(shortest, node.samples().size());
    longest = std::max(longest, node.samples().size());
  }
  const bool restarted = shortest < kMinute && longest > shortest + kElectionSeconds;
  for (const NodeHistory& node : nodes) {
    for (const Stall& stall : StallsOf(node, {kHistoryMs, 0})) {
      if (stall.period.length() < kLongStallMs) continue;
      shortest = std::min(shortest, static_cast<std::size_t>(stall.period.ended / 1000));
    }
  }
  return restarted ? 0 : shortest - std::min(shortest, kBootstrapSeconds);
}

bool ExplainsTimeouts(const Finding& finding) {
  return TraitsOf(finding.kind).explains != Explains::kNothing;
}

bool ExplainsElections(const Finding& finding) {
  return TraitsOf(finding.kind).explains == Explains::kElectionsAndTimeouts;
}

}  // namespace

void FindNoLeader(const Histories& nodes, Findings& findings) {
  const bool known = std::ranges::any_of(nodes, KnewLeader);
  const auto answering = std::ranges::count_if(
      nodes, [](const NodeHistory& node) { return node.status() != nullptr; });
  if (known || answering == 0) return;
  findings.push_back(
      {Kind::kNoLeader,
       std::to_string(answering) + " of " + std::to_string(nodes.size()) +
           " nodes respond, but none is the leader: writes and strong reads are unavailable",
       "restore connectivity between a majority of the voters. See the other findings and `quorate "
       "status`",
       {}});
}

void FindFullDisks(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    if (node.status() == nullptr) continue;
    const DiskStatus& disk = node.status()->disk;
    // A busy disk may need a second for an fsync and still make progress.
    if (disk.stuck && node.Sum("/syncs/count", kStuckSeconds) == 0) {
      findings.push_back(
          {Kind::kDiskStuck,
           NameOf(node) + ": a log write is stalled in the stage `sync`",
           "check the disk (dmesg, iostat -x 1). The node resumes when the disk responds",
           {node.id()}});
    }
    if (disk.full) {
      const bool inodes =
          node.has_history() && node.samples().back().json->contains("out_of_inodes");
      findings.push_back(
          {Kind::kDiskFull,
           NameOf(node) + " rejects writes: " + disk.full_reason,
           inodes ? "delete other files on that disk (df -i). Writes resume automatically"
                  : "free up space on that disk. Writes resume automatically",
           {node.id()}});
    } else if (disk.database_full) {
      findings.push_back(
          {Kind::kDatabaseFull,
           NameOf(node) + " accepts only deletes: the database exceeds its size limit",
           DatabaseSizeAdvice(node),
           {node.id()}});
    }
  }
}

// A disk is slow if it is many times slower than another node's disk, or than its own baseline.
void FindSlowDisks(const Histories& nodes, Findings& findings) {
  constexpr const char* kSync = "/syncs/mean_us";
  std::map<std::uint64_t, double> syncs;
  std::map<std::uint64_t, double> bytes;
  for (const NodeHistory& node : nodes) {
    if (const auto sync = node.RecentMedian(kSync)) syncs[node.id()] = *sync;
    bytes[node.id()] = node.RecentMedian(kSyncedBytesPath).value_or(0);
  }
  for (const NodeHistory& node : nodes) {
    const auto own = syncs.find(node.id());
    if (own == syncs.end() || own->second < kSlowSyncUs || node.JustStarted(kWarmUpSeconds))
      continue;
    if (own->second < kVerySlowSyncUs && SyncedRarely(node)) continue;
    std::set<std::uint64_t> faster;
    double best = own->second;
    for (const auto& [id, sync] : syncs) {
      // `node` is catching up
      const bool writes_less = bytes[id] * kWriteVolumeFactor < bytes[node.id()];
      if (sync * kSlowFactor > own->second || writes_less) continue;
      faster.insert(id);
      best = std::min(best, sync);
    }
    const double before = node.Baseline(kSync).value_or(own->second);
    if (faster.empty() && (before * kSlowFactor > own->second || WritesMore(node))) continue;
    const std::string others =
        !faster.empty() ? FormatMsOrSeconds(Microseconds(best)) + " on " + NameNodes(faster)
                        : FormatMsOrSeconds(Microseconds(before)) + " a few minutes ago";
    findings.push_back({Kind::kSlowDisk,
                        NameOf(node) + ": fsync takes " +
                            FormatMsOrSeconds(Microseconds(own->second)) + ", " + others +
                            (node.is_leader() ? "; this slows all writes"
                                              : "; this will slow writes if another node fails"),
                        "check the disk (iostat -x 1, smartctl)",
                        {node.id()},
                        NameOf(node) + " had a slow disk: fsync took " +
                            FormatMsOrSeconds(Microseconds(own->second)),
                        node.id()});
  }
}

void FindStaleNodes(const Histories& nodes, Findings& findings) {
  // Without a leader, the data of every node ages.
  if (std::ranges::none_of(nodes, &NodeHistory::is_leader)) return;
  for (const NodeHistory& node : nodes) {
    const auto age = node.RecentMedian("/age_ms");
    const bool still_stale = node.Max("/age_ms", 1) >= kStaleMs;
    if (node.is_leader() || !age || *age < kStaleMs || !still_stale ||
        node.JustStarted(kCatchUpSeconds))
      continue;
    const double reads = node.Sum("/eventual_reads", 10) / 10;
    std::string staleness = "data " + FormatMsOrSeconds(Milliseconds(*age)) + " old";
    if (reads >= 1)
      staleness += ", " + std::to_string(std::lround(reads)) + " eventual reads/s are affected";
    const auto cause = std::ranges::find_if(
        findings, [&](const Finding& finding) { return finding.nodes.contains(node.id()); });
    if (cause != findings.end()) {
      cause->description += "; node " + std::to_string(node.id()) + " has " + staleness;
    } else {
      findings.push_back({Kind::kStale,
                          "node " + std::to_string(node.id()) + ": " + staleness,
                          "check the node's replication and apply lag in `quorate status`. Clients "
                          "that need fresh data should use --read bounded:TIME",
                          {node.id()}});
    }
  }
}

// Reports leader changes and timeouts that no other finding, restart or recent burst of large
// requests explains.
void FindUnexplainedInstability(const Histories& nodes, Findings& findings) {
  if (HadLargeRequests(nodes)) return;
  const bool timeouts_explained = std::ranges::any_of(findings, ExplainsTimeouts);
  const bool changes_explained = std::ranges::any_of(findings, ExplainsElections);
  const std::size_t steady = SteadySeconds(nodes);
  double changes = 0;
  double late = 0;
  double requests = 0;
  for (const NodeHistory& node : nodes) {
    changes = std::max(changes, node.Sum("/leader_changes", steady));
    late += node.Sum("/late", std::min<std::size_t>(steady, 10));
    requests += node.Sum("/writes/count", 10) + node.Sum("/reads/count", 10);
  }
  if (!changes_explained && changes >= 3) {
    findings.push_back({Kind::kUnrest,
                        std::to_string(std::lround(changes)) + " leader changes in the last minute",
                        "search the node logs for \"because\" to find the reason for each election",
                        {}});
  } else if (!timeouts_explained && late >= 1 && late > kTolerableTimeoutShare * requests) {
    findings.push_back(
        {Kind::kTimeouts,
         std::to_string(std::lround(late)) + " requests timed out in the last 10 seconds" +
             DescribeGlobalStage(nodes),
         "run `quorate trace` to list them, and `quorate trace ID` to see the slow stage",
         {}});
  }
}

// A node with an older configuration may name former members, so the newest one counts.
void FindUncheckedMembers(const Histories& nodes, Findings& findings) {
  const NodeStatus* newest = NewestStatus(nodes);
  if (newest == nullptr || newest->cluster_id == 0) return;
  std::set<std::uint64_t> unseen;
  for (const PeerStatus& peer : newest->peers) {
    const bool seen = std::ranges::find(nodes, peer.id, &NodeHistory::id) != nodes.end();
    if (!seen && !HasFindingFor(findings, peer.id)) unseen.insert(peer.id);
  }
  if (unseen.empty()) return;
  findings.push_back({Kind::kUnchecked,
                      NameNodes(unseen) + " could not be examined: no known client address leads " +
                          (unseen.size() == 1 ? "to it" : "to them") + " from this host",
                      "add each member's client address to --endpoints, or use --route. A client "
                      "port on a loopback address can only be examined from its own machine",
                      unseen});
}

}  // namespace quorate::diagnosis
