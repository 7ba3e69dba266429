// A leader raises the feature version to the minimum with its first entry, and further only while
// all members are running.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "random_schedule.h"

namespace quorate::golden::feature_hold_test {
namespace {

constexpr std::uint32_t kHeld = 10;

raft::Configuration ThreeVoters(std::uint32_t feature_version) {
  raft::Configuration base;
  base.voters.incoming = {1, 2, 3};
  base.incarnation = 1;
  base.established = true;
  base.feature_version = feature_version;
  for (const NodeId id : base.voters.incoming) {
    base.members.push_back({id, UuidOf(id, 1), "node" + std::to_string(id)});
  }
  return base;
}

// Returns the leader. Only the nodes up to `last` run.
NodeId Elect(Cluster& cluster, const raft::Configuration& base, NodeId last = 3) {
  cluster.verbosity = Verbosity::kNone;
  for (const raft::Member& member : base.members) {
    cluster.Add(member.id, base, {});
    if (member.id <= last) cluster.Start(member.id, 0);
  }
  cluster.Run(std::chrono::seconds(10));
  return cluster.Core(1).leader();
}

// The configuration in the first entry of the node's log, unless that entry is of another kind.
std::optional<raft::Configuration> FirstEntryOf(Cluster& cluster, NodeId id) {
  const raft::Entry& entry = cluster.At(id).disk.entries.at(0);
  if (entry.kind != raft::EntryKind::kConfiguration) return std::nullopt;
  return raft::Configuration::Decode(entry.data.view());
}

TEST(MinFeatureVersion, AMajorityRaisesAnOldVersionInTheLeadersFirstEntry) {
  Cluster cluster;
  const NodeId leader = Elect(cluster, ThreeVoters(1), /*last=*/2);
  EXPECT_EQ(FirstEntryOf(cluster, leader), ThreeVoters(raft::kMinFeatureVersion));
  EXPECT_EQ(cluster.Core(leader).committed_configuration(), ThreeVoters(raft::kMinFeatureVersion));

  cluster.Start(3, 0);
  cluster.Run(std::chrono::seconds(3));
  EXPECT_EQ(FirstEntryOf(cluster, 3), ThreeVoters(raft::kMinFeatureVersion));
}

TEST(MinFeatureVersion, AJointConfigurationIsRaisedBeforeItEnds) {
  raft::Configuration joint = ThreeVoters(raft::kMinFeatureVersion - 1);
  joint.voters = {{1, 2}, {1, 2, 3}};
  Cluster cluster;
  const NodeId leader = Elect(cluster, joint, /*last=*/2);
  joint.feature_version = raft::kMinFeatureVersion;
  EXPECT_EQ(FirstEntryOf(cluster, leader), joint);
  EXPECT_FALSE(cluster.Core(leader).committed_configuration().joint());
}

TEST(MinFeatureVersion, AnInterruptedBootstrapOfAnOldReleaseIsRaisedToo) {
  raft::Configuration begun = ThreeVoters(1);
  begun.established = false;
  Cluster cluster;
  const NodeId leader = Elect(cluster, begun);
  begun.feature_version = raft::kMinFeatureVersion;
  EXPECT_EQ(FirstEntryOf(cluster, leader), begun);
}

TEST(MinFeatureVersion, ATermAtTheMinimumStartsWithANoOp) {
  Cluster cluster;
  const NodeId leader = Elect(cluster, ThreeVoters(raft::kMinFeatureVersion));
  EXPECT_EQ(cluster.At(leader).disk.entries.at(0).kind, raft::EntryKind::kNoop);
}

TEST(MinFeatureVersion, AMinorityLeavesItsLogAsItIs) {
  Cluster cluster;
  EXPECT_EQ(Elect(cluster, ThreeVoters(1), /*last=*/1), raft::kNoNode);
  EXPECT_TRUE(cluster.At(1).disk.entries.empty());
}

TEST(FeatureHold, ReleaseWaitsForAMemberThatHasJustStopped) {
  Cluster cluster;
  cluster.options.min_feature_version = kHeld;
  const NodeId leader = Elect(cluster, ThreeVoters(kHeld));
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
