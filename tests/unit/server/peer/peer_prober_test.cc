// Link statistics from pings whose pongs arrive, arrive late or are lost.
#include "src/server/peer/peer_prober.h"

#include <gtest/gtest.h>

namespace quorate::server::peer_prober_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr raft::NodeId kPeer = 2;

class PeerProberTest : public ::testing::Test {
 protected:
  PeerProberTest() { links_.Add(kPeer); }

  const LinkStats& link() const { return links_.links().at(kPeer); }

  // Simulates one second with a ping that is answered after `round_trip`, of which the pong takes
  // `back`. The peer's clock is `ahead` of this node's.
  void Second(raft::Duration round_trip, raft::Duration ahead = {}, double back = 0.5) {
    links_.Sweep(now_);
    const std::uint64_t number = links_.RecordPing(kPeer, now_);
    const raft::Duration way{
        static_cast<std::int64_t>(static_cast<double>(round_trip.count()) * back)};
    links_.OnPong(kPeer, number, {.wall_difference = ahead - way}, now_ + round_trip);
    now_ += seconds(1);
  }
  void SecondWithoutAnswer() {
    links_.Sweep(now_);
    links_.RecordPing(kPeer, now_);
    now_ += seconds(1);
  }

  PeerProber links_;
  raft::Time now_ = seconds(1000);
};

TEST_F(PeerProberTest, KnowsNothingAtFirst) {
  links_.Sweep(now_);
  EXPECT_FALSE(link().round_trip || link().max_round_trip || link().last_heard || link().last_pong);
  EXPECT_FALSE(link().clock_offset || link().reported.sync || link().reported.commit);
  EXPECT_EQ(link().lost_pings, 0U);
}

TEST_F(PeerProberTest, RoundTripsAreOfTheLastTenSeconds) {
  for (int i = 0; i < 9; ++i) Second(milliseconds(2));
  Second(milliseconds(300));
  EXPECT_EQ(link().round_trip, milliseconds(2)) << "one slow answer is no slow link";
  EXPECT_EQ(link().max_round_trip, milliseconds(300));
  EXPECT_EQ(link().last_pong, now_ - seconds(1) + milliseconds(300));
  for (int i = 0; i < 11; ++i) Second(milliseconds(7));
  EXPECT_EQ(link().round_trip, milliseconds(7));
  EXPECT_EQ(link().max_round_trip, milliseconds(7));
  for (int i = 0; i < 11; ++i) SecondWithoutAnswer();
  EXPECT_EQ(link().round_trip, std::nullopt) << "the past says nothing of a link that is down";
}

TEST_F(PeerProberTest, APingIsLostAfterFiveSeconds) {
  const std::uint64_t number = links_.RecordPing(kPeer, now_);
  links_.Sweep(now_ + milliseconds(4999));
  EXPECT_EQ(link().lost_pings, 0U);
  links_.Sweep(now_ + seconds(5));
  EXPECT_EQ(link().lost_pings, 1U);
  links_.OnPong(kPeer, number, {}, now_ + seconds(6));
  EXPECT_EQ(link().round_trip, std::nullopt) << "too late";
  links_.Sweep(now_ + seconds(7));
  EXPECT_EQ(link().lost_pings, 1U) << "counted once";
}

TEST_F(PeerProberTest, PacketsThatWereSentAgainAddUpOverConnections) {
  links_.OnRetransmits(kPeer, 5);
  links_.OnRetransmits(kPeer, 7);
  links_.OnRetransmits(kPeer, 2);
  links_.OnRetransmits(kPeer, 2);
  EXPECT_EQ(link().resent_packets, 9U);
  links_.OnRetransmits(kPeer + 1, 3);
  EXPECT_EQ(links_.links().size(), 1U);
}

TEST_F(PeerProberTest, AnAnswerCountsOnceAndOnlyIfItWasAskedFor) {
  const std::uint64_t number = links_.RecordPing(kPeer, now_);
  links_.OnPong(kPeer, number, {}, now_ + milliseconds(1));
  links_.OnPong(kPeer, number, {}, now_ + milliseconds(900));
  links_.OnPong(kPeer, number + 1, {}, now_ + milliseconds(900));
  EXPECT_EQ(link().max_round_trip, milliseconds(1));
  EXPECT_EQ(link().last_pong, now_ + milliseconds(1));
}

TEST_F(PeerProberTest, TheQuickestOfTheLastPingsTellsTheClock) {
  Second(milliseconds(2), seconds(-3));
  for (int i = 0; i < 10; ++i) Second(milliseconds(400), seconds(-3), /*back=*/0.9);
  EXPECT_EQ(link().clock_offset, seconds(-3)) << "the others were queued on their way back";
  for (int i = 0; i < 61; ++i) Second(milliseconds(10), seconds(5));
  EXPECT_EQ(link().clock_offset, seconds(5)) << "it was set right";
}

// A hears B's pings, while B gets no answers and hears nothing.
TEST_F(PeerProberTest, OneDeadDirectionShows) {
  Second(milliseconds(1));
  const raft::Time cut = now_;
  for (int i = 0; i < 20; ++i) {
    links_.OnHeard(kPeer, now_);
    links_.OnLatencyReport(kPeer, {.sync = milliseconds(3), .commit = {}}, now_);
    SecondWithoutAnswer();
  }
  EXPECT_EQ(link().last_heard, now_ - seconds(1));
  EXPECT_LT(*link().last_pong, cut);
  EXPECT_GE(link().lost_pings, 14U);
  EXPECT_EQ(link().reported.sync, milliseconds(3));
}

TEST_F(PeerProberTest, WhatAPeerSaidIsForgottenWhenItSaysNoMore) {
  links_.OnLatencyReport(kPeer, {.sync = milliseconds(3), .commit = milliseconds(4)}, now_);
  links_.Sweep(now_ + seconds(4));
  EXPECT_EQ(link().reported.commit, milliseconds(4));
  links_.Sweep(now_ + seconds(5));
  EXPECT_FALSE(link().reported.sync || link().reported.commit);
}

TEST_F(PeerProberTest, StrangersAreIgnored) {
  links_.Remove(kPeer);
  const std::uint64_t number = links_.RecordPing(kPeer, now_);
  links_.OnHeard(kPeer, now_);
  links_.OnLatencyReport(kPeer, {}, now_);
  links_.OnPong(kPeer, number, {}, now_);
  links_.Sweep(now_);
  EXPECT_TRUE(links_.links().empty());
}

}  // namespace
}  // namespace quorate::server::peer_prober_test
