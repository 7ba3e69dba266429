// Tests which connections to a peer count as dead.
#include "src/server/peer/link_watchdog.h"

#include <gtest/gtest.h>

#include <functional>

namespace quorate::server::link_watchdog_test {
namespace {

class LinkWatchdogTest : public ::testing::Test {
 protected:
  static constexpr int kNever = -1;
  static constexpr int kDeadTicks = LinkWatchdog::kDeadAfter / kLinkTick;

  // Runs `step` before each tick, until any lane is to be replaced.
  int TicksToVerdict(const std::function<void()>& step = [] {}) {
    for (int tick = 1; tick <= 200; ++tick) {
      step();
      if (answers_) ++link_.pongs;
      verdict_ = watchdog_.Tick(link_);
      if (verdict_.control || verdict_.append || verdict_.snapshot) return tick;
    }
    return kNever;
  }

  LinkWatchdog watchdog_;
  LinkWatchdog::Verdict verdict_;
  bool answers_ = true;
  LinkSample link_{.control = {.open = true}, .append = {.open = true}, .snapshot = {.open = true}};
};

TEST_F(LinkWatchdogTest, IdleAndSlowConnectionsAreKept) {
  EXPECT_EQ(TicksToVerdict(), kNever);
  link_.append.queued = 1 << 20;
  EXPECT_EQ(TicksToVerdict([&] { link_.arrived.append += 10; }), kNever);
  EXPECT_EQ(watchdog_.delivery().bytes, 10U);
  EXPECT_FALSE(watchdog_.delivery().blocked);
}

TEST_F(LinkWatchdogTest, AcknowledgementsOfAProxyAreNoProgress) {
  EXPECT_EQ(TicksToVerdict([&] { link_.append.acknowledged = link_.append.queued += 100; }),
            kDeadTicks);
  EXPECT_TRUE(verdict_.append && !verdict_.control && !verdict_.snapshot);
  EXPECT_TRUE(watchdog_.delivery().blocked);
}

TEST_F(LinkWatchdogTest, ADistantPeerGetsMoreTime) {
  link_.round_trip = 4 * kLinkTick;
  link_.append.queued = 100;
  EXPECT_EQ(TicksToVerdict(), kDeadTicks + 4);
}

TEST_F(LinkWatchdogTest, ALaneThatCannotConnectIsBlocked) {
  link_.append = {.breaks = 1};
  EXPECT_EQ(TicksToVerdict(), kNever);
  EXPECT_TRUE(watchdog_.delivery().blocked);
}

TEST_F(LinkWatchdogTest, ASilentPeerKeepsItsConnectionsUntilANewOneWorks) {
  answers_ = false;
  link_.append.queued = 100;
  EXPECT_EQ(TicksToVerdict(), kDeadTicks);
  EXPECT_TRUE(verdict_.snapshot && !verdict_.control && !verdict_.append);
  link_.snapshot = {.breaks = 1};
  EXPECT_EQ(TicksToVerdict(), kNever);
  EXPECT_FALSE(watchdog_.delivery().blocked);

  link_.snapshot.open = true;
  EXPECT_EQ(TicksToVerdict(), 3);
  EXPECT_TRUE(verdict_.control && verdict_.append);
}

TEST_F(LinkWatchdogTest, LatePongsEndNoTransferThatMoves) {
  answers_ = false;
  link_.append.queued = link_.snapshot.queued = 1 << 20;
  EXPECT_EQ(TicksToVerdict([&] { link_.snapshot.acknowledged += 10; }), kNever);
  ASSERT_EQ(TicksToVerdict(), kDeadTicks);
  EXPECT_EQ(TicksToVerdict([&] { link_.append.acknowledged += 10; }), 3);
  EXPECT_TRUE(verdict_.control && !verdict_.append);
}

TEST_F(LinkWatchdogTest, IdleLanesFollowAControlLaneThatTimesOut) {
  ++link_.control.breaks;
  EXPECT_EQ(TicksToVerdict(), kNever) << "a reset concerns only one connection";
  answers_ = false;
  int tick = 0;
  EXPECT_EQ(TicksToVerdict([&] { link_.control.breaks += ++tick / 7; }), 7);
  EXPECT_TRUE(verdict_.append && verdict_.snapshot && !verdict_.control);
}

TEST_F(LinkWatchdogTest, APeerThatResumesKeepsItsConnections) {
  answers_ = false;
  ASSERT_EQ(TicksToVerdict(), kDeadTicks);
  answers_ = true;
  EXPECT_EQ(TicksToVerdict(), kNever);
}

TEST_F(LinkWatchdogTest, AClosedControlLaneExpectsNoPongs) {
  answers_ = link_.control.open = false;
  link_.append.queued = 100;
  EXPECT_EQ(TicksToVerdict(), kNever);
}

}  // namespace
}  // namespace quorate::server::link_watchdog_test
