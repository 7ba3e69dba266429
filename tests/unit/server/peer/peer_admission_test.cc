// Which process counts as a member, and which cluster a node belongs to.
#include <gtest/gtest.h>

#include "src/server/peer/peer_transport.h"

namespace quorate::server::peer_admission_test {
namespace {

using std::chrono::seconds;

constexpr std::uint64_t kOriginal = 20;
constexpr std::uint64_t kCopy = 21;

raft::Configuration Established(std::uint64_t id, std::uint64_t incarnation) {
  raft::Configuration members =
      raft::Configuration::Bootstrap({{1, {1, 1}, "a:1"}, {2, {2, 2}, "b:1"}});
  members.cluster_id = id;
  members.incarnation = incarnation;
  members.established = true;
  return members;
}

PeerIdentity Process(raft::NodeId id, std::uint64_t boot_id) {
  return {.cluster_id = 9,
          .node_id = id,
          .uuid = {id, id},
          .client_address = "",
          .boot_history = {1, {boot_id}}};
}

peer::PeerHello HelloOfNode2(std::uint64_t boot_id,
                             const raft::Configuration& members = Established(5, 6)) {
  peer::PeerHello hello = MakeHello(Process(2, boot_id), {members, members});
  hello.set_to(1);
  return hello;
}

TEST(PeerAdmission, ConfirmsOnlyTheProcessThatAnswersOrWasAdmitted) {
  PeerAdmission admission(1, {1, 1}, {});
  RollbackDetector seen;
  EXPECT_FALSE(admission.IsConfirmed(HelloOfNode2(kOriginal), seen));
  admission.OnAnswer(2, kOriginal);
  EXPECT_TRUE(admission.IsConfirmed(HelloOfNode2(kOriginal), seen));
  EXPECT_FALSE(admission.IsConfirmed(HelloOfNode2(kCopy), seen));

  seen.Remember({2, 2}, {1, {kOriginal}});
  const PeerAdmission restarted(1, {1, 1}, {});
  EXPECT_TRUE(restarted.IsConfirmed(HelloOfNode2(kOriginal), seen));
  EXPECT_FALSE(restarted.IsConfirmed(HelloOfNode2(kCopy), seen));
}

TEST(PeerAdmission, OnlyANodeThatMayHaveMissedAChangeDoubtsItsAddresses) {
  const raft::Configuration members = Established(5, 6);
  KnownMembers known{members, members};
  PeerAdmission admission(1, {1, 1}, {});
  EXPECT_FALSE(admission.MayBeOutdated(known, seconds(1))) << "it has just started";
  EXPECT_TRUE(admission.MayBeOutdated(known, seconds(3)));
  known.age = seconds(1);
  EXPECT_FALSE(admission.MayBeOutdated(known, seconds(60)));
  known.initial_member = false;
  EXPECT_TRUE(PeerAdmission(3, {3, 3}, {}).MayBeOutdated(known, {})) << "it is joining";

  peer::PeerHello later = HelloOfNode2(kOriginal);
  later.set_configuration_index(50);
  admission.OnAdmitted(later);
  EXPECT_TRUE(admission.MayBeOutdated(known, {}));
  EXPECT_TRUE(HasLaterConfiguration(later, known));
  known.commit = 50;
  EXPECT_FALSE(admission.MayBeOutdated(known, {}));
  EXPECT_FALSE(HasLaterConfiguration(later, known));
}

TEST(PeerAdmission, ACompactedConfigurationIsAtMostAsNewAsTheStartOfTheLog) {
  const raft::Configuration ours = Established(5, 6);
  KnownMembers known{ours, ours};
  peer::PeerHello restarted = HelloOfNode2(kOriginal);
  restarted.set_log_start(50);
  known.commit = 49;
  EXPECT_TRUE(HasLaterConfiguration(restarted, known));
  known.commit = 50;
  EXPECT_FALSE(HasLaterConfiguration(restarted, known));
}

TEST(PeerAdmission, EstablishedClustersCompareTheirIdAndIncarnation) {
  const raft::Configuration ours = Established(5, 6);
  raft::Configuration bootstrapping = Established(7, 8);
  bootstrapping.established = false;
  for (const auto& [theirs, other] : {std::pair{ours, false},
                                      {Established(7, 6), true},
                                      {Established(5, 7), true},
                                      {bootstrapping, false}}) {
    EXPECT_EQ(!ValidateSender(HelloOfNode2(kOriginal, theirs), Process(1, 10), {ours, ours}),
              other);
    const peer::PeerHelloReply reply = MakeHelloReply(Process(2, kOriginal), {theirs, theirs});
    EXPECT_EQ(IsFromOtherCluster(reply, Process(1, 10), {ours, ours}), other);
  }
}

TEST(Strangers, AreLoggedOnceAMinuteAndForgottenWhenTheyStop) {
  Strangers strangers;
  int logged = 0;
  for (int second = 0; second < 100; ++second) {
    strangers.Sweep(seconds(second));
    for (std::uint64_t id = 1; id <= 20; ++id) {
      logged += strangers.Record({.claims = id, .boot_id = id, .address = "a:1", .reason = ""},
                                 seconds(second))
                    ? 1
                    : 0;
    }
  }
  EXPECT_EQ(logged, 16);
  strangers.Forget(1);
  EXPECT_EQ(strangers.recent().size(), 7U);
  strangers.Sweep(seconds(130));
  EXPECT_TRUE(strangers.recent().empty());
}

}  // namespace
}  // namespace quorate::server::peer_admission_test
