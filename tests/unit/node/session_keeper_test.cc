// The leader's clock, and when it proposes the end of sessions and of keys with a time to live.
#include "src/node/expiry/session_keeper.h"

#include <gtest/gtest.h>

#include "client/proto/wire.pb.h"
#include "src/node/expiry/expiry_plan.h"

namespace quorate::server::session_keeper_test {
namespace {

constexpr raft::Time At(std::int64_t micros) {
  return raft::Time{micros};
}

wire::Command Parse(const Bytes& command) {
  wire::Command parsed;
  EXPECT_TRUE(parsed.ParseFromString(std::string(command.view())));
  return parsed;
}

ExpiryPlan Ending(const std::vector<std::uint64_t>& sessions, bool keys = false) {
  ExpiryPlan plan{.more = keys};
  if (keys) plan.commands.emplace_back().mutable_expire();
  wire::EndSessions& end = *plan.commands.emplace_back().mutable_end_sessions();
  for (const std::uint64_t id : sessions) end.add_id(id);
  return plan;
}

TEST(SessionKeeper, StampsOnlyWhileItLeadsAndNeverFast) {
  SessionKeeper keeper;
  EXPECT_EQ(keeper.Stamp(0, At(5)), 0U);
  EXPECT_EQ(keeper.Stamp(3, At(5)), 0U) << "no entry of its term is applied yet";
  keeper.Lead(3, 1'000, At(1'000'000));
  EXPECT_EQ(keeper.Stamp(3, At(1'000'000)), 1'000U);
  EXPECT_EQ(keeper.Stamp(3, At(3'000'000)), 1'000U + 1'998'000U) << "less what it may be fast by";
  EXPECT_EQ(keeper.Stamp(3, At(1'000'001)), 1'000U) << "rounded down";
  EXPECT_EQ(keeper.Stamp(3, At(999'999)), 1'000U);
  keeper.Lead(3, 5'000'000, At(3'000'000));
  EXPECT_EQ(keeper.Stamp(3, At(3'000'000)), 1'999'000U) << "only the first entry counts";
  EXPECT_EQ(keeper.Stamp(0, At(3'000'000)), 0U);
  EXPECT_EQ(keeper.Stamp(4, At(3'000'000)), 0U);
  keeper.Lead(5, 2'000'000, At(9'000'000));
  EXPECT_EQ(keeper.Stamp(5, At(9'000'000)), 2'000'000U) << "no time between leaders counts";
}

TEST(SessionKeeper, TheClockStandsStillWhileTheClusterIsFrozen) {
  SessionKeeper keeper;
  const storage::SessionStats keys{.clock_us = 999'000, .deadlines = true};
  keeper.Lead(3, 0, At(0));
  for (std::int64_t at = 1'000'000; at < 60'000'000; at += 250'000) {
    ASSERT_TRUE(keeper.Look(3, keys, At(at), /*frozen=*/true));
    EXPECT_TRUE(keeper.Propose(3, {}, keys, At(at)).empty());
    EXPECT_EQ(keeper.Stamp(3, At(at + 100'000)), 999'000U);
  }
  ASSERT_TRUE(keeper.Look(3, keys, At(60'000'000)));
  EXPECT_EQ(keeper.Propose(3, {}, keys, At(60'000'100)).size(), 1U) << "followers learn of the thaw";
  EXPECT_EQ(keeper.Stamp(3, At(61'000'000)), 1'998'000U);
}

TEST(SessionKeeper, TheClockStandsStillWhileDisksAreFull) {
  SessionKeeper keeper;
  const storage::SessionStats open{.open = 1};
  keeper.Lead(3, 0, At(0));
  const auto try_to_stamp = [&](std::int64_t at, bool disk_full) {
    ASSERT_TRUE(keeper.Look(3, open, At(at)));
    ASSERT_EQ(keeper.Propose(3, {}, open, At(at)).size(), 1U);
    keeper.NoteDiskFull(disk_full);
    keeper.Proposed(!disk_full, open, At(at));
  };
  for (std::int64_t at = 1'500'000; at < 60'000'000; at += 500'000) try_to_stamp(at, true);
  try_to_stamp(60'000'000, false);
  try_to_stamp(60'000'000, false);
  EXPECT_EQ(keeper.Stamp(3, At(61'000'000)), 2'997'000U);
}

TEST(SessionKeeper, ALeapOfTheClockCountsTwoSecondsAtMost) {
  SessionKeeper keeper;
  keeper.Lead(3, 0, At(0));
  EXPECT_EQ(keeper.Stamp(3, At(60'000'000)), 1'998'000U) << "before the next look";
  keeper.Look(3, {}, At(60'000'000));
  EXPECT_EQ(keeper.Stamp(3, At(60'000'000)), 1'998'000U);
  EXPECT_EQ(keeper.Stamp(3, At(61'000'000)), 2'997'000U) << "it goes on from there";
}

TEST(SessionKeeper, AStampIsAFieldOfTheCommand) {
  wire::Command command;
  command.mutable_put()->set_key("k");
  command.mutable_session()->set_id(7);
  EXPECT_EQ(EncodeStamp(0), "");
  const Bytes stamped = Bytes::Copy(command.SerializeAsString() + EncodeStamp(0x0102030405060708));
  command.set_stamp_us(0x0102030405060708);
  EXPECT_EQ(Parse(stamped).SerializeAsString(), command.SerializeAsString());
}

TEST(SessionKeeper, LooksWhileThereAreSessionsAndProposesOneAtATime) {
  SessionKeeper keeper;
  EXPECT_EQ(keeper.NextLook(), raft::Time::max());
  keeper.Lead(2, 0, At(0));
  EXPECT_EQ(keeper.NextLook(), At(0));
  EXPECT_FALSE(keeper.Look(2, {}, At(0))) << "no sessions";
  EXPECT_EQ(keeper.NextLook(), At(0) + SessionKeeper::kLookEvery);
  const storage::SessionStats open{.open = 1, .ending = 0, .clock_us = 0};
  ASSERT_TRUE(keeper.Look(2, open, At(300'000)));
  EXPECT_FALSE(keeper.Look(2, open, At(600'000))) << "it has asked";
  EXPECT_TRUE(keeper.Propose(2, {}, open, At(600'000)).empty())
      << "nobody is due, the clock is recent";
  ASSERT_TRUE(keeper.Look(2, open, At(1'500'000)));
  const auto silent = keeper.Propose(2, {}, open, At(1'500'000));
  ASSERT_EQ(silent.size(), 1U);
  EXPECT_EQ(Parse(silent[0]).stamp_us(), 1'498'500U);
  EXPECT_EQ(Parse(silent[0]).end_sessions().id_size(), 0);
  EXPECT_FALSE(keeper.Look(2, open, At(2'000'000))) << "one is in flight";
  keeper.Proposed(/*executed=*/true, open, At(2'000'000));
  ASSERT_TRUE(keeper.Look(2, open, At(2'100'000)));
  const auto due =
      keeper.Propose(2, Ending({7, 9}), {.open = 2, .clock_us = 2'000'000}, At(2'100'000));
  ASSERT_EQ(due.size(), 1U);
  EXPECT_EQ(Parse(due[0]).end_sessions().id_size(), 2);
  const storage::SessionStats ending{.open = 0, .ending = 1, .clock_us = 2'000'000};
  keeper.Proposed(/*executed=*/true, ending, At(2'150'000));
  EXPECT_EQ(keeper.NextLook(), At(2'150'000)) << "keys are left: it goes on at once";
  ASSERT_TRUE(keeper.Look(2, ending, At(2'150'000)));
  EXPECT_EQ(keeper.Propose(2, Ending({9}), ending, At(2'150'000)).size(), 1U);
  keeper.Proposed(/*executed=*/false, ending, At(2'160'000));
  EXPECT_EQ(keeper.NextLook(), At(2'150'000) + SessionKeeper::kLookEvery) << "refused: not at once";
  EXPECT_FALSE(keeper.Look(0, open, At(3'000'000)));
  EXPECT_EQ(keeper.NextLook(), raft::Time::max()) << "until it leads again";
}

TEST(SessionKeeper, WorkThatWaitsForARepairStartsNoRound) {
  SessionKeeper keeper;
  keeper.Lead(2, 0, At(0));
  const storage::SessionStats unfinished{.ending = 1, .history_backlog = true};
  ASSERT_TRUE(keeper.Look(2, unfinished, At(1'500'000)));
  ASSERT_EQ(keeper.Propose(2, {.defers = true}, unfinished, At(1'500'000)).size(), 1U);
  keeper.Proposed(/*executed=*/true, unfinished, At(1'510'000));
  EXPECT_EQ(keeper.NextLook(), At(1'500'000) + SessionKeeper::kLookEvery);
}

TEST(SessionKeeper, ProposesTheEndOfKeysBesideThatOfSessions) {
  SessionKeeper keeper;
  keeper.Lead(2, 0, At(0));
  const storage::SessionStats keys{.clock_us = 0, .deadlines = true};
  for (std::int64_t at = 0; at < 9'000'000; at += 1'000'000) keeper.Look(2, {}, At(at));
  ASSERT_TRUE(keeper.Look(2, keys, At(9'000'000)));
  const storage::SessionStats stamped{.clock_us = 8'500'000, .deadlines = true};
  EXPECT_TRUE(keeper.Propose(2, {}, stamped, At(9'000'000)).empty()) << "it writes little for them";
  ASSERT_TRUE(keeper.Look(2, keys, At(10'100'000)));
  const auto silent = keeper.Propose(2, {}, stamped, At(10'100'000));
  ASSERT_EQ(silent.size(), 1U);
  EXPECT_TRUE(Parse(silent[0]).has_end_sessions()) << "no key is due";
  keeper.Proposed(/*executed=*/true, keys, At(10'150'000));
  EXPECT_GT(keeper.NextLook(), At(10'150'000));
  ASSERT_TRUE(keeper.Look(2, keys, At(11'000'000)));
  const auto both = keeper.Propose(2, Ending({7}, /*keys=*/true), keys, At(11'000'000));
  ASSERT_EQ(both.size(), 2U);
  EXPECT_TRUE(Parse(both[0]).has_expire());
  EXPECT_EQ(Parse(both[0]).stamp_us(), 10'989'000U);
  EXPECT_EQ(Parse(both[1]).end_sessions().id_size(), 1);
  keeper.Proposed(/*executed=*/true, keys, At(11'100'000));
  EXPECT_EQ(keeper.NextLook(), At(11'100'000)) << "more may be due";
  EXPECT_FALSE(keeper.Look(2, keys, At(11'100'000))) << "the other one is in flight";
  keeper.Proposed(/*executed=*/true, keys, At(11'200'000));
  EXPECT_TRUE(keeper.Look(2, keys, At(11'200'000)));
}

TEST(SessionKeeper, EveryMemberKnowsAboutWhatTheClockShows) {
  SessionKeeper keeper;
  EXPECT_EQ(keeper.Guess(0, At(5'000'000)), 0U) << "it has heard of none";
  keeper.Hear(7'000'000, At(1'000'000));
  keeper.Hear(7'000'000, At(2'000'000));  // another entry, without a stamp
  EXPECT_EQ(keeper.Guess(7'000'000, At(3'000'000)), 8'998'000U);
  EXPECT_EQ(keeper.Guess(9'000'000, At(3'000'000)), 9'000'000U) << "of a snapshot";
}

TEST(SessionKeeper, WhatAnEarlierTermAskedForIsForgotten) {
  SessionKeeper keeper;
  const storage::SessionStats open{.open = 1, .ending = 0, .clock_us = 0};
  keeper.Lead(2, 0, At(0));
  ASSERT_TRUE(keeper.Look(2, open, At(0)));
  keeper.Lead(4, 0, At(1));
  EXPECT_TRUE(keeper.Propose(0, Ending({1}), open, At(2)).empty());
  EXPECT_TRUE(keeper.Look(4, open, At(3)));
}

}  // namespace
}  // namespace quorate::server::session_keeper_test
