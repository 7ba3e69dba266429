#include "src/server/leader_transfer/leader_transfer_policy.h"

#include <algorithm>
#include <utility>

#include "src/server/leader_transfer/successor_ranking.h"

namespace quorate::server {
namespace {

// Enough samples that a brief stall does not move the median. With a busy log they cover 2 s.
constexpr std::size_t kMaxSyncSamples = 21;
constexpr std::size_t kMinSyncSamples = 5;
constexpr raft::Duration kSyncSampleSpacing{100'000};
constexpr raft::Duration kMaxSyncSampleAge{60'000'000};

constexpr int kSlowLeaderFactor = 10;
constexpr raft::Duration kSlowLeaderMargin{20'000};
constexpr raft::Duration kSlowLeaderPeriod{10'000'000};
constexpr raft::Duration kMinLeaderTenure{30'000'000};
constexpr raft::Duration kFirstTransferCooldown{300'000'000};
constexpr raft::Duration kMaxTransferCooldown{3'600'000'000};

}  // namespace

void SyncLatencyTracker::Add(raft::Duration latency, raft::Time now) {
  last_sync_ = now;
  if (!samples_.empty() && now - samples_.back().at < kSyncSampleSpacing) return;
  samples_.push_back({now, latency});
  if (samples_.size() > kMaxSyncSamples) samples_.pop_front();
}

std::optional<raft::Duration> SyncLatencyTracker::Median(raft::Time now) const {
  std::vector<raft::Duration> times;
  for (const Sample& sync : samples_) {
    if (now - sync.at < kMaxSyncSampleAge) times.push_back(sync.latency);
  }
  if (times.size() < kMinSyncSamples) return std::nullopt;
  const auto middle = times.begin() + static_cast<std::ptrdiff_t>(times.size() / 2);
  std::nth_element(times.begin(), middle, times.end());
  return *middle;
}

std::optional<raft::Duration> EstimatedCommitLatency(std::optional<raft::Duration> own_sync,
                                                     const std::vector<raft::NodeId>& others,
                                                     const PeerProber& prober) {
  if (!own_sync) return std::nullopt;
  const std::size_t needed = (others.size() + 1) / 2;  // a majority, excluding this node
  if (needed == 0) return own_sync;
  std::vector<raft::Duration> ack_latencies;
  for (const raft::NodeId other : others) {
    const auto found = prober.links().find(other);
    if (found == prober.links().end()) continue;
    const LinkStats& link = found->second;
    if (link.round_trip && link.reported.sync) {
      ack_latencies.push_back(*link.round_trip + *link.reported.sync);
    }
  }
  if (ack_latencies.size() < needed) return std::nullopt;
  std::sort(ack_latencies.begin(), ack_latencies.end());
  return std::max(*own_sync, ack_latencies[needed - 1]);
}

raft::Duration DistanceToMajority(const std::vector<raft::NodeId>& others,
                                  const PeerProber& prober) {
  std::vector<raft::Duration> round_trips;
  for (const auto& [id, link] : prober.links()) {
    const bool votes = std::ranges::find(others, id) != others.end();
    if (votes && link.lowest_round_trip) round_trips.push_back(*link.lowest_round_trip);
  }
  const std::size_t needed = (others.size() + 1) / 2;
  if (needed == 0 || round_trips.size() < needed) return raft::Duration(0);
  std::sort(round_trips.begin(), round_trips.end());
  return round_trips[needed - 1];
}

std::vector<raft::NodeId> LeaderTransferPolicy::FasterCandidates(const Input& input) {
  if (!input.commit_latency) return {};
  const raft::Duration own = *input.commit_latency;
  std::vector<SuccessorCandidate> faster;
  for (const auto& [id, latency] : input.candidates) {
    const std::uint32_t priority = input.priorities.contains(id) ? input.priorities.at(id) : 0;
    const raft::Duration there =
        priority < input.priority ? std::max(latency, input.distance) : latency;
    if (own < kSlowLeaderFactor * there || own - there < kSlowLeaderMargin) continue;
    const Fitness fitness = input.fitness.contains(id) ? input.fitness.at(id) : Fitness::kUnknown;
    faster.push_back(
        {.id = id, .fitness = fitness, .priority = priority, .merit = -latency.count()});
  }
  return RankSuccessors(std::move(faster), Urgency::kSlow);
}

raft::Duration LeaderTransferPolicy::RemainingCooldown(raft::Time now) const {
  constexpr raft::Duration kNone{0};
  return last_transfer_ ? std::max(*last_transfer_ + cooldown_ - now, kNone) : kNone;
}

std::vector<raft::NodeId> LeaderTransferPolicy::ChooseTargets(const Input& input, raft::Time now) {
  if (input.leader_term != leader_term_) {
    leader_term_ = input.leader_term;
    leader_since_ = now;
    slow_since_.reset();
  }
  std::vector<raft::NodeId> faster = FasterCandidates(input);
  const bool slow =
      leader_term_ != 0 && !faster.empty() && now - input.last_sync < kSlowLeaderPeriod;
  if (!slow) {
    slow_since_.reset();
    return {};
  }
  if (!slow_since_) slow_since_ = now;
  // Measured up to the last fsync, not up to now: an idle log does not show that the disk is still
  // slow.
  const bool persistently_slow = input.last_sync - *slow_since_ >= kSlowLeaderPeriod;
  const bool cooled_down = RemainingCooldown(now).count() == 0;
  if (!persistently_slow || !cooled_down || now - leader_since_ < kMinLeaderTenure) return {};
  return faster;
}

void LeaderTransferPolicy::OnTransferStarted(raft::Time now) {
  const bool repeats = last_transfer_ && now - *last_transfer_ < 2 * cooldown_;
  cooldown_ = repeats ? std::min(2 * cooldown_, kMaxTransferCooldown) : kFirstTransferCooldown;
  last_transfer_ = now;
  slow_since_.reset();
}

}  // namespace quorate::server
