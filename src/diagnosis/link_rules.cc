// Rules for lossy links between nodes, and for clock skew.
#include <algorithm>
#include <cmath>
#include <format>
#include <map>

#include "src/diagnosis/diagnosis.h"
#include "src/diagnosis/events.h"
#include "src/diagnosis/link_traffic.h"
#include "src/diagnosis/packet_loss.h"

namespace quorate::diagnosis {
namespace {

constexpr std::size_t kPingTimeoutSeconds = 7;  // a ping is counted as lost within this time
constexpr std::size_t kLossWindow = 30;         // seconds
constexpr std::size_t kBurstGapSeconds = 2;
constexpr int kMinPartialLossSeconds = 3;
constexpr double kClockSkewUs = 500'000;

// The increase of a link counter during the second that lies `back` seconds in the past.
double CounterIncrease(const std::vector<const Json*>& seconds, std::size_t back,
                       std::uint64_t peer, const char* count) {
  if (back + 2 > seconds.size()) return 0;
  const auto at = [&](std::size_t second) {
    const Json* link = FindPeer(*seconds[seconds.size() - second], peer);
    return link == nullptr ? std::nullopt : NumberAt(*link, count);
  };
  const auto now = at(back + 1);
  const auto before = at(back + 2);
  return now && before ? std::max(*now - *before, 0.0) : 0;
}

// Unanswered pings. A single outage, such as a restart, loses all pings for a few seconds. A lossy
// link repeatedly loses some of them.
struct PingLosses {
  double pings = 0;
  double lost = 0;
  int bursts = 0;   // separate periods of loss
  int partial = 0;  // seconds in which at most half of the pings were lost
};

// The latest seconds in which a lost ping cannot be due to the node's start or to a stall.
std::size_t UndisturbedSeconds(const NodeHistory& node) {
  constexpr double kWindowMs = 1000.0 * (kLossWindow + kPingTimeoutSeconds);
  std::size_t seconds = node.samples().size();
  for (const Stall& stall : StallsOf(node, {kWindowMs, 0})) {
    if (stall.period.length() < kLongStallMs) continue;
    seconds = std::min(seconds, static_cast<std::size_t>(stall.period.ended / 1000));
  }
  return std::min(seconds - std::min(seconds, kPingTimeoutSeconds), kLossWindow);
}

PingLosses CountPingLosses(const NodeHistory& node, std::uint64_t peer, std::size_t window) {
  PingLosses losses;
  const std::vector<const Json*> seconds = node.Last(kLossWindow + 1);
  std::size_t quiet = kBurstGapSeconds;  // consecutive seconds without a loss
  for (std::size_t back = 0; back < window; ++back) {
    const double lost = CounterIncrease(seconds, back, peer, "/lost_pings");
    const double pings = CounterIncrease(seconds, back, peer, "/pings");
    losses.pings += pings;
    losses.lost += lost;
    if (lost > 0 && quiet >= kBurstGapSeconds) ++losses.bursts;
    if (lost > 0 && lost <= pings / 2) ++losses.partial;
    quiet = lost > 0 ? 0 : quiet + 1;
  }
  return losses;
}

bool IsLossy(const PingLosses& losses) {
  return losses.bursts >= 2 || losses.partial >= kMinPartialLossSeconds;
}

// Whether a finding explains the lost pings of the link.
bool IsCut(const Findings& findings, const NodeHistory& a, const NodeHistory& b) {
  return std::ranges::any_of(findings, [&](const Finding& finding) {
    const std::size_t ends = finding.nodes.count(a.id()) + finding.nodes.count(b.id());
    if (finding.kind == Kind::kIsolated) return ends > 0;
    return ends == 2 && (finding.kind == Kind::kNoLink || finding.kind == Kind::kOneWay ||
                         finding.kind == Kind::kPartition);
  });
}

std::string DescribePacketLoss(const PacketLoss& loss, const std::optional<Backlog>& backlog) {
  const std::string text = std::format(
      "TCP retransmitted {:.1f}% of the packets ({:.0f} of {:.0f}) in the last {} seconds",
      100 * loss.lost / loss.sent, loss.lost, loss.sent, loss.seconds);
  return text + (backlog ? ", and carries only " + FormatBitRate(backlog->bytes_per_second) : "");
}

// Empty unless the link loses pings, which a proxy can cause without any retransmission.
std::string DescribeLostPings(const NodeHistory& a, const NodeHistory& b) {
  const std::size_t window = std::min(UndisturbedSeconds(a), UndisturbedSeconds(b));
  const PingLosses there = CountPingLosses(a, b.id(), window);
  const PingLosses back = CountPingLosses(b, a.id(), window);
  if (!IsLossy(there) && !IsLossy(back)) return "";
  return std::to_string(std::lround(there.lost + back.lost)) + " of " +
         std::to_string(std::lround(there.pings + back.pings)) +
         " pings were lost in the last 30 seconds";
}

// The offset of the node's clock in microseconds, by the peer that measured it.
std::map<std::uint64_t, double> ClockOffsetsOf(const Histories& nodes, const NodeHistory& node) {
  std::map<std::uint64_t, double> offsets;
  for (const NodeHistory& other : nodes) {
    const Json* link = other.id() == node.id() ? nullptr : other.LinkTo(node.id());
    if (link == nullptr) continue;
    const auto offset = NumberAt(*link, "/clock_us");
    // A measurement may be wrong by half of its round trip.
    const bool precise = NumberAt(*link, "/quickest_us").value_or(0) < kClockSkewUs;
    if (offset && precise) offsets[other.id()] = *offset;
  }
  return offsets;
}

// Whether the node's wall clock has moved against its monotonic clock during its history.
bool ClockJumped(const NodeHistory& node) {
  if (!node.has_history()) return false;
  const auto present = [](const Sample& sample) {
    return NumberAt(*sample.json, "/at_ms").value_or(-sample.ago) + sample.ago;
  };
  const double drift = static_cast<double>(node.samples().size());  // delays are rounded down
  const double jump = present(node.samples().back()) - present(node.samples().front());
  return std::abs(jump) - drift >= kClockSkewUs / 1000;
}

// Whether the node measured a clock that matches its own, perhaps of a peer that is down now.
bool MatchesAnotherClock(const Histories& nodes, const NodeHistory& node) {
  return std::ranges::any_of(nodes, [&](const NodeHistory& peer) {
    const Json* link = node.LinkTo(peer.id());
    return link != nullptr &&
           std::abs(NumberAt(*link, "/clock_us").value_or(kClockSkewUs)) < kClockSkewUs;
  });
}

Finding DescribeClock(const std::set<std::uint64_t>& ids, double offset) {
  const std::string amount = FormatMsOrSeconds(Microseconds(std::abs(offset)));
  const std::string how = amount + (ids.size() > 1 ? " apart" : offset > 0 ? " ahead" : " behind");
  const std::string clocks = (ids.size() > 1 ? "the clocks of " : "the clock of ") + NameNodes(ids);
  return {.kind = Kind::kClock,
          .description = (ids.size() > 1 ? clocks + " are " : NameNodes(ids) + " is ") + how,
          .advice = std::string("fix NTP on ") + (ids.size() > 1 ? "these hosts" : "that host") +
                    ". Consistency is not affected, but log timestamps are skewed: use `quorate "
                    "logs` to merge the logs in order",
          .nodes = ids,
          .summary = clocks + (ids.size() > 1 ? " were " : " was ") + how};
}

}  // namespace

void FindLossyLinks(const Histories& nodes, Findings& findings) {
  const PacketLosses losses = MeasurePacketLosses(nodes);
  const auto evidence_of = [&](const NodeHistory& a, const NodeHistory& b) -> std::string {
    const std::optional<Backlog> backlog = BacklogBetween(a, b);
    const auto loss = losses.find({a.id(), b.id()});
    if (loss != losses.end()) return DescribePacketLoss(loss->second, backlog);
    if (backlog) return "";  // pings wait on a full link
    return DescribeLostPings(a, b);
  };
  std::string names;
  std::string description;
  std::set<std::uint64_t> ends;
  ForEachPair(nodes, [&](const NodeHistory& a, const NodeHistory& b) {
    const std::string evidence = IsCut(findings, a, b) ? "" : evidence_of(a, b);
    if (evidence.empty()) return;
    const std::string name = std::to_string(a.id()) + " - " + std::to_string(b.id());
    names += (ends.empty() ? "" : ", ") + name;
    description += (ends.empty() ? "" : "; ") + name + ": " + evidence;
    ends.insert({a.id(), b.id()});
  });
  if (ends.empty()) return;
  findings.push_back({Kind::kLossyLink, description,
                      "check the network between these hosts for errors, dropped packets and rate "
                      "limits (mtr, ethtool -S)",
                      ends, names + ": packets were lost"});
}

// A node's clock is wrong if it differs from the clocks of all peers that measured it. A single
// peer may be the wrong one itself.
void FindClockSkew(const Histories& nodes, Findings& findings) {
  std::vector<const NodeHistory*> undecided;
  for (const NodeHistory& node : nodes) {
    std::vector<double> seen;
    for (const auto& [peer, offset] : ClockOffsetsOf(nodes, node)) seen.push_back(offset);
    const bool skewed = !seen.empty() && std::ranges::all_of(seen, [](double offset) {
      return std::abs(offset) >= kClockSkewUs;
    });
    if (!skewed) continue;
    if (seen.size() > 1 || ClockJumped(node)) {
      findings.push_back(DescribeClock({node.id()}, Quantile(seen, 0.5).value_or(0)));
    } else {
      undecided.push_back(&node);
    }
  }
  for (const NodeHistory* node : undecided) {
    const auto [peer, offset] = *ClockOffsetsOf(nodes, *node).begin();
    const auto other = std::ranges::find(nodes, peer, &NodeHistory::id);
    if (HasFindingFor(findings, peer, {Kind::kClock}) || ClockJumped(*other)) continue;
    if (MatchesAnotherClock(nodes, *node)) continue;
    std::set<std::uint64_t> suspects = {node->id()};
    if (!MatchesAnotherClock(nodes, *other)) suspects.insert(peer);
    findings.push_back(DescribeClock(suspects, offset));
  }
}

}  // namespace quorate::diagnosis
