// The rule for slow links. Distance is not a fault, so a link is compared only with its own past
// and with links that should be as long.
#include <algorithm>
#include <utility>

#include "src/diagnosis/diagnosis.h"
#include "src/diagnosis/events.h"
#include "src/diagnosis/link_traffic.h"

namespace quorate::diagnosis {
namespace {

constexpr double kSlowUs = 10'000;
constexpr double kSlowerThanBeforeUs = 25'000;  // busy nodes also answer pings a little late
// A long link varies little in proportion to its length, so a smaller factor applies to it.
constexpr double kLongLinkUs = 25'000;
constexpr double kLongLinkFactor = 2;
constexpr double kAfterStallMs = 3000;

struct MeasuredLink {
  const NodeHistory* a = nullptr;
  const NodeHistory* b = nullptr;
  double round_trip = 0;  // in microseconds
  std::optional<double> baseline;
  std::string route;  // see RouteOf()
};

// The fastest ping of ten seconds measures the network, because slower ones may have met a busy
// node.
constexpr const char* kRoundTripField = "/quickest_us";

// The smaller of the round-trip times that the two ends measured, in microseconds.
std::optional<double> RoundTrip(const NodeHistory& a, const NodeHistory& b) {
  std::vector<double> seen;
  for (const Json* link : {a.LinkTo(b.id()), b.LinkTo(a.id())}) {
    if (const auto time = NumberAt(*link, kRoundTripField)) seen.push_back(*time);
  }
  return Quantile(std::move(seen), 0);
}

// The lower of the two ends' baselines. An end that has restarted knows only the present.
std::optional<double> RoundTripBaseline(const NodeHistory& a, const NodeHistory& b) {
  std::vector<double> seen;
  for (const auto& [from, to] : {std::pair(&a, b.id()), std::pair(&b, a.id())}) {
    if (const auto time = from->LinkBaseline(to, kRoundTripField)) {
      seen.push_back(*time);
    }
  }
  return Quantile(std::move(seen), 0);
}

// Links with the same route should be equally long: those within any zone, and those between the
// same two zones. Empty if an end has no zone.
std::string RouteOf(const NodeHistory& a, const NodeHistory& b) {
  if (a.status() == nullptr || b.status() == nullptr) return "";
  const auto [first, second] = std::minmax(a.status()->zone, b.status()->zone);
  if (first.empty()) return "";
  return first == second ? "within a zone" : first + " - " + second;
}

std::vector<MeasuredLink> MeasureLinks(const Histories& nodes) {
  std::vector<MeasuredLink> links;
  ForEachPair(nodes, [&](const NodeHistory& a, const NodeHistory& b) {
    const auto time = RoundTrip(a, b);
    if (!time || a.JustStarted(kWarmUpSeconds) || b.JustStarted(kWarmUpSeconds)) return;
    // After a stall, the only recent pings may be those that waited for it.
    if (StalledWithin(a, kAfterStallMs) || StalledWithin(b, kAfterStallMs)) return;
    links.push_back({&a, &b, *time, RoundTripBaseline(a, b), RouteOf(a, b)});
  });
  return links;
}

bool IsMuchSlower(double round_trip, double expected) {
  return round_trip > expected * (expected < kLongLinkUs ? kSlowFactor : kLongLinkFactor);
}

// If the link is slow, returns the round-trip time that it should have.
std::optional<double> ExpectedOfSlowLink(const MeasuredLink& link,
                                         const std::vector<MeasuredLink>& links) {
  if (link.round_trip < kSlowUs) return std::nullopt;
  const double before = link.baseline.value_or(link.round_trip);
  if (link.round_trip > kSlowerThanBeforeUs && IsMuchSlower(link.round_trip, before)) return before;
  // Without zones, a link that has always been this slow may just be long.
  if (link.route.empty() && before * kLongLinkFactor > link.round_trip) return std::nullopt;
  double fastest = link.round_trip;
  for (const MeasuredLink& other : links) {
    const bool comparable = link.route.empty() || other.route == link.route;
    if (comparable) fastest = std::min(fastest, other.round_trip);
  }
  return IsMuchSlower(link.round_trip, fastest) ? std::optional(fastest) : std::nullopt;
}

}  // namespace

void FindSlowLinks(const Histories& nodes, Findings& findings) {
  const std::vector<MeasuredLink> links = MeasureLinks(nodes);
  std::set<std::uint64_t> ends;
  std::string names;
  std::pair<double, double> slowest;  // its round-trip time, and the expected one
  std::vector<const NodeHistory*> leader_ends;
  for (const MeasuredLink& link : links) {
    const auto expected = ExpectedOfSlowLink(link, links);
    // The pings of a full link wait in its queue.
    if (!expected || BacklogBetween(*link.a, *link.b)) continue;
    names += (names.empty() ? "" : ", ") + std::to_string(link.a->id()) + " - " +
             std::to_string(link.b->id());
    slowest = std::max(slowest, std::pair(link.round_trip, *expected));
    for (const NodeHistory* end : {link.a, link.b}) {
      ends.insert(end->id());
      if (end->is_leader()) leader_ends.push_back(end);
    }
  }
  if (ends.empty()) return;
  // If all of the leader's links are slow and others are not, another node should lead.
  const std::size_t others = nodes.size() - 1;
  const bool any_healthy = std::ranges::any_of(
      links, [&](const MeasuredLink& link) { return !ExpectedOfSlowLink(link, links); });
  const bool suggest_transfer = others > 1 && leader_ends.size() == others && any_healthy;
  findings.push_back(
      {Kind::kSlowLink,
       names + ": round trip " + FormatMsOrSeconds(Microseconds(slowest.first)) + ", " +
           FormatMsOrSeconds(Microseconds(slowest.second)) +
           " on other links or earlier; disks are not the cause",
       "check the network between these hosts (ping, mtr, ethtool -S)", ends,
       names + ": the round trip took " + FormatMsOrSeconds(Microseconds(slowest.first)),
       suggest_transfer ? leader_ends.front()->id() : 0});
}

}  // namespace quorate::diagnosis
