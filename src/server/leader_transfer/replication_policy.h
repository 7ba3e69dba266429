// Decides when a leader's replication has stalled, and whether another voter should take over.
// Heartbeats cannot show that, because they are small and have their own connection. It does no I/O
// and reads no clock.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>

#include "raft/quorum.h"
#include "raft/types.h"
#include "src/server/peer/link_watchdog.h"
#include "src/server/peer/placement.h"

namespace quorate::server {

class ReplicationPolicy {
 public:
  // A follower is stalled after this long without progress, which allows three retransmissions of
  // one packet. The pings that carry the reports add up to a second.
  static constexpr raft::Duration kStalledAfter{1'500'000};
  // The leader gives way after this long, when two new connections have failed too.
  static constexpr std::chrono::seconds kGiveWayAfter{5};
  // If a majority of the voters has given way, and the next leader stalls at once, the fault is
  // probably on every link. Elections do not repair that, so they are this far apart.
  static constexpr std::chrono::seconds kWaitForCommonCause{60};

  struct Follower {
    raft::Index match = 0;
    bool responds = false;
    bool disk_full = false;
    Fitness fitness = Fitness::kUnknown;
    std::uint32_t priority = 0;
    raft::Duration round_trip{0};
    Delivery delivery{};
  };
  struct Input {
    raft::NodeId self = raft::kNoNode;
    raft::Term term = 0;
    raft::VoterSet voters{};
    raft::Index commit = 0;
    raft::Index last = 0;
    // A leader that has committed nothing in its term blocks strong reads too, so it gives way as
    // soon as it is stalled.
    bool serves_reads = true;
    std::map<raft::NodeId, Follower> followers{};  // empty unless this node leads
  };
  struct Decision {
    // How long each responding follower has received nothing of the entries that it lacks.
    std::map<raft::NodeId, raft::Duration> link_stalls{};
    // The voters that hold up commits, by cause. Both are empty while a majority makes progress.
    std::set<raft::NodeId> blocking_links{};
    std::set<raft::NodeId> blocking_disks{};
    raft::NodeId successor = raft::kNoNode;  // set if the leader should give way
  };

  // Call it once per kLinkTick, in every role.
  Decision Tick(const Input& input);

 private:
  // The wait for the first entry that one follower lacks.
  struct Wait {
    void Advance(const Follower& follower);

    raft::Index match = 0;
    raft::Duration for_link{0};
    raft::Duration for_disk{0};
    raft::Duration reconnects_for{0};
    std::uint64_t carried = 0;  // by the current connection
    std::uint64_t wasted = 0;   // the most that a connection carried before it broke
  };

  void Observe(const Input& input);
  raft::NodeId ChooseSuccessor(const Input& input, const Decision& decision) const;

  raft::Term term_ = 0;
  raft::Duration led_for_{0};
  raft::Duration worked_for_{0};  // the part of that time without a stalled majority
  std::map<raft::NodeId, Wait> waits_;
};

}  // namespace quorate::server
