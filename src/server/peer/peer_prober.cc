#include "src/server/peer/peer_prober.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace quorate::server {
namespace {

constexpr raft::Duration kPingLostAfter{5'000'000};
constexpr raft::Duration kLatencyReportLifetime{5'000'000};
constexpr raft::Duration kRoundTripWindow{10'000'000};
// Long enough to include a ping that was not queued anywhere. The error of the clock offset is at
// most half of that ping's round trip.
constexpr raft::Duration kClockOffsetWindow{15'000'000};

// Updates `last`. A smaller total means that the connection is a new one.
std::uint64_t ConnectionIncrease(std::uint64_t& last, std::uint64_t total) {
  const std::uint64_t before = std::exchange(last, total);
  return total < before ? total : total - before;
}

}  // namespace

void PeerProber::Sweep(raft::Time now) {
  for (auto& [peer, record] : records_) {
    LinkStats& link = links_[peer];
    link.lost_pings += std::erase_if(record.unanswered, [&](const PendingPing& ping) {
      return now - ping.at >= kPingLostAfter;
    });
    std::erase_if(record.samples,
                  [&](const Sample& sample) { return now - sample.at > kClockOffsetWindow; });
    if (now - record.reported_at >= kLatencyReportLifetime) link.reported = {};
    Summarize(record.samples, now, link);
  }
}

void PeerProber::Add(raft::NodeId peer) {
  links_.try_emplace(peer);
  records_.try_emplace(peer);
}

void PeerProber::Remove(raft::NodeId peer) {
  links_.erase(peer);
  records_.erase(peer);
}

std::uint64_t PeerProber::RecordPing(raft::NodeId peer, raft::Time now) {
  ++last_number_;
  if (const auto found = records_.find(peer); found != records_.end()) {
    found->second.unanswered.push_back({last_number_, now});
    ++links_[peer].pings;
  }
  return last_number_;
}

void PeerProber::OnPong(raft::NodeId peer, std::uint64_t number, PeerClock clock, raft::Time now) {
  const auto found = records_.find(peer);
  if (found == records_.end()) return;
  Record& record = found->second;
  const auto ping = std::find_if(record.unanswered.begin(), record.unanswered.end(),
                                 [&](const PendingPing& sent) { return sent.number == number; });
  if (ping == record.unanswered.end()) return;
  const raft::Duration round_trip = now - ping->at;
  record.unanswered.erase(ping);
  // The peer read its clock about half a round trip ago.
  clock.error = round_trip / 2;
  clock.wall_difference += clock.error;
  clock.uptime_difference += clock.error;
  record.samples.push_back({now, round_trip, clock.wall_difference});
  LinkStats& link = links_[peer];
  link.clock = clock;
  link.last_pong = now;
  link.round_trips.Observe(static_cast<std::uint64_t>(round_trip.count()));
  link.lowest_round_trip = std::min(round_trip, link.lowest_round_trip.value_or(round_trip));
  Summarize(record.samples, now, link);
}

void PeerProber::OnLatencyReport(raft::NodeId peer, const NodeLatency& latency, raft::Time now) {
  const auto found = records_.find(peer);
  if (found == records_.end()) return;
  found->second.reported_at = now;
  links_[peer].reported = latency;
}

void PeerProber::OnPing(raft::NodeId peer, Placement placement, raft::Time now) {
  const auto found = links_.find(peer);
  if (found == links_.end()) return;
  LinkStats& link = found->second;
  if (link.placement.boot_id != 0 && link.placement.boot_id != placement.boot_id) {
    ++(link.placement.fitness == Fitness::kShuttingDown ? link.clean_restarts : link.crashes);
  }
  link.last_ping = now;
  link.placement = std::move(placement);
}

const Placement& PeerProber::PlacementOf(raft::NodeId peer) const {
  static const Placement kNone;
  const auto found = links_.find(peer);
  return found == links_.end() ? kNone : found->second.placement;
}

void PeerProber::SetRejection(raft::NodeId peer, LinkRejection rejection) {
  constexpr std::size_t kMaxReasonBytes = 600;
  if (rejection.reason.size() > kMaxReasonBytes) rejection.reason.resize(kMaxReasonBytes);
  if (const auto link = links_.find(peer); link != links_.end()) {
    link->second.rejection = std::move(rejection);
  }
}

void PeerProber::OnHeard(raft::NodeId peer, raft::Time now, std::size_t bytes) {
  const auto found = links_.find(peer);
  if (found == links_.end()) return;
  found->second.last_heard = now;
  found->second.received_bytes += bytes;
}

void PeerProber::OnSent(raft::NodeId peer, std::size_t bytes) {
  if (const auto found = links_.find(peer); found != links_.end())
    found->second.sent_bytes += bytes;
}

void PeerProber::OnDropped(raft::NodeId peer) {
  if (const auto found = links_.find(peer); found != links_.end()) ++found->second.dropped_messages;
}

void PeerProber::OnRetransmits(raft::NodeId peer, std::uint64_t packets) {
  const auto found = records_.find(peer);
  if (found == records_.end()) return;
  links_[peer].resent_packets += ConnectionIncrease(found->second.resent_packets, packets);
}

void PeerProber::OnSockets(raft::NodeId peer, const LinkSample& sample) {
  const auto found = records_.find(peer);
  if (found == records_.end()) return;
  Record& record = found->second;
  LinkStats& link = links_[peer];
  const SocketStats& control = sample.control.socket;
  OnRetransmits(peer, control.resent_packets);
  link.sent_packets += ConnectionIncrease(record.sent_packets, control.sent_packets);
  link.spurious_packets += ConnectionIncrease(record.spurious_packets, control.spurious_packets);
  link.queued_bytes = 0;
  link.transfer_round_trip.reset();
  std::uint64_t longest = 0;
  const std::array lanes{&sample.control, &sample.append, &sample.snapshot};
  for (std::size_t i = 0; i < lanes.size(); ++i) {
    link.delivered_bytes += ConnectionIncrease(record.acknowledged[i], lanes[i]->acknowledged);
    const std::uint64_t queued = lanes[i]->queued - lanes[i]->acknowledged;
    link.queued_bytes += queued;
    if (!lanes[i]->HasBacklog() || queued < longest) continue;
    longest = queued;
    link.transfer_round_trip = raft::Duration(lanes[i]->socket.round_trip_us);
  }
}

void PeerProber::OnArrivalReport(raft::NodeId peer, const ArrivedBytes& arrived) {
  const auto found = links_.find(peer);
  if (found == links_.end()) return;
  ++found->second.pongs;
  found->second.arrived = arrived;
}

void PeerProber::Summarize(const std::deque<Sample>& samples, raft::Time now, LinkStats& link) {
  link.round_trip = link.min_round_trip = link.max_round_trip = link.clock_offset = std::nullopt;
  if (samples.empty()) return;
  const auto fastest = std::min_element(
      samples.begin(), samples.end(),
      [](const Sample& a, const Sample& b) { return a.round_trip < b.round_trip; });
  link.clock_offset = fastest->clock_offset;
  std::vector<raft::Duration> recent;
  for (const Sample& sample : samples) {
    if (now - sample.at < kRoundTripWindow) recent.push_back(sample.round_trip);
  }
  if (recent.empty()) return;
  std::sort(recent.begin(), recent.end());
  link.round_trip = recent[recent.size() / 2];
  link.min_round_trip = recent.front();
  link.max_round_trip = recent.back();
}

}  // namespace quorate::server
