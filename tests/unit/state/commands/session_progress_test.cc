// The limits on cached results never block the commands that free those results.
#include <gtest/gtest.h>

#include "client/proto/limits.h"
#include "storage/state/commands/features.h"
#include "storage/state/commands/sessions/session_usage.h"
#include "tests/unit/state/storage_command_test.h"

namespace quorate::storage::session_progress_test {
namespace {

constexpr std::size_t kValueBytes = 1'000'000;

class SessionProgress : public CommandTest {
 protected:
  void Begin(std::uint32_t version, std::size_t value_bytes = kValueBytes) {
    SetFeatureVersion(version);
    id_ = Apply(OpenCommand(wire::kMaxSessionTtlUs)).index;
    Apply(PutCommand("k", std::string(value_bytes, 'v')));
  }
  Applied Fetch(std::uint64_t seq, std::uint64_t acked_below = 0) {
    wire::Command command;
    command.mutable_transaction()->add_then()->set_get("k");
    wire::SessionRef& ref = *command.mutable_session();
    ref.set_id(id_);
    ref.set_seq(seq);
    ref.set_acked_below(acked_below);
    ref.set_reports_received(reports_);
    return Apply(command);
  }
  // Returns the number of writes that were executed.
  std::uint64_t FillFrom(std::uint64_t first) {
    std::uint64_t count = 0;
    while (Fetch(first + count).outcome == Outcome::kDone) ++count;
    return count;
  }
  void Report(const std::vector<std::uint64_t>& received) {
    wire::Command command;
    command.mutable_keep_session()->set_id(id_);
    command.mutable_keep_session()->mutable_received()->Add(received.begin(), received.end());
    EXPECT_EQ(OutcomeOf(command), Outcome::kDone);
  }

  std::uint64_t id_ = 0;
  bool reports_ = false;
};

TEST_F(SessionProgress, OnlyTheOldestWritePassesEitherLimit) {
  for (const std::size_t bytes : {kValueBytes, std::size_t{1}}) {
    Begin(feature::kMixedWrites, bytes);
    EXPECT_EQ(FillFrom(3), bytes == 1 ? wire::kMaxSessionPending : 5);
    EXPECT_EQ(Fetch(1).outcome, Outcome::kDone);
    Restart();
    const std::uint64_t held = db_->sessions().response_bytes;
    EXPECT_EQ(Fetch(2).outcome, Outcome::kTooManyPending);
    EXPECT_EQ(Fetch(2, 2).outcome, Outcome::kDone);
    EXPECT_EQ(db_->sessions().response_bytes, held);
  }
}

TEST_F(SessionProgress, AReportedResultIsFreedAndItsWriteIsNotRepeated) {
  Begin(feature::kMixedWrites);
  ASSERT_EQ(FillFrom(2), 5U);
  Report({1, 3, 3, 4, 99});
  const std::uint64_t held = db_->sessions().response_bytes;
  Restart();
  EXPECT_EQ(db_->sessions().response_bytes, held);
  EXPECT_EQ(Fetch(3).outcome, Outcome::kSessionSeqGone);
  EXPECT_GT(Fetch(2).result.size(), kValueBytes);
  EXPECT_EQ(FillFrom(7), 2U);
  EXPECT_EQ(Fetch(1).outcome, Outcome::kDone);
}

TEST_F(SessionProgress, ASessionThatReportsBorrowsAQuarterOfTheCache) {
  reports_ = true;
  Begin(feature::kMixedWrites);
  EXPECT_EQ(FillFrom(2), kMaxTotalResponseBytes / 4 / kValueBytes + 1);
}

TEST_F(SessionProgress, OlderLogsReplayUnchanged) {
  reports_ = true;
  Begin(feature::kMixedWrites - 1);
  EXPECT_EQ(FillFrom(2), 5U);
  Report({2, 3});
  EXPECT_GT(Fetch(2).result.size(), kValueBytes);
  EXPECT_EQ(Fetch(1).outcome, Outcome::kTooManyPending);
}

// Returns the number of results that the user's oldest writes could add.
int Exhaust(SessionUsage& usage, const std::string& user, Share share, std::size_t session_bytes) {
  const auto account = usage.AddSession(user, 0);
  int results = 0;
  for (; usage.MayCacheOldestResponse(account, share, session_bytes); ++results) {
    usage.AddResponseBytes(account, kValueBytes);
  }
  return results;
}

TEST(ResponseReserve, IdleSessionsLeaveSomeForBlockedOnes) {
  for (const Share share : {Share::kLimited, Share::kUnlimited}) {
    SessionUsage usage;
    for (const char* user : {"a", "b", "c", "d"}) Exhaust(usage, user, share, 0);
    EXPECT_GT(Exhaust(usage, "b", Share::kLimited, kValueBytes), 0);
    EXPECT_GT(Exhaust(usage, "a", Share::kUnlimited, kValueBytes), 0);
    EXPECT_LT(usage.response_bytes(), kMaxTotalResponseBytes + kResponseReserveBytes + kValueBytes);
  }
}

TEST(ResponseReserve, UsersLeaveSomeForEachOtherAndForAdministrators) {
  SessionUsage usage;
  Exhaust(usage, "greedy", Share::kLimited, kValueBytes);
  EXPECT_TRUE(usage.MayCacheResponse(usage.AddSession("other", 0), Share::kLimited));
  for (int user = 0; user < 100; ++user) {
    Exhaust(usage, std::to_string(user), Share::kLimited, kValueBytes);
  }
  EXPECT_GT(Exhaust(usage, "root", Share::kUnlimited, 0), 0);
}

}  // namespace
}  // namespace quorate::storage::session_progress_test
