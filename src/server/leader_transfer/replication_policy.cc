#include "src/server/leader_transfer/replication_policy.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "client/proto/limits.h"
#include "src/server/leader_transfer/successor_ranking.h"

namespace quorate::server {
namespace {

using ReplicationInput = ReplicationPolicy::Input;
using FollowerTest = std::function<bool(raft::NodeId, const ReplicationPolicy::Follower&)>;

// Covers the handshake and the probes, which pass even where large messages do not.
constexpr std::uint64_t kReconnectOverheadBytes = 8 << 10;
// The time in which those bytes are expected.
constexpr std::chrono::seconds kReconnectTime{1};
// A break wastes at most the message that was arriving.
constexpr std::uint64_t kMaxWastedBytes = wire::kMaxPeerFrameBytes;

enum class OwnVote : bool { kExcluded, kIncluded };

bool FormMajority(const ReplicationInput& input, OwnVote own, const FollowerTest& counts) {
  const auto vote = [&](raft::NodeId id) -> std::uint64_t {
    if (id == input.self) return own == OwnVote::kIncluded ? 1 : 0;
    const auto found = input.followers.find(id);
    return found != input.followers.end() && counts(id, found->second) ? 1 : 0;
  };
  return raft::QuorumValue(input.voters, vote) != 0;
}

// Whether entries are waiting, and would commit if only `stalled` made progress. A majority that is
// down or full is another fault, which the Raft core reports.
bool HoldUpCommits(const ReplicationInput& input, const std::set<raft::NodeId>& stalled) {
  const auto takes_entries = [](raft::NodeId /*id*/, const auto& follower) {
    return follower.responds && !follower.disk_full;
  };
  const auto progresses = [&](raft::NodeId id, const auto& follower) {
    return takes_entries(id, follower) && !stalled.contains(id);
  };
  return input.commit < input.last && FormMajority(input, OwnVote::kIncluded, takes_entries) &&
         !FormMajority(input, OwnVote::kIncluded, progresses);
}

// The old leader has the longest log, so it will not vote for the candidate.
bool CanWinElection(const ReplicationInput& input, const ReplicationPolicy::Follower& candidate) {
  const auto votes = [&](raft::NodeId /*id*/, const auto& voter) {
    return voter.responds && voter.fitness != Fitness::kDiskStalled &&
           voter.match <= candidate.match;
  };
  return votes(raft::kNoNode, candidate) && FormMajority(input, OwnVote::kExcluded, votes);
}

}  // namespace

// Each new connection of a faulty link delivers its first bytes. Those end the wait only once the
// connection has come further than its predecessors. Until then, they shorten it tick by tick.
void ReplicationPolicy::Wait::Advance(const Follower& follower) {
  const Delivery& delivery = follower.delivery;
  if (delivery.broke) {
    wasted = std::clamp(carried + kReconnectOverheadBytes, wasted, kMaxWastedBytes);
    carried = 0;
    reconnects_for = kReconnectTime;
  }
  carried += delivery.bytes;
  const bool reconnects = reconnects_for.count() > 0 && carried <= kReconnectOverheadBytes;
  reconnects_for -= std::min(reconnects_for, kLinkTick);
  if (delivery.blocked || delivery.broke || reconnects) {
    for_link += kLinkTick;
  } else if (delivery.bytes > 0 && carried > wasted) {
    for_link = raft::Duration(0);
  } else if (delivery.bytes > 0) {
    for_link -= std::min(for_link, kLinkTick);
  }
  for_disk = follower.fitness == Fitness::kDiskStalled ? for_disk + kLinkTick : raft::Duration(0);
}

void ReplicationPolicy::Observe(const Input& input) {
  if (input.term != term_ || input.followers.empty()) *this = {};
  term_ = input.term;
  led_for_ += kLinkTick;
  std::erase_if(waits_, [&](const auto& wait) { return !input.followers.contains(wait.first); });
  for (const auto& [id, follower] : input.followers) {
    Wait& wait = waits_[id];
    const bool expected = follower.responds && !follower.disk_full && follower.match < input.last;
    if (expected && follower.match == wait.match) {
      wait.Advance(follower);
    } else {
      wait = {.match = follower.match};
    }
  }
}

ReplicationPolicy::Decision ReplicationPolicy::Tick(const Input& input) {
  Observe(input);
  Decision decision;
  std::set<raft::NodeId> stalled;
  for (const auto& [id, wait] : waits_) {
    // A report of progress needs a ping and a round trip.
    const raft::Duration stall = wait.for_link - input.followers.at(id).round_trip;
    if (stall > kLinkTick) decision.link_stalls[id] = stall;
    if (!input.voters.Contains(id) || std::max(stall, wait.for_disk) < kStalledAfter) continue;
    stalled.insert(id);
    (stall >= kStalledAfter ? decision.blocking_links : decision.blocking_disks).insert(id);
  }
  if (!HoldUpCommits(input, stalled)) {
    worked_for_ += kLinkTick;
    return {.link_stalls = decision.link_stalls};
  }
  decision.successor = ChooseSuccessor(input, decision);
  return decision;
}

// A voter that this node does reach may be on the same side of the fault, so the others come first.
raft::NodeId ReplicationPolicy::ChooseSuccessor(const Input& input,
                                                const Decision& decision) const {
  std::set<raft::NodeId> hopeless = decision.blocking_disks;
  for (const auto& [id, stall] : decision.link_stalls) {
    if (stall >= (input.serves_reads ? kGiveWayAfter : kStalledAfter)) hopeless.insert(id);
  }
  if (!HoldUpCommits(input, hopeless)) return raft::kNoNode;

  const auto gave_way = [](raft::NodeId /*id*/, const Follower& follower) {
    return follower.fitness == Fitness::kGaveWay;
  };
  const bool failed_at_once = worked_for_ < kStalledAfter + kGiveWayAfter;
  const bool common_cause = failed_at_once && FormMajority(input, OwnVote::kExcluded, gave_way);
  if (common_cause && led_for_ < kWaitForCommonCause) return raft::kNoNode;

  std::vector<SuccessorCandidate> candidates;
  for (const auto& [id, follower] : input.followers) {
    if (!input.voters.Contains(id) || !CanWinElection(input, follower)) continue;
    candidates.push_back(
        {.id = id,
         .fitness = follower.fitness,
         .promising = decision.blocking_links.contains(id) && !gave_way(id, follower),
         .priority = follower.priority,
         .merit = static_cast<std::int64_t>(follower.match)});
  }
  const auto successors = RankSuccessors(std::move(candidates), Urgency::kLeaving);
  if (successors.empty()) return raft::kNoNode;
  // Two faulty voters must not pass leadership back and forth while an unfit one is never tried.
  const auto untried = std::ranges::find_if(
      successors, [&](raft::NodeId id) { return !gave_way(id, input.followers.at(id)); });
  return failed_at_once && untried != successors.end() ? *untried : successors.front();
}

}  // namespace quorate::server
