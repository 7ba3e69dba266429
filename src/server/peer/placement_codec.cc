#include "src/server/peer/placement_codec.h"

#include <algorithm>
#include <chrono>

#include "raft/membership.h"

namespace quorate::server {

peer::Placement Encode(const Placement& placement) {
  peer::Placement message;
  message.set_zone(placement.zone);
  message.set_leader_priority(placement.priority);
  message.set_fitness(static_cast<std::uint32_t>(placement.fitness));
  message.set_suspended_s(static_cast<std::uint32_t>(
      std::chrono::ceil<std::chrono::seconds>(placement.suspended_for).count()));
  message.set_boot_id(placement.boot_id);
  message.set_commits_stalled(placement.commits_stalled);
  for (const raft::NodeId id : placement.reaches) message.add_reaches(id);
  return message;
}

Placement Decode(const peer::Placement& message) {
  Placement placement{.priority = std::min(message.leader_priority(), kMaxLeaderPriority),
                      .suspended_for = std::chrono::seconds(message.suspended_s()),
                      .boot_id = message.boot_id(),
                      .commits_stalled = message.commits_stalled()};
  if (ValidateZone(message.zone())) placement.zone = message.zone();
  if (message.fitness() <= static_cast<std::uint32_t>(Fitness::kLast)) {
    placement.fitness = static_cast<Fitness>(message.fitness());
  }
  for (const raft::NodeId id : message.reaches()) {
    if (placement.reaches.size() < raft::kMaxMembers) placement.reaches.insert(id);
  }
  return placement;
}

}  // namespace quorate::server
