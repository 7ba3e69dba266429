#include "src/server/leader_transfer/successor_ranking.h"

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <tuple>

namespace quorate::server {
namespace {

// What clients could expect of a node as their leader.
enum class Prospect : std::uint8_t { kServes, kUncertain, kRejectsWrites };

struct Standing {
  int place = 0;  // 1 is the best
  Prospect prospect = Prospect::kUncertain;
  Urgency accepted_from = Urgency::kLeaving;
};

Standing StandingOf(Fitness fitness) {
  switch (fitness) {
    case Fitness::kFit:
      return {1, Prospect::kServes, Urgency::kWorking};
    // Without a report, the leader's own measurements must vouch for the member.
    case Fitness::kUnknown:
      return {2, Prospect::kUncertain, Urgency::kSlow};
    case Fitness::kSuspended:
      return {3, Prospect::kServes, Urgency::kSnapshotNeeded};
    case Fitness::kSlow:
      return {4, Prospect::kServes, Urgency::kSnapshotNeeded};
    // It may be busy with the command that stalls the leader, or have discarded its database.
    case Fitness::kCatchingUp:
      return {5, Prospect::kUncertain, Urgency::kLeaving};
    // A snapshot would probably not cross its links either.
    case Fitness::kGaveWay:
      return {6, Prospect::kServes, Urgency::kStalled};
    case Fitness::kCorrupt:
      return {7, Prospect::kUncertain, Urgency::kStalled};
    // A node whose database is over its limit still serves reads, deletes and snapshots.
    case Fitness::kDiskFull:
      return {8, Prospect::kRejectsWrites, Urgency::kSnapshotNeeded};
    case Fitness::kDiskStalled:
      return {9, Prospect::kRejectsWrites, Urgency::kLeaving};
    case Fitness::kIsolated:
      return {10, Prospect::kRejectsWrites, Urgency::kLeaving};
    case Fitness::kShuttingDown:
      return {11, Prospect::kRejectsWrites, Urgency::kLeaving};
  }
  std::abort();
}

// A fit voter that lags will catch up, whereas a full one would keep leading and reject writes.
auto SuccessorRank(const SuccessorCandidate& candidate) {
  const Standing standing = StandingOf(candidate.fitness);
  return std::tuple(standing.prospect != Prospect::kRejectsWrites, candidate.promising,
                    -standing.place, candidate.priority, candidate.merit, ~candidate.id);
}

}  // namespace

bool MaySucceed(Fitness fitness, Urgency urgency) {
  return urgency >= StandingOf(fitness).accepted_from;
}

bool ServesClients(Fitness fitness) {
  return StandingOf(fitness).prospect == Prospect::kServes;
}

std::vector<raft::NodeId> RankSuccessors(std::vector<SuccessorCandidate> candidates,
                                         Urgency urgency) {
  std::ranges::sort(candidates, std::greater(), SuccessorRank);
  std::vector<raft::NodeId> successors;
  for (const SuccessorCandidate& candidate : candidates) {
    if (MaySucceed(candidate.fitness, urgency)) successors.push_back(candidate.id);
  }
  return successors;
}

}  // namespace quorate::server
