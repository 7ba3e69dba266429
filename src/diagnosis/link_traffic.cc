#include "src/diagnosis/link_traffic.h"

#include <algorithm>
#include <format>
#include <utility>

namespace quorate::diagnosis {
namespace {

// Peers send four pings a second, so a working link is not silent for this long.
constexpr double kInterruptionMs = 1000;
// Heartbeats and pings alone stay below this, both in a queue and in one second's traffic.
constexpr double kTransferBytes = 16 << 10;
// A shorter wait for the link is harmless, and also occurs when the receiver is busy.
constexpr double kBacklogWaitUs = 100'000;
// Queued bytes include those in flight, which need a round trip, or two while TCP speeds up.
constexpr double kRoundTripsInFlight = 2;
// A round trip varies by this much without any queue.
constexpr double kJitterFactor = 1.1;
constexpr double kJitterUs = 4000;
// A backlog must be present in this many of the latest seconds. That ignores a single burst, and
// leaves room for the pauses that elections cause.
constexpr std::size_t kMinBacklogSeconds = 6;
constexpr std::size_t kBacklogWindowSeconds = 15;

double FieldOf(const Json& link, const char* field) {
  return NumberAt(link, field).value_or(0);
}

bool ShowsQueueing(double round_trip_us, double unloaded_us) {
  return round_trip_us > unloaded_us * kJitterFactor + kJitterUs;
}

struct UsualLatency {
  double quickest_us = 0;
  double jitter_us = 0;  // by which the median round trip exceeds the quickest without a transfer
};

UsualLatency UsualLatencyTo(const NodeHistory& node, std::uint64_t peer) {
  constexpr std::size_t kStride = 10;  // the seconds that each sample's round trips cover
  std::vector<double> jitters;
  for (std::size_t i = kStride / 2; i < node.samples().size(); i += kStride) {
    const Json* link = FindPeer(*node.samples()[i].json, peer);
    if (link == nullptr || FieldOf(*link, "/queued_bytes") >= kTransferBytes) continue;
    jitters.push_back(FieldOf(*link, "/round_trip_us") - FieldOf(*link, "/quickest_us"));
  }
  return {node.LinkBaseline(peer, "/quickest_us").value_or(0),
          Quantile(std::move(jitters), kBaselineQuantile).value_or(0)};
}

// `before` and `link` are the link's statistics in two samples that are `elapsed` seconds apart.
LinkSecond MeasureSecond(const Json& before, const Json& link, double elapsed,
                         const UsualLatency& usual) {
  const auto increase = [&](const char* counter) {
    return std::max(FieldOf(link, counter) - FieldOf(before, counter), 0.0);
  };
  const double delivered = increase("/delivered_bytes");
  const double quickest_us = FieldOf(link, "/quickest_us");
  LinkSecond second{
      .sent_packets = increase("/sent_packets"),
      .lost_packets = increase("/resent_packets") - increase("/spurious_packets"),
      .bytes_per_second = delivered / elapsed,
      .queued_bytes = FieldOf(link, "/queued_bytes"),
      .interrupted = NumberAt(link, "/heard_ms").value_or(kInterruptionMs) >= kInterruptionMs};
  const bool transferring = std::min(second.queued_bytes, delivered) >= kTransferBytes &&
                            FieldOf(link, "/stalled_ms") < kInterruptionMs;
  if (!transferring) return second;

  const double wait_us =
      1e6 * second.queued_bytes / second.bytes_per_second - kRoundTripsInFlight * usual.quickest_us;
  second.congested = wait_us > 0 && ShowsQueueing(FieldOf(link, "/transfer_round_trip_us"),
                                                  quickest_us + usual.jitter_us);
  // The wait is overestimated if the link was idle for part of the second, so it needs a second
  // sign: a queue in the network, or data that has waited since the previous sample.
  const bool busy = second.congested || ShowsQueueing(quickest_us, usual.quickest_us) ||
                    FieldOf(before, "/queued_bytes") > delivered;
  second.backlogged = busy && wait_us >= kBacklogWaitUs;
  return second;
}

// A cheap test, because the search for incidents runs each rule hundreds of times.
bool HadQueue(const NodeHistory& node, std::uint64_t peer, std::size_t seconds) {
  return std::ranges::any_of(node.Last(seconds), [peer](const Json* sample) {
    const Json* link = FindPeer(*sample, peer);
    return link != nullptr && FieldOf(*link, "/queued_bytes") >= kTransferBytes;
  });
}

std::optional<Backlog> BacklogOf(const NodeHistory& from, const NodeHistory& to) {
  if (!HadQueue(from, to.id(), kBacklogWindowSeconds)) return std::nullopt;
  std::vector<double> rates;
  std::vector<double> queues;
  for (const LinkSecond& second : TrafficTo(from, to.id(), kBacklogWindowSeconds)) {
    if (!second.backlogged) continue;
    rates.push_back(second.bytes_per_second);
    queues.push_back(second.queued_bytes);
  }
  if (rates.size() < kMinBacklogSeconds) return std::nullopt;
  return Backlog{&from, &to, Quantile(std::move(rates), 0.5).value_or(0),
                 Quantile(std::move(queues), 0.5).value_or(0)};
}

}  // namespace

std::vector<LinkSecond> TrafficTo(const NodeHistory& node, std::uint64_t peer,
                                  std::size_t seconds) {
  const std::vector<Sample>& samples = node.samples();
  const UsualLatency usual = UsualLatencyTo(node, peer);
  std::vector<LinkSecond> traffic;
  for (std::size_t end = samples.size(); end >= 2 && traffic.size() < seconds; --end) {
    const Sample& earlier = samples[end - 2];
    const Sample& later = samples[end - 1];
    const Json* before = FindPeer(*earlier.json, peer);
    const Json* link = FindPeer(*later.json, peer);
    if (before == nullptr || link == nullptr || !NumberAt(*before, "/sent_packets")) break;
    traffic.push_back(MeasureSecond(*before, *link, (earlier.ago - later.ago) / 1000, usual));
  }
  return traffic;
}

std::optional<Backlog> BacklogBetween(const NodeHistory& a, const NodeHistory& b) {
  const std::optional<Backlog> there = BacklogOf(a, b);
  return there ? there : BacklogOf(b, a);
}

std::string FormatBitRate(double bytes_per_second) {
  return std::format("{:.1f} Mbit/s", bytes_per_second * 8 / 1e6);
}

}  // namespace quorate::diagnosis
