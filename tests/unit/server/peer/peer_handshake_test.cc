// The peer handshake: which data directories a member accepts.
#include <gtest/gtest.h>

#include "src/server/peer/handshake.h"
#include "src/server/peer/peer_transport.h"

namespace quorate::server::peer_handshake_test {
namespace {

constexpr raft::Uuid kUuid{7, 7};
constexpr raft::Uuid kOther{8, 8};

// Members 1 and 2, with `uuid` recorded for member 2.
raft::Configuration Members(const raft::Uuid& uuid, bool established) {
  raft::Configuration members = raft::Configuration::Bootstrap({{1, {1, 1}, ""}, {2, uuid, ""}});
  members.incarnation = members.cluster_id = 1;
  members.established = established;
  return members;
}

peer::Refusal RefusalOf(const Validation<HandshakeRejection>& valid) {
  return valid ? peer::NONE : valid.error().refusal;
}

// Node 1's reply to node `from`, whose data directory has kUuid.
peer::Refusal Answer(const raft::Configuration& members, bool settled, raft::NodeId from = 2) {
  peer::PeerHello hello;
  hello.set_protocol(wire::kProtocolVersion);
  hello.set_from(from);
  hello.set_to(1);
  hello.set_uuid_high(kUuid.high);
  hello.set_uuid_low(kUuid.low);
  hello.set_settled(settled);
  hello.set_feature_version(raft::kFeatureVersion);
  PeerIdentity self;
  self.node_id = 1;
  return RefusalOf(ValidateHandshake(hello, storage::BootHistory{1, {5}}, self, {members, members},
                                     RollbackDetector()));
}

TEST(PeerHandshake, ADirectoryMadeToFoundAClusterMustBeAFounders) {
  EXPECT_EQ(Answer(Members(kUuid, true), /*settled=*/false), peer::NONE);
  EXPECT_EQ(Answer(Members(kOther, true), /*settled=*/false), peer::REPLACED);
  EXPECT_EQ(Answer(Members({}, false), /*settled=*/false), peer::NONE);
}

// It would wait forever, because it accepts only the initial members.
TEST(PeerHandshake, ADirectoryMadeToFoundAClusterDoesNotJoinOne) {
  EXPECT_EQ(Answer(Members({}, true), /*settled=*/false), peer::NOT_A_MEMBER);
  EXPECT_EQ(Answer(Members({}, true), /*settled=*/true), peer::NONE);
}

// The node has been offline since the bootstrap, and the leader may have joined later.
TEST(PeerHandshake, AFounderThatKnowsOnlyFoundersListensToWhoeverIsSettled) {
  EXPECT_EQ(Answer(Members({}, false), /*settled=*/true, /*from=*/4), peer::NONE);
  EXPECT_EQ(Answer(Members(kOther, false), /*settled=*/true), peer::NONE);
  EXPECT_EQ(Answer(Members({}, false), /*settled=*/false, /*from=*/4), peer::NOT_A_MEMBER);
}

// The id may have been taken since, and then no member would accept the new data directory.
TEST(PeerHandshake, OnlyANodeThatIsUpToDateInvites) {
  const raft::Configuration members = Members({}, true);
  peer::PeerHello hello;
  hello.set_from(2);
  hello.set_feature_version(raft::kFeatureVersion);
  const auto answer = [&](std::optional<raft::Duration> age) {
    return RefusalOf(ValidateJoinRequest(hello, {members, members, /*initial_member=*/true, age}));
  };
  EXPECT_EQ(answer(raft::Duration(1'000)), peer::NONE);
  EXPECT_EQ(answer(raft::Duration(60'000'000)), peer::NOT_A_MEMBER);
  EXPECT_EQ(answer(std::nullopt), peer::NOT_A_MEMBER);
}

// A joining node reads the first bootstrap entries before the one that ends the bootstrap.
TEST(PeerHandshake, WhoWasMadeToJoinIsSettledWhateverItHasReadSoFar) {
  const raft::Configuration bootstrapping = Members(kUuid, false);
  EXPECT_TRUE((KnownMembers{bootstrapping, bootstrapping, /*initial_member=*/false}).Settled());
  EXPECT_FALSE((KnownMembers{bootstrapping, bootstrapping, /*initial_member=*/true}).Settled());
}

struct Versions {
  std::uint32_t cluster = 0;
  std::uint32_t offered = 0;  // by the sender: its hold, or else the version of its release
  std::uint32_t release = 0;  // 0 from a release that has no hold
};

// Node 1's reason for rejecting node 2 as too old, or an empty string.
std::string WhyTooOld(const Versions& versions) {
  peer::PeerHello hello;
  hello.set_protocol(wire::kProtocolVersion);
  hello.set_from(2);
  hello.set_to(1);
  hello.set_uuid_high(kUuid.high);
  hello.set_uuid_low(kUuid.low);
  hello.set_settled(true);
  hello.set_feature_version(versions.offered);
  hello.set_release_feature_version(versions.release);
  PeerIdentity self;
  self.node_id = 1;
  raft::Configuration members = Members({}, true);
  members.feature_version = versions.cluster;
  const KnownMembers known{members, members, /*initial_member=*/true, raft::Duration(0)};
  const auto valid = ValidateSender(hello, self, known);
  EXPECT_EQ(RefusalOf(valid), valid ? peer::NONE : peer::RELEASE_TOO_OLD);
  EXPECT_EQ(RefusalOf(ValidateJoinRequest(hello, known)), RefusalOf(valid));
  return valid ? "" : valid.error().message;
}

constexpr std::uint32_t kMin = raft::kMinFeatureVersion;

TEST(PeerHandshake, AReleaseBelowTheMinimumIsToldToUpgradeWhateverTheClustersVersion) {
  const std::string reason =
      "the release of node 2 is too old: it does not support feature version " +
      std::to_string(kMin) + ". Upgrade that node (docs/operations/upgrades.md)";
  for (const std::uint32_t cluster : {0U, 1U, kMin - 1, kMin}) {
    EXPECT_EQ(WhyTooOld({cluster, kMin - 1}), reason);
    EXPECT_EQ(WhyTooOld({cluster, 1, kMin - 1}), reason);
    EXPECT_EQ(WhyTooOld({cluster, kMin}), "");
    EXPECT_EQ(WhyTooOld({cluster, kMin, kMin}), "");
  }
}

TEST(PeerHandshake, AReleaseBelowTheClustersVersionIsTooOld) {
  EXPECT_NE(WhyTooOld({kMin + 1, kMin, kMin}), "");
  EXPECT_EQ(WhyTooOld({kMin + 1, kMin, kMin + 1}), "") << "its hold comes too late";
}

TEST(PeerHandshake, AnOldHoldIsRejectedOnlyWhileALeaderCouldOverrideIt) {
  const std::string reason = WhyTooOld({19, 19, kMin});
  EXPECT_TRUE(reason.starts_with("node 2 holds feature version 19")) << reason;
  EXPECT_NE(reason.find("without --hold-feature-version"), std::string::npos) << reason;
  EXPECT_EQ(WhyTooOld({kMin, 19, kMin}), "");
}

TEST(PeerHandshake, TheDiallingNodeRejectsAReleaseBelowTheMinimumToo) {
  const raft::Configuration members = Members(kUuid, true);
  EXPECT_FALSE(ValidateRelease(2, kMin - 1, {members, members}));
  EXPECT_TRUE(ValidateRelease(2, kMin, {members, members}));
}

TEST(PeerHandshake, OnlyTheRetiredAreRefusedByAnEstablishedCluster) {
  raft::Configuration members = Members(kOther, true);
  EXPECT_EQ(Answer(members, /*settled=*/true), peer::NONE);
  members.retired.push_back(kUuid);
  EXPECT_EQ(Answer(members, /*settled=*/true), peer::REMOVED);
}

}  // namespace
}  // namespace quorate::server::peer_handshake_test
