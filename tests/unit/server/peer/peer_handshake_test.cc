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

// Node 1's reply to node 2, in a cluster at feature version 12.
peer::Refusal AnswerRelease(std::uint32_t held, std::uint32_t release,
                            const storage::BootHistory& history = {1, {5}},
                            const RollbackDetector& detector = {}, raft::Index log_start = 0) {
  peer::PeerHello hello;
  hello.set_protocol(wire::kProtocolVersion);
  hello.set_from(2);
  hello.set_to(1);
  hello.set_uuid_high(kUuid.high);
  hello.set_uuid_low(kUuid.low);
  hello.set_settled(true);
  hello.set_feature_version(held);
  hello.set_release_feature_version(release);
  hello.set_log_start(log_start);
  PeerIdentity self;
  self.node_id = 1;
  const raft::Configuration members = Members(kUuid, true);
  const KnownMembers known{.active = members, .committed = members, .required_features = 12};
  return RefusalOf(ValidateHandshake(hello, history, self, known, detector));
}

TEST(PeerHandshake, TheReleaseCountsAndItsHoldDoesNot) {
  EXPECT_EQ(AnswerRelease(/*held=*/11, /*release=*/0), peer::RELEASE_TOO_OLD);
  EXPECT_EQ(AnswerRelease(/*held=*/12, /*release=*/0), peer::NONE);
  EXPECT_EQ(AnswerRelease(/*held=*/7, /*release=*/12), peer::NONE);
}

TEST(PeerHandshake, ADatabaseThatAnOldReleaseHasUsedMustBeRebuilt) {
  RollbackDetector detector;
  detector.MarkOldRelease(kUuid, {2, {5, 6}});
  detector = RollbackDetector::Decode(detector.Encode()).value();
  EXPECT_EQ(AnswerRelease(12, 12, {3, {5, 6, 7}, /*rebuilt_at=*/1}, detector), peer::MUST_REBUILD);
  EXPECT_EQ(AnswerRelease(12, 12, {3, {5, 6, 7}}, detector, /*log_start=*/1), peer::CANNOT_REBUILD)
      << "no state would be left from which its log could be replayed";
  EXPECT_EQ(AnswerRelease(12, 12, {4, {5, 6, 7, 8}, /*rebuilt_at=*/4}, detector), peer::NONE);
}

TEST(PeerHandshake, OnlyTheRetiredAreRefusedByAnEstablishedCluster) {
  raft::Configuration members = Members(kOther, true);
  EXPECT_EQ(Answer(members, /*settled=*/true), peer::NONE);
  members.retired.push_back(kUuid);
  EXPECT_EQ(Answer(members, /*settled=*/true), peer::REMOVED);
}

}  // namespace
}  // namespace quorate::server::peer_handshake_test
