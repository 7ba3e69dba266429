// Which writes are admitted, and how fast, when the storage engine is behind or full.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"
#include "src/node/write/write_throttle.h"
#include "src/server/protocol/command_traits.h"
#include "src/server/protocol/command_validation.h"
#include "src/server/protocol/database_growth.h"
#include "src/server/protocol/operations.h"
#include "src/server/protocol/session_memory.h"
#include "storage/state/env/apply_throttle.h"
#include "storage/state/state_machine.h"

namespace quorate::server::write_admission_test {
namespace {

using storage::ApplyThrottle;
using Tickets = std::vector<std::uint64_t>;

constexpr std::uint64_t kTable = 64 << 20;

Tickets TicketsOf(const std::vector<Proposal>& proposals) {
  Tickets tickets;
  for (const Proposal& one : proposals) tickets.push_back(one.ticket);
  return tickets;
}

TEST(GuardKeyTest, ItHasTheLimitOfAKeyAndDoesNotCountAsPartOfATransaction) {
  wire::Command command;
  wire::Put& put = *command.mutable_transaction()->add_then()->mutable_put();
  put.set_key("k");
  command.mutable_session()->set_id(1);
  command.mutable_session()->set_seq(1);
  put.mutable_value()->resize(wire::kMaxTransactionBytes / 2);
  put.mutable_value()->append(wire::kMaxTransactionBytes - command.ByteSizeLong(), 'v');
  ASSERT_EQ(command.ByteSizeLong(), wire::kMaxTransactionBytes);
  std::string& guard = *command.mutable_session()->mutable_guard_key();
  guard.assign(wire::kMaxKeyBytes, 'g');
  EXPECT_TRUE(ValidateCommand(command, command.SerializeAsString()));
  guard.push_back('g');
  EXPECT_EQ(ValidateCommand(command, command.SerializeAsString()).error().code(), wire::TOO_LARGE);
}

TEST(WritePaceTest, NothingIsDelayedWhileTheEngineKeepsUp) {
  const ApplyThrottle pace(kTable, kTable - 1, storage::kSlowdownFiles - 1);
  EXPECT_EQ(pace.pressure(), 0);
  EXPECT_EQ(pace.Delay(1 << 20).count(), 0);
}

TEST(WritePaceTest, TheDelayGrowsGraduallyAndIsBounded) {
  ApplyThrottle::Seconds before{0};
  for (std::int64_t files = storage::kSlowdownFiles; files <= storage::kMaxFiles; ++files) {
    const ApplyThrottle::Seconds delay = ApplyThrottle(kTable, 0, files).Delay(64 << 10);
    EXPECT_GT(delay, before);
    before = delay;
  }
  EXPECT_EQ(before, ApplyThrottle::kMaxDelay);
  EXPECT_EQ(ApplyThrottle(kTable, 0, 100).pressure(), 1);
}

// Clients that write as fast as they are admitted, while the previous table's flush never ends.
TEST(WritePaceTest, TheReserveOutlastsAFlushOfHalfAMinute) {
  ApplyThrottle::Seconds elapsed{0};
  for (std::uint64_t bytes = kTable + 1; bytes < ApplyThrottle::HardLimit(kTable);) {
    const ApplyThrottle pace(kTable, bytes, 0);
    const std::uint64_t batch = WriteThrottle::Budget(pace.pressure(), 0);
    bytes += batch;
    elapsed += pace.Delay(batch);
  }
  EXPECT_GT(elapsed.count(), 30);
}

TEST(WriteThrottleTest, WritesWaitInOrderWhileKeepAlivesAndOwnCommandsPass) {
  WriteThrottle throttle;
  Proposals proposals;
  proposals.Add({.ticket = 1}, "first put");
  proposals.Add({.ticket = 2}, "second put");
  proposals.Add({.ticket = 3, .adds_data = false}, "delete");
  proposals.Add({.ticket = 4, .adds_data = false, .accepted_when_frozen = true}, "keep-alive");
  proposals.Add({.ticket = Proposal::kNoClient, .adds_data = false}, "expire");
  EXPECT_TRUE(throttle.Admit(proposals, 0, raft::Time(0)).empty());
  EXPECT_EQ(TicketsOf(proposals.all()), (Tickets{4, Proposal::kNoClient}));

  proposals.Clear();
  throttle.Admit(proposals, 1, raft::Time(1));
  EXPECT_EQ(TicketsOf(proposals.all()), Tickets{1}) << "a write larger than the budget passes";
  EXPECT_EQ(proposals.Commands().front().view(), "first put");

  proposals.Clear();
  proposals.Add({.ticket = 5}, "third put");
  throttle.Admit(proposals, WriteThrottle::kUnlimited, raft::Time(2));
  EXPECT_EQ(TicketsOf(proposals.all()), (Tickets{2, 3, 5}));
  EXPECT_TRUE(throttle.empty());
}

TEST(WriteThrottleTest, AWriteThatWaitsTooLongIsRejected) {
  WriteThrottle throttle;
  Proposals proposals;
  proposals.Add({.ticket = 1}, "put");
  throttle.Admit(proposals, 0, raft::Time(0));
  proposals.Add({.ticket = 2}, "put");
  const raft::Time late = raft::Time(1) + WriteThrottle::kMaxWait;
  EXPECT_EQ(TicketsOf(throttle.Admit(proposals, 0, late)), Tickets{1});
  EXPECT_TRUE(proposals.all().empty());
  EXPECT_FALSE(throttle.empty());
}

TEST(WriteThrottleTest, AnEmptyBacklogAlwaysAdmitsSomething) {
  EXPECT_GT(WriteThrottle::Budget(1, 0), 0);
  EXPECT_EQ(WriteThrottle::Budget(1, 1 << 20), 0);
  EXPECT_EQ(WriteThrottle::Budget(0, 1 << 30), WriteThrottle::kUnlimited);
}

TEST(MayGrowDatabaseTest, ATransactionIsJudgedByBothBranches) {
  wire::Command command;
  wire::Transaction& transaction = *command.mutable_transaction();
  transaction.add_compare()->set_key("k");
  transaction.add_then()->mutable_delete_()->set_key("k");
  transaction.add_otherwise()->set_get("k");
  EXPECT_FALSE(MayGrowDatabase(command));
  transaction.add_otherwise()->mutable_increment()->set_key("k");
  EXPECT_TRUE(MayGrowDatabase(command));
  transaction.clear_otherwise();
  transaction.add_then()->mutable_put()->set_key("k");
  EXPECT_TRUE(MayGrowDatabase(command));
}

TEST(MayGrowDatabaseTest, SingleWritesAreJudgedByContent) {
  wire::Command command;
  command.mutable_put()->set_key("k");
  EXPECT_TRUE(MayGrowDatabase(command));
  command.mutable_delete_()->set_key("k");
  EXPECT_FALSE(MayGrowDatabase(command));
  command.mutable_touch()->set_key("k");
  EXPECT_FALSE(MayGrowDatabase(command));
  command.mutable_touch()->set_ttl_us(1'000'000);
  EXPECT_FALSE(MayGrowDatabase(command)) << "a key that is being renewed must not expire";
  wire::CompareAndSet& set = *command.mutable_compare_and_set();
  set.set_mod_index(0);
  EXPECT_TRUE(MayGrowDatabase(command));
  set.set_expected_value("old");
  set.set_value("new");
  EXPECT_FALSE(MayGrowDatabase(command));
  set.set_value("longer");
  EXPECT_TRUE(MayGrowDatabase(command));
}

TEST(MayGrowDatabaseTest, ACompareAndSetNeedsTheReserveAndNoHistory) {
  wire::Command command;
  command.mutable_compare_and_set()->set_key("h/k");
  command.mutable_compare_and_set()->set_expected_value("old");
  EXPECT_TRUE(MayGrowDatabase(command, {.enabled = true, .prefix = "h/"}));
  EXPECT_FALSE(MayGrowDatabase(command, {.enabled = true, .prefix = "other/"}));
  EXPECT_FALSE(MayGrowDatabase(command, {}, {.reserve_bytes = 100, .grown_bytes = 100}));
  EXPECT_TRUE(MayGrowDatabase(command, {}, {.reserve_bytes = 100, .grown_bytes = 101}));
}

// How many unacknowledged copies of the command one session may have, up to 1,000.
std::uint64_t CopiesInASession(wire::Command command, std::uint64_t response_bytes) {
  for (std::uint64_t copies = 0; copies < 1'000; ++copies) {
    command.mutable_session()->set_seq(copies + 1);
    if (MayGrowDatabase(command, {}, {.reserve_bytes = 100, .response_bytes = response_bytes})) {
      return copies;
    }
  }
  return 1'000;
}

TEST(MayGrowDatabaseTest, CachedValuesNeedTheReserve) {
  std::vector<wire::Command> commands(6);
  commands[0].mutable_delete_()->set_return_previous(true);
  commands[1].mutable_transaction()->add_otherwise()->set_get("k");
  commands[2].mutable_transaction()->add_then()->mutable_delete_()->set_return_previous(true);
  commands[3].mutable_range_transaction()->add_then()->mutable_read();
  commands[4].mutable_range_transaction()->add_then()->mutable_delete_()->set_return_previous(true);
  commands[5].mutable_range_transaction()->add_then()->mutable_transaction();
  const ReserveUse used_up{.reserve_bytes = 100, .response_bytes = 101};
  for (wire::Command& command : commands) {
    EXPECT_EQ(CopiesInASession(command, 100), 1'000U);
    EXPECT_EQ(CopiesInASession(command, 101), 0U);
    EXPECT_FALSE(MayGrowDatabase(command, {}, used_up)) << "only a session stores the response";
    command.mutable_opening();
    EXPECT_TRUE(MayGrowDatabase(command, {}, used_up));
  }
}

TEST(MayGrowDatabaseTest, ASessionCanAlwaysDeleteAndRenew) {
  wire::Command command;
  command.mutable_touch();
  EXPECT_EQ(CopiesInASession(command, 800), 1'000U);
  EXPECT_EQ(CopiesInASession(command, 801), 64U);
  command.mutable_transaction()->add_then()->mutable_touch();
  EXPECT_EQ(CopiesInASession(command, 101), 32U);
  command.mutable_delete_range();
  EXPECT_EQ(CopiesInASession(command, 101), 1U);
  command.mutable_session()->set_seq(7);
  command.mutable_session()->set_acked_below(7);
  EXPECT_FALSE(MayGrowDatabase(command, {}, {.response_bytes = 1 << 30}));
}

TEST(MayGrowDatabaseTest, TheLargestHolderOfResponsesLeavesHalfTheReserve) {
  const auto copies = [](std::uint64_t total, std::uint64_t own) {
    wire::Command command;
    command.mutable_delete_()->set_return_previous(true);
    return CopiesInASession(command, ChargedResponseBytes(total, {{own, 0}, 500}));
  };
  EXPECT_EQ(copies(550, 500), 0U);
  EXPECT_EQ(copies(550, 10), 1'000U);
  EXPECT_EQ(copies(551, 0), 0U) << "new sessions must not add without limit";
}

TEST(SessionMemoryTest, RejectsTheLargestHolderFirst) {
  const auto admits = [](std::uint64_t seq, std::uint64_t held, bool by_user) {
    wire::SessionRef session;
    session.set_seq(seq);
    session.set_acked_below(10);
    return ValidateSessionMemory(session, {16 << 20, 12 << 20, held, by_user}).has_value();
  };
  for (const bool by_user : {false, true}) {
    EXPECT_TRUE(admits(500, 50'000, by_user));
    EXPECT_FALSE(admits(500, 11 << 20, by_user));
    EXPECT_EQ(admits(11, 11 << 20, by_user), !by_user);
    EXPECT_TRUE(admits(10, 11 << 20, by_user));
  }
}

}  // namespace
}  // namespace quorate::server::write_admission_test
