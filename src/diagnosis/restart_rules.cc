// Rules for nodes that are down or keep restarting.
#include <algorithm>
#include <utility>

#include "src/diagnosis/diagnosis.h"
#include "src/diagnosis/events.h"

namespace quorate::diagnosis {
namespace {

constexpr double kLoopQuietMs = 60'000;  // a loop has ended after this long without a stop
constexpr double kLoopWindowMs = 120'000;
constexpr std::size_t kLoopStops = 3;
constexpr double kSimultaneousStopsMs = 1500;
constexpr double kInContactMs = 1000;
constexpr const char* kCrashAdvice =
    "read the log just before each start. If it shows no error, the process was killed: check for "
    "the OOM killer (dmesg), memory limits and failing liveness probes";

StopCause ParseStopCause(const Json& restart) {
  const auto cause = restart.find("cause");
  if (cause == restart.end()) return StopCause::kUnknown;
  if (*cause == "crash") return StopCause::kCrash;
  return *cause == "shutdown" ? StopCause::kShutdown : StopCause::kUnknown;
}

std::vector<Stop> RecordedRestarts(const Json& restarts) {
  std::vector<Stop> stops;
  for (const Json& restart : restarts) {
    const auto stopped = NumberAt(restart, "/stopped_ms_ago");
    const auto started = NumberAt(restart, "/started_ms_ago");
    if (!stopped || !started || *started < 0 || *started > std::min(*stopped, kHistoryMs)) continue;
    stops.push_back({{*stopped, *started}, ParseStopCause(restart)});
  }
  return stops;
}

// The restarts of `node` that `peer` counted.
std::vector<Stop> CountedRestarts(const NodeHistory& peer, std::uint64_t node) {
  std::vector<Stop> stops;
  const Json* before = nullptr;
  double heard_ago = 0;
  for (const Sample& sample : peer.samples()) {
    const Json* link = FindPeer(*sample.json, node);
    if (link == nullptr) continue;
    for (const auto& [counter, cause] : {std::pair("/crashes", StopCause::kCrash),
                                         std::pair("/clean_restarts", StopCause::kShutdown)}) {
      if (before == nullptr || sample.ago > kHistoryMs) break;
      if (NumberAt(*link, counter).value_or(0) > NumberAt(*before, counter).value_or(0)) {
        stops.push_back({{std::max(heard_ago, sample.ago), sample.ago}, cause});
      }
    }
    before = link;
    heard_ago = sample.ago + NumberAt(*link, "/heard_ms").value_or(0);
  }
  return stops;
}

// How long ago each stop with this cause began, latest first. Includes a stop that continues.
std::vector<double> StopTimes(const Histories& nodes, const NodeHistory& node, StopCause cause) {
  std::vector<Stop> stops = RestartsOf(nodes, node);
  if (const auto current = CurrentStopOf(nodes, node)) stops.push_back(*current);
  std::vector<double> times;
  for (const Stop& stop : stops) {
    if (stop.cause == cause && stop.down.began <= kHistoryMs) times.push_back(stop.down.began);
  }
  std::ranges::sort(times);
  return times;
}

std::vector<double> TimesWithin(std::vector<double> times, double ms) {
  std::erase_if(times, [ms](double ago) { return ago > ms; });
  return times;
}

// A slow loop continues until its next crash is overdue.
bool IsCrashLoop(const std::vector<double>& times) {
  if (TimesWithin(times, kLoopQuietMs).size() >= 2) return true;
  if (times.size() < kLoopStops) return false;
  const double interval = std::min(times[1] - times[0], times[2] - times[1]);
  return times.front() < std::max(kLoopQuietMs, 2 * interval);
}

bool IsFrequent(const std::vector<double>& times) {
  return TimesWithin(times, kLoopWindowMs).size() >= kLoopStops && times.front() < kLoopQuietMs;
}

// "4 times in the last 20.0 s, most recently 3.0 s ago"
std::string DescribeStopTimes(const std::vector<double>& times) {
  return std::to_string(times.size()) + " times in the last " +
         FormatDuration(Milliseconds(times.back())) + ", most recently " +
         FormatDuration(Milliseconds(times.front())) + " ago";
}

std::string DescribeDownNow(const Histories& nodes, const std::set<std::uint64_t>& ids) {
  std::set<std::uint64_t> down;
  for (const NodeHistory& node : nodes) {
    if (ids.contains(node.id()) && CurrentStopOf(nodes, node)) down.insert(node.id());
  }
  if (down.empty()) return "";
  return "; " + NameNodes(down) + (down.size() == 1 ? " is" : " are") + " down now";
}

// Crashes that follow the leader, or a request, hit another node each time.
void FindClusterCrashLoop(const Histories& nodes, Findings& findings) {
  std::set<std::uint64_t> crashed;
  std::vector<double> times;
  for (const NodeHistory& node : nodes) {
    for (const double ago : TimesWithin(StopTimes(nodes, node, StopCause::kCrash), kLoopWindowMs)) {
      // A node that stays down is reported as DOWN.
      if (RestartsOf(nodes, node).empty()) break;
      crashed.insert(node.id());
      times.push_back(ago);
    }
  }
  std::ranges::sort(times);
  std::vector<double> separate;  // one power failure is not a loop
  for (const double ago : times) {
    if (separate.empty() || ago - separate.back() > kSimultaneousStopsMs) separate.push_back(ago);
  }
  if (crashed.size() < 2 || !IsFrequent(separate)) return;
  findings.push_back({Kind::kCrashLoop,
                      NameNodes(crashed) + " crashed " + DescribeStopTimes(times) +
                          DescribeDownNow(nodes, crashed),
                      kCrashAdvice, crashed});
}

// The nodes that are connected to `node` and hear from it.
std::set<std::uint64_t> PeersInContact(const Histories& nodes, const NodeHistory& node) {
  std::set<std::uint64_t> peers;
  for (const NodeHistory& other : nodes) {
    const Json* link = other.LinkTo(node.id());
    const PeerStatus* peer = other.PeerStatusOf(node.id());
    if (link == nullptr || peer == nullptr || !peer->connected) continue;
    if (NumberAt(*link, "/heard_ms").value_or(kInContactMs) < kInContactMs)
      peers.insert(other.id());
  }
  return peers;
}

std::string DescribeCurrentStop(const std::optional<Stop>& stop) {
  if (!stop) return "";
  const std::string ago = FormatDuration(Milliseconds(stop->down.began)) + " ago";
  if (stop->cause == StopCause::kShutdown) return "; it was shut down " + ago;
  return "; its peers last heard from it " + ago +
         (stop->cause == StopCause::kCrash ? ", and it announced no shutdown" : "");
}

// The members that have no report and to which no node is connected. A node learns client addresses
// from its peers, so after a restart it does not know the address of a member that is down.
std::set<std::uint64_t> UnlocatedMembers(const Histories& nodes) {
  const NodeStatus* newest = nullptr;
  for (const NodeHistory& node : nodes) {
    const NodeStatus* status = node.status();
    if (status == nullptr || !node.has_history()) continue;
    if (newest == nullptr || status->commit > newest->commit) newest = status;
  }
  std::set<std::uint64_t> members;
  if (newest == nullptr) return members;
  for (const PeerStatus& peer : newest->peers) {
    const bool located = std::ranges::any_of(nodes, [&](const NodeHistory& node) {
      const PeerStatus* seen = node.PeerStatusOf(peer.id);
      return node.id() == peer.id || (seen != nullptr && seen->connected);
    });
    if (peer.met && !located) members.insert(peer.id);
  }
  return members;
}

}  // namespace

std::vector<Stop> RestartsOf(const Histories& nodes, const NodeHistory& node) {
  if (const Json* recorded = node.restarts()) return RecordedRestarts(*recorded);
  std::vector<Stop> most;
  for (const NodeHistory& peer : nodes) {
    std::vector<Stop> counted = CountedRestarts(peer, node.id());
    if (counted.size() > most.size()) most = std::move(counted);
  }
  return most;
}

std::optional<Stop> CurrentStopOf(const Histories& nodes, const NodeHistory& node) {
  if (node.status() != nullptr || node.restarts() != nullptr ||
      node.report().status.error().code == ErrorCode::kDeadline ||
      !PeersInContact(nodes, node).empty()) {
    return std::nullopt;
  }
  std::optional<Stop> stop;
  bool announced = false;
  for (const NodeHistory& peer : nodes) {
    const Json* link = peer.LinkTo(node.id());
    const auto silence = link != nullptr ? NumberAt(*link, "/heard_ms") : std::nullopt;
    if (!silence) continue;
    announced = announced || link->contains("stopping");
    const double ago = peer.samples().back().ago + *silence;
    if (stop && stop->down.began < ago) continue;
    // A shutdown may have been announced since the peer's latest sample.
    const bool known = link->contains("crashes") && *silence >= kInContactMs / 2;
    stop = {{ago, 0}, known ? StopCause::kCrash : StopCause::kUnknown};
  }
  if (stop && announced) stop->cause = StopCause::kShutdown;
  return stop;
}

void FindRestartLoops(const Histories& nodes, Findings& findings) {
  FindClusterCrashLoop(nodes, findings);
  for (const NodeHistory& node : nodes) {
    if (HasFindingFor(findings, node.id(), {Kind::kCrashLoop})) continue;
    const std::string name = NameNodes({node.id()});
    const std::vector<double> crashes = StopTimes(nodes, node, StopCause::kCrash);
    const std::vector<double> shutdowns = StopTimes(nodes, node, StopCause::kShutdown);
    if (IsCrashLoop(crashes)) {
      findings.push_back(
          {Kind::kCrashLoop,
           name + " crashed " + DescribeStopTimes(crashes) + DescribeDownNow(nodes, {node.id()}),
           kCrashAdvice,
           {node.id()}});
    } else if (IsFrequent(shutdowns)) {
      findings.push_back({Kind::kRestartLoop,
                          name + " was shut down cleanly " + DescribeStopTimes(shutdowns) +
                              DescribeDownNow(nodes, {node.id()}),
                          "unless this is intended, find the sender of SIGTERM: a supervisor, a "
                          "liveness probe or a deployment",
                          {node.id()}});
    }
  }
}

void FindUnreachableNodes(const Histories& nodes, Findings& findings) {
  const std::set<std::uint64_t> unlocated = UnlocatedMembers(nodes);
  const std::string lost = "no responding node is connected to " + NameNodes(unlocated);
  if (!unlocated.empty() && std::ranges::count(nodes, 0U, &NodeHistory::id) == 0) {
    findings.push_back({Kind::kDown, lost + ", for which no client address is known",
                        "check the process, its log and its network. Add its client address to "
                        "--endpoints for details",
                        unlocated});
  }
  for (const NodeHistory& node : nodes) {
    if (node.status() != nullptr ||
        HasFindingFor(findings, node.id(), {Kind::kCrashLoop, Kind::kRestartLoop})) {
      continue;
    }
    const Error& error = node.report().status.error();
    const bool silent = error.code == ErrorCode::kDeadline;
    Finding finding{silent ? Kind::kSilent : Kind::kDown,
                    "node " + (node.id() != 0 ? std::to_string(node.id()) : "?") + " at " +
                        node.address() +
                        (silent ? " accepts connections but does not respond"
                                : " cannot be reached: " + error.detail),
                    silent ? "check whether the process is stopped, swapping or short of CPU (`ps "
                             "-o stat,wchan`, host load), and check for packet loss"
                           : "check the end of the node's log for the reason it stopped, then "
                             "start it",
                    {node.id()}};
    finding.address = node.address();
    if (const auto peers = PeersInContact(nodes, node); !peers.empty()) {
      finding.description += "; it is running, and in contact with " + NameNodes(peers);
      finding.advice = "check the node's client address, and the network from this host to it";
    }
    if (node.id() == 0 && !unlocated.empty()) {
      finding.description += "; " + lost;
      finding.nodes = unlocated;
    }
    finding.description += DescribeCurrentStop(CurrentStopOf(nodes, node));
    findings.push_back(std::move(finding));
  }
}

}  // namespace quorate::diagnosis
