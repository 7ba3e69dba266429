// A leader raises the feature version only while all members are running.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "random_schedule.h"

namespace quorate::golden::feature_hold_test {
namespace {

constexpr std::uint32_t kHeld = 10;

// Returns the leader of three voters at the held version.
NodeId StartHeld(Cluster& cluster) {
  raft::Configuration base;
  base.voters.incoming = {1, 2, 3};
  base.incarnation = 1;
  base.established = true;
  base.feature_version = kHeld;
  for (const NodeId id : base.voters.incoming) {
    base.members.push_back({id, UuidOf(id, 1), "node" + std::to_string(id)});
  }
  cluster.verbosity = Verbosity::kNone;
  for (const NodeId id : base.voters.incoming) {
    cluster.Add(id, base, {});
    cluster.Start(id, 0);
  }
  cluster.Run(std::chrono::seconds(10));
  return cluster.Core(1).leader();
}

TEST(FeatureHold, ReleaseWaitsForAMemberThatHasJustStopped) {
  Cluster cluster;
  const NodeId leader = StartHeld(cluster);
  const NodeId stopped = leader % 3 + 1;
  const NodeId held = stopped % 3 + 1;
  raft::Raft& core = cluster.Core(leader);
  core.OnPeerFeatures(stopped, raft::kFeatureVersion);
  core.OnPeerFeatures(held, raft::kFeatureVersion, kHeld);
  cluster.Run(std::chrono::seconds(1));

  cluster.Crash(stopped);
  core.OnPeerFeatures(held, raft::kFeatureVersion);
  cluster.Run(std::chrono::seconds(3));
  EXPECT_EQ(core.configuration().feature_version, kHeld);

  cluster.Start(stopped, 0);
  cluster.Run(std::chrono::seconds(3));
  EXPECT_EQ(core.configuration().feature_version, raft::kFeatureVersion);
}

}  // namespace
}  // namespace quorate::golden::feature_hold_test
