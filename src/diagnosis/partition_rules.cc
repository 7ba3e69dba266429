// Rules for links that carry no messages. The state of all links decides whether the cause is an
// isolated node, a partition or a single link.
#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "src/diagnosis/diagnosis.h"
#include "src/diagnosis/events.h"

namespace quorate::diagnosis {
namespace {

constexpr double kSilentMs = 3000;
// Nodes take their samples at different moments. A link is reported only after this much more
// silence, when the other links that failed with it count as silent too.
constexpr double kSampleSkewMs = 1500;
constexpr std::size_t kDiallingSeconds = 5;  // a reconnect after a restart takes less
constexpr const char* kFirewallAdvice =
    "check the firewall rules, switches and routes between these hosts, in both directions";

using NodeIds = std::set<std::uint64_t>;

// One direction of a link.
struct Direction {
  const NodeHistory* from = nullptr;
  const NodeHistory* to = nullptr;
  double silence = 0;    // milliseconds since `to` heard from `from`
  bool refused = false;  // only connections that `to` opens work

  bool broken() const { return refused || silence >= kSilentMs; }
  bool confirmed() const { return refused || silence >= kSilentMs + kSampleSkewMs; }
};
// By sender and receiver. It has both directions of a link or neither.
using Directions = std::map<std::pair<std::uint64_t, std::uint64_t>, Direction>;

// The time since `node` last heard from `peer`, or nullopt if it is unknown.
std::optional<double> SilenceMs(const NodeHistory& node, std::uint64_t peer) {
  const Json* link = node.LinkTo(peer);
  if (link == nullptr || !link->contains("heard_ms")) return std::nullopt;
  if (const auto silence = NumberAt(*link, "/heard_ms")) return silence;
  // The node has heard nothing since its start. That is a fault only after a restart, because a new
  // member may have been started long before it was added.
  const PeerStatus* status = node.PeerStatusOf(peer);
  const bool restarted = node.restarts() != nullptr && !node.restarts()->empty();
  if (status == nullptr || !status->met || !restarted) return std::nullopt;
  return node.samples().front().ago - node.samples().back().ago;
}

// Whether `silence` is only a lower bound, because it counts from the receiver's oldest sample.
bool PredatesHistory(const Direction& direction) {
  return !NumberAt(*direction.to->LinkTo(direction.from->id()), "/heard_ms");
}

std::string DescribeSilence(double ms, bool at_least) {
  return (at_least ? "at least " : "") + FormatDuration(Milliseconds(ms));
}

// Whether the node's outgoing connections to `peer` have failed for several seconds.
bool CannotConnect(const NodeHistory& node, std::uint64_t peer) {
  const std::vector<const Json*> seconds = node.Last(kDiallingSeconds);
  return seconds.size() == kDiallingSeconds &&
         std::ranges::all_of(seconds, [peer](const Json* second) {
           const Json* link = FindPeer(*second, peer);
           return link != nullptr && link->value("connected", Json(true)) == false;
         });
}

// Whether the node has run long enough for silence on its links to be the network's fault.
bool RunsSteadily(const NodeHistory& node) {
  return node.has_history() && !node.JustStarted(kDiallingSeconds) &&
         !StalledWithin(node, kSilentMs);
}

// Whether `node` heard from `peer` throughout its last few samples.
bool HearsSteadily(const NodeHistory& node, std::uint64_t peer) {
  return std::ranges::all_of(node.Last(kDiallingSeconds - 2), [peer](const Json* second) {
    const Json* link = FindPeer(*second, peer);
    return link != nullptr && NumberAt(*link, "/heard_ms").value_or(kSilentMs) < kSilentMs;
  });
}

// Whether `peer` rejects the connections of `node`, because it cannot connect to `node` in turn.
bool IsUnconfirmedAt(const NodeHistory& node, const NodeHistory& peer) {
  return node.LinkTo(peer.id())->contains("unconfirmed") && CannotConnect(peer, node.id());
}

Directions MeasureDirections(const Histories& nodes) {
  Directions directions;
  ForEachPair(nodes, [&](const NodeHistory& a, const NodeHistory& b) {
    if (IsUnconfirmedAt(a, b) != IsUnconfirmedAt(b, a)) {
      directions[{a.id(), b.id()}] = {&a, &b, 0, IsUnconfirmedAt(b, a)};
      directions[{b.id(), a.id()}] = {&b, &a, 0, IsUnconfirmedAt(a, b)};
      return;
    }
    const auto a_silence = SilenceMs(a, b.id());
    const auto b_silence = SilenceMs(b, a.id());
    if (!a_silence || !b_silence || !RunsSteadily(a) || !RunsSteadily(b)) return;
    Direction there{&a, &b, *b_silence};
    Direction back{&b, &a, *a_silence};
    // A link that has just recovered still looks broken in the older sample.
    const bool a_hears = HearsSteadily(a, b.id());
    const bool b_hears = HearsSteadily(b, a.id());
    if ((!there.broken() && !b_hears) || (!back.broken() && !a_hears)) return;
    if (a_hears && b_hears && CannotConnect(a, b.id()) != CannotConnect(b, a.id())) {
      (CannotConnect(a, b.id()) ? there : back).refused = true;
    }
    directions[{a.id(), b.id()}] = there;
    directions[{b.id(), a.id()}] = back;
  });
  return directions;
}

const Direction& Reverse(const Directions& directions, const Direction& direction) {
  return directions.at({direction.to->id(), direction.from->id()});
}

void ForgetLinksOf(Directions& directions, std::uint64_t node) {
  std::erase_if(directions, [node](const auto& entry) {
    return entry.first.first == node || entry.first.second == node;
  });
}

// The peers that cannot be measured now, but that other nodes heard long after `node` last did.
NodeIds PeersLostEarlier(const Histories& nodes, const Directions& directions,
                         const NodeHistory& node) {
  NodeIds peers;
  for (const NodeHistory& peer : nodes) {
    const auto own = SilenceMs(node, peer.id());
    if (!own || directions.contains({peer.id(), node.id()})) continue;
    for (const NodeHistory& other : nodes) {
      const Json* link = other.LinkTo(peer.id());
      const auto silence = link != nullptr ? NumberAt(*link, "/heard_ms") : std::nullopt;
      if (silence && *silence + kSilentMs < *own) peers.insert(peer.id());
    }
  }
  return peers;
}

// The state of all measured links of one node.
struct Reach {
  NodeIds peers;
  bool deaf = true;  // no peer's messages arrive
  bool mute = true;  // its messages reach no peer
  bool confirmed = false;
  double silence = 0;
  bool at_least = false;
};

Reach ReachOf(const Directions& directions, std::uint64_t node) {
  Reach reach;
  for (const auto& [ends, in] : directions) {
    if (ends.second != node) continue;
    const Direction& out = Reverse(directions, in);
    reach.peers.insert(ends.first);
    reach.deaf = reach.deaf && in.broken();
    reach.mute = reach.mute && out.broken();
    reach.confirmed = reach.confirmed || in.confirmed() || out.confirmed();
    reach.at_least = reach.at_least || PredatesHistory(in) || PredatesHistory(out);
    const double silence = std::max(in.silence, out.silence);
    reach.silence = reach.peers.size() == 1 ? silence : std::min(reach.silence, silence);
  }
  return reach;
}

void FindIsolatedNodes(const Histories& nodes, Directions& directions, Findings& findings) {
  const Directions all = directions;
  for (const NodeHistory& node : nodes) {
    Reach reach = ReachOf(all, node.id());
    if (reach.deaf) reach.peers.merge(PeersLostEarlier(nodes, all, node));
    if (!reach.confirmed || reach.peers.size() < 2 || (!reach.deaf && !reach.mute)) continue;
    std::string how = "it has had no contact with ";
    if (!reach.mute) how = "its own messages arrive, but it has received nothing from ";
    if (!reach.deaf) how = "it receives messages, but its own have not reached ";
    how += NameNodes(reach.peers);
    if (reach.silence >= kSilentMs) how += " for " + DescribeSilence(reach.silence, reach.at_least);
    const std::string name = NameNodes({node.id()});
    findings.push_back({.kind = Kind::kIsolated,
                        .description = name + " is isolated: " + std::move(how),
                        .advice = "check the firewall, routes and network interface of that host, "
                                  "and search its log for rejected peer connections",
                        .nodes = {node.id()},
                        .summary = name + " was isolated from the other nodes"});
    ForgetLinksOf(directions, node.id());
  }
}

// The groups of nodes that are joined by links that work in at least one direction.
std::set<NodeIds> ConnectedGroups(const Directions& directions) {
  std::map<std::uint64_t, NodeIds> group_of;
  for (const auto& [ends, direction] : directions) group_of[ends.first] = {ends.first};
  for (const auto& [ends, direction] : directions) {
    if (direction.broken()) continue;
    NodeIds joined = group_of[ends.first];
    joined.insert(group_of[ends.second].begin(), group_of[ends.second].end());
    for (const std::uint64_t id : joined) group_of[id] = joined;
  }
  std::set<NodeIds> groups;
  for (const auto& [id, group] : group_of) groups.insert(group);
  return groups;
}

// A split that no isolated node explains: into several larger groups, or into single nodes only.
void FindPartition(Directions& directions, Findings& findings) {
  const std::set<NodeIds> groups = ConnectedGroups(directions);
  const auto large =
      std::ranges::count_if(groups, [](const NodeIds& ids) { return ids.size() > 1; });
  if (large < 2 && (large > 0 || groups.size() < 3)) return;
  const auto crosses = [&](const auto& entry) {
    return std::ranges::none_of(groups, [&](const NodeIds& ids) {
      return ids.contains(entry.first.first) && ids.contains(entry.first.second);
    });
  };
  const bool confirmed = std::ranges::any_of(
      directions, [&](const auto& entry) { return crosses(entry) && entry.second.confirmed(); });
  if (!confirmed) return;
  std::erase_if(directions, crosses);
  std::string names;
  NodeIds all;
  for (const NodeIds& group : groups) {
    names += (names.empty() ? "" : " | ") + NameNodes(group);
    all.insert(group.begin(), group.end());
  }
  findings.push_back({.kind = Kind::kPartition,
                      .description = "these groups are isolated from each other: " + names,
                      .advice = kFirewallAdvice,
                      .nodes = all,
                      .summary = "these groups were isolated from each other: " + names});
}

Finding DescribeBrokenLink(const Direction& broken, const Direction& reverse) {
  const NodeIds ends = {broken.from->id(), broken.to->id()};
  if (reverse.broken()) {
    return {.kind = Kind::kNoLink,
            .description = NameNodes(ends) + " have not heard from each other for " +
                           DescribeSilence(std::min(broken.silence, reverse.silence),
                                           PredatesHistory(broken) || PredatesHistory(reverse)),
            .advice = kFirewallAdvice,
            .nodes = ends,
            .summary = NameNodes(ends) + " could not reach each other"};
  }
  const std::string id = std::to_string(broken.from->id());
  const std::string from = (broken.from->is_leader() ? "leader " : "node ") + id;
  const std::string to = NameNodes({broken.to->id()});
  return {.kind = Kind::kOneWay,
          .description = broken.refused
                             ? from + " cannot connect to " + to +
                                   ", but connections in the other direction work"
                             : to + " has not heard from " + from + " for " +
                                   DescribeSilence(broken.silence, PredatesHistory(broken)) +
                                   ", but messages in the other direction arrive",
          .advice = kFirewallAdvice,
          .nodes = ends,
          .summary = "node " + id + " could not reach " + to};
}

}  // namespace

void FindCutLinks(const Histories& nodes, Findings& findings) {
  Directions directions = MeasureDirections(nodes);
  FindPartition(directions, findings);
  FindIsolatedNodes(nodes, directions, findings);
  for (const auto& [ends, there] : directions) {
    const Direction& back = Reverse(directions, there);
    if (ends.first > ends.second || (!there.confirmed() && !back.confirmed())) continue;
    findings.push_back(there.broken() ? DescribeBrokenLink(there, back)
                                      : DescribeBrokenLink(back, there));
  }
}

}  // namespace quorate::diagnosis
