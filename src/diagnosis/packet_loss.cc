#include "src/diagnosis/packet_loss.h"

#include <algorithm>
#include <array>
#include <optional>
#include <vector>

#include "src/diagnosis/diagnosis.h"
#include "src/diagnosis/link_traffic.h"

namespace quorate::diagnosis {
namespace {

// The short period notices new loss quickly. The long one serves the links between followers, which
// carry only eight packets a second.
constexpr std::size_t kShortLossPeriod = 30;
constexpr std::size_t kLongLossPeriod = 120;
// Healthy wide-area links lose up to about 0.1 %.
constexpr double kMinLossShare = 0.0025;
// An outage that is too short to be seen as silence affects fewer samples of the two ends.
constexpr int kMinLossySeconds = 4;
// Silence is noticed late, TCP retransmits late, and nodes take their samples at different moments.
constexpr std::size_t kExcuseMarginSeconds = 2;

struct LossSecond {
  double lost = 0;
  double sent = 0;
  bool excused = false;
};
using LossTimeline = std::array<LossSecond, kLongLossPeriod>;  // newest first

void ExcuseAround(LossTimeline& timeline, std::size_t back) {
  const std::size_t end = std::min(back + kExcuseMarginSeconds + 1, timeline.size());
  for (std::size_t i = back - std::min(back, kExcuseMarginSeconds); i < end; ++i) {
    timeline[i].excused = true;
  }
}

void AddPackets(LossTimeline& timeline, const NodeHistory& from, const NodeHistory& to) {
  const std::vector<LinkSecond> traffic = TrafficTo(from, to.id(), timeline.size());
  double duplicates = 0;  // a duplicate may be reported in the second after its retransmission
  for (std::size_t back = 0; back < traffic.size(); ++back) {
    const LinkSecond& second = traffic[back];
    timeline[back].sent += second.sent_packets;
    timeline[back].lost += std::max(second.lost_packets - duplicates, 0.0);
    duplicates = std::max(-second.lost_packets, 0.0);
    if (second.interrupted) ExcuseAround(timeline, back);
  }
}

std::optional<PacketLoss> SignificantLoss(const LossTimeline& timeline) {
  PacketLoss loss;
  int lossy_seconds = 0;
  for (const LossSecond& second : timeline) {
    ++loss.seconds;
    if (!second.excused) {
      loss.lost += second.lost;
      loss.sent += second.sent;
      if (second.lost > 0) ++lossy_seconds;
    }
    if (loss.seconds != kShortLossPeriod && loss.seconds != kLongLossPeriod) continue;
    if (lossy_seconds == 0 || loss.sent == 0) break;  // any earlier loss has ended
    if (lossy_seconds >= kMinLossySeconds && loss.lost >= kMinLossShare * loss.sent) return loss;
  }
  return std::nullopt;
}

// A cheap test, because the search for incidents runs each rule hundreds of times.
bool RetransmittedRecently(const NodeHistory& from, const NodeHistory& to) {
  const auto total = [&](const Json* sample) {
    const Json* link = FindPeer(*sample, to.id());
    return link == nullptr ? std::nullopt : NumberAt(*link, "/resent_packets");
  };
  const std::vector<const Json*> samples = from.Last(kShortLossPeriod + 1);
  return !samples.empty() && total(samples.front()) != total(samples.back());
}

// TCP finds a link's capacity by overflowing its queue. All links may share that queue, for example
// in a network card or in the line between two sites.
LossTimeline ExcuseCongestion(const Histories& nodes) {
  LossTimeline timeline;
  for (const NodeHistory& from : nodes) {
    for (const NodeHistory& to : nodes) {
      const std::vector<LinkSecond> traffic = TrafficTo(from, to.id(), timeline.size());
      for (std::size_t back = 0; back < traffic.size(); ++back) {
        if (traffic[back].congested) ExcuseAround(timeline, back);
      }
    }
  }
  return timeline;
}

}  // namespace

PacketLosses MeasurePacketLosses(const Histories& nodes) {
  PacketLosses losses;
  std::optional<LossTimeline> congestion;
  ForEachPair(nodes, [&](const NodeHistory& a, const NodeHistory& b) {
    if (!RetransmittedRecently(a, b) && !RetransmittedRecently(b, a)) return;
    if (!congestion) congestion = ExcuseCongestion(nodes);
    LossTimeline timeline = *congestion;
    AddPackets(timeline, a, b);
    AddPackets(timeline, b, a);
    if (const auto loss = SignificantLoss(timeline)) losses[{a.id(), b.id()}] = *loss;
  });
  return losses;
}

}  // namespace quorate::diagnosis
