// Decides where a node with a stalled thread sends its work. It does no I/O and reads no clock.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "raft/types.h"
#include "src/server/peer/placement.h"

namespace quorate::server {

// A disk that all members share, or a command that is slow everywhere, must not pass leadership
// around. A successor must therefore have shown no delay during most of the leader's stall. If it
// stalls too while its predecessor still does, the cause is probably common, and it waits.
class StalledLeaderPolicy {
 public:
  static constexpr std::chrono::seconds kMinHealthyTime{2};
  static constexpr std::chrono::seconds kWaitForCommonCause{30};
  // A transfer that fails holds writes up for an election timeout.
  static constexpr std::chrono::seconds kRetryInterval{2};

  struct Voter {
    Fitness fitness = Fitness::kUnknown;
    std::uint32_t priority = 0;
    bool keeps_up = false;
  };
  struct Input {
    raft::NodeId self = raft::kNoNode;
    raft::NodeId leader = raft::kNoNode;
    bool stalled = false;
    std::map<raft::NodeId, Voter> others{};  // those that have been heard lately
  };
  struct Decision {
    std::vector<raft::NodeId> successors{};  // to try in this order
    bool send_clients_away = false;
  };

  // Call it several times a second, in every role.
  Decision Decide(const Input& input, raft::Time now);

 private:
  void Observe(const Input& input, raft::Time now);
  bool IsHealthy(raft::NodeId id, raft::Time now) const;
  std::vector<raft::NodeId> ChooseSuccessors(const Input& input, raft::Time now) const;

  std::map<raft::NodeId, raft::Time> healthy_since_;
  raft::NodeId predecessor_ = raft::kNoNode;  // the last other leader
  std::optional<raft::Time> leads_since_;
  raft::Time next_attempt_ = raft::Time::min();
};

}  // namespace quorate::server
