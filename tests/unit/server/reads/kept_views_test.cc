#include "src/server/reads/kept_views.h"

#include <gtest/gtest.h>

#include "tests/unit/state/range_command_test.h"

namespace quorate::server::kept_views_test {
namespace {

constexpr raft::Time kStart{0};

struct Caller : Client {
  Caller(const std::string& user_name, bool of_member) {
    user = user_name;
    is_gateway = true;
    memory = std::make_shared<memory::Account>(std::make_shared<memory::Pool>(1 << 20),
                                               memory::Port::kNative);
    if (of_member) memory->MarkAsGateway();
  }
  void Close(const wire::Error& /*why*/) override {}
};

TEST(KeptViews, BelongToTheGatewaysOfOneUser) {
  KeptViews views;
  views.Keep(Caller("a", /*of_member=*/true), 7, {}, kStart);
  EXPECT_NE(views.Find(Caller("a", /*of_member=*/true), 7, kStart), nullptr);
  EXPECT_EQ(views.Find(Caller("b", /*of_member=*/true), 7, kStart), nullptr);
  EXPECT_EQ(views.Find(Caller("a", /*of_member=*/false), 7, kStart), nullptr);
}

TEST(KeptViews, AreLimitedInNumberAndIdleTime) {
  const Caller gateway("", /*of_member=*/true);
  KeptViews views;
  for (raft::Index write = 1; write <= KeptViews::kMaxViews + 1; ++write) {
    views.Keep(gateway, write, {}, kStart);
  }
  EXPECT_EQ(views.Find(gateway, 1, kStart), nullptr);
  EXPECT_NE(views.Find(gateway, 2, KeptViews::kMaxIdle), nullptr);
  const raft::Time later = 2 * KeptViews::kMaxIdle;
  views.Sweep(later);
  EXPECT_NE(views.Find(gateway, 2, later), nullptr);
  EXPECT_EQ(views.Find(gateway, 3, later), nullptr);
}

using KeptViewTest = storage::range_commands::RangeCommandTest;

TEST_F(KeptViewTest, IsReadableUnlessTheChangesWereRemovedBeforeIt) {
  Must(storage::range_commands::HistoryOnCommand("h"));
  const raft::Index before = Must(storage::PutCommand("h", "value"));
  Must(storage::DeleteCommand("h"));
  const KeptView prompt{nullptr, db_->View(), std::nullopt};
  Must(storage::PutCommand("h", "later"));
  wire::Command command;
  command.mutable_compact_history();
  Must(command);
  const KeptView compacted{nullptr, db_->View(), before};
  const KeptView uncertain{nullptr, db_->View(), std::nullopt};
  command.mutable_maintain_history();
  const raft::Index last = Must(command);
  const KeptView removed{nullptr, db_->View(), before};

  for (const KeptView* kept : {&prompt, &compacted}) {
    EXPECT_TRUE(kept->CanRead("h", "i", before).value());
    const auto past = storage::GetAsOf(*kept->view, "h", before);
    EXPECT_EQ(past.value().record.value_or(storage::Record()).value, "value");
    EXPECT_FALSE(kept->CanRead("h", "z", before).value());
    EXPECT_FALSE(kept->CanRead("h", "i", last).value());
  }
  EXPECT_FALSE(uncertain.CanRead("h", "i", before).value());
  EXPECT_FALSE(removed.CanRead("h", "i", before).value());
}

}  // namespace
}  // namespace quorate::server::kept_views_test
