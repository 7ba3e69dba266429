// What a round of expiry removes from a real database, given the renewals that the leader holds.
#include "src/node/expiry/expiry_plan.h"

#include <gtest/gtest.h>

#include "client/common/fnv.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::range_commands::expiry_plan_test {
namespace {

using server::HeldRenewal;

constexpr std::uint64_t kDeadline = 10 * kSecond;  // of everything

HeldRenewal OfKey(const std::string& key, std::uint64_t received_us = kDeadline) {
  return {{.keys = {Fnv1a64(key)}}, received_us};
}

HeldRenewal OfLease(std::uint64_t id, std::uint64_t received_us = kDeadline,
                    const std::string& user = "a") {
  return {{.user = user, .lease = id}, received_us};
}

HeldRenewal OfSession(std::uint64_t id, std::uint64_t received_us = kDeadline,
                      const std::string& user = "a") {
  return {{.user = user, .session = id}, received_us};
}

class ExpiryPlanTest : public RangeCommandTest {
 protected:
  void SetUp() override {
    RangeCommandTest::SetUp();
    SetFeatureVersion(raft::kFeatureVersion);
  }

  void AddKey(const std::string& key, const std::string& value = "") {
    wire::Command put = PutCommand(key, value);
    put.mutable_put()->set_ttl_us(kDeadline);
    Must(put);
  }
  void AddLease(std::uint64_t id, const std::string& key) {
    Must(By("a", GrantCommand(id, kDeadline)));
    Must(By("a", Do({PutOp(key, "", id)})));
  }
  std::uint64_t AddSession(const std::string& key) {
    const raft::Index id = Must(By("a", OpenCommand(kDeadline)));
    wire::Command put = PutCommand(key, "");
    put.mutable_put()->set_attach(true);
    Must(By("a", InSession(id, 1, put)));
    return id;
  }
  static std::string Numbered(std::uint64_t number) { return std::to_string(100'000 + number); }
  void AddKeysAndLeases(std::uint64_t count) {
    for (std::uint64_t id = 1; id <= count; ++id) {
      AddKey(Numbered(id));
      Must(GrantCommand(id, kDeadline));
    }
  }
  void Execute(const server::ExpiryPlan& plan, std::uint64_t clock_us) {
    for (const wire::Command& command : plan.commands) Must(At(clock_us, command));
  }
  // Runs one round, and returns the first keys that remain.
  Names Round(const std::vector<HeldRenewal>& held, std::uint64_t lag_us = 10) {
    Execute(server::PlanExpiry(*db_, kDeadline + lag_us, held, guard_), kDeadline + lag_us);
    return AllKeys();
  }
  void ExpectKeysAndLeases(std::size_t count) {
    EXPECT_EQ(db_->View()->Keys("", "", 10'000).value().size(), count);
    EXPECT_EQ(db_->sessions().leases, count);
  }

  server::DamageGuard guard_;
};

TEST_F(ExpiryPlanTest, OnlyATimelyRenewalSparesAKey) {
  for (const char* key : {"a", "b", "late", "none"}) AddKey(key);
  EXPECT_EQ(
      Round({OfKey("a", kDeadline + 1), OfKey("a"), OfKey("b"), OfKey("late", kDeadline + 1)}),
      (Names{"a", "b"}));
  EXPECT_EQ(Round({}), Names()) << "the renewals have failed";
}

TEST_F(ExpiryPlanTest, OnlyATimelyAndPermittedRenewalSparesALease) {
  Must(AccessOnCommand());
  for (std::uint64_t id = 1; id <= 6; ++id) AddLease(id, "a" + std::to_string(id));
  EXPECT_EQ(Round({OfLease(1, 0, "b"), OfLease(1), OfLease(2, 0, "both"), OfLease(3, kDeadline + 1),
                   OfLease(3, 0, "b"), OfLease(4, 0, "b"), OfLease(5, 0, "reader")}),
            (Names{"a1", "a2"}));
  EXPECT_EQ(Round({}), Names());
}

TEST_F(ExpiryPlanTest, OnlyATimelyRenewalByItsOwnerSparesASession) {
  Must(AccessOnCommand());
  EXPECT_EQ(Round({OfSession(AddSession("a1")), OfSession(AddSession("a2"), kDeadline + 1),
                   OfSession(AddSession("a3"), 0, "both")}),
            Names{"a1"});
  EXPECT_EQ(Round({}), Names());
}

TEST_F(ExpiryPlanTest, NothingIsProposedIfNothingIsDueOrAllIsSpared) {
  AddKey("k");
  AddLease(1, "l");
  const std::vector held = {OfKey("k"), OfLease(1), OfSession(AddSession("s"))};
  for (const auto& plan : {server::PlanExpiry(*db_, kDeadline - 1, {}, guard_),
                           server::PlanExpiry(*db_, kDeadline, held, guard_)}) {
    EXPECT_TRUE(plan.commands.empty());
    EXPECT_FALSE(plan.more);
  }
}

TEST_F(ExpiryPlanTest, MoreThanAStepOfSparedItemsDelaysNoOther) {
  AddKeysAndLeases(1'200);
  std::vector<HeldRenewal> held;
  for (std::uint64_t id = 1; id <= 1'100; ++id) {
    held.insert(held.end(),
                {OfKey(Numbered(id)), OfLease(id), OfSession(Must(OpenCommand(kDeadline)))});
  }
  AddSession("s");
  Round(held);
  ExpectKeysAndLeases(1'100);
  EXPECT_EQ(db_->sessions().open, 1'100U);
}

TEST_F(ExpiryPlanTest, LeasesMayBeNamedInAnyOrder) {
  for (std::uint64_t id = 1; id <= 8; ++id) AddLease(id, "a" + std::to_string(id));
  Must(GrantCommand(9, kDeadline));
  Must(By("a", Do({PutOp("another", "", 3)})));
  wire::Command command;
  for (const std::uint64_t id : {3U, 3U, 6U, 9U, 77U, 0U, 1U, 3U, 5U, 2U, 8U}) {
    command.mutable_expire_leases()->add_id(id);
  }
  Must(At(kDeadline, command));
  EXPECT_EQ(AllKeys(), (Names{"a4", "a7"}));
  EXPECT_EQ(db_->sessions().leases, 2U);
}

TEST_F(ExpiryPlanTest, RoundsGrowWithTheLag) {
  AddKeysAndLeases(4'100);
  EXPECT_TRUE(server::PlanExpiry(*db_, kDeadline, {}, guard_).more);
  Round({});
  ExpectKeysAndLeases(3'100);
  Round({}, kSecond / 4);
  ExpectKeysAndLeases(100);
}

TEST_F(ExpiryPlanTest, RoundsOfLongKeysGrowToo) {
  constexpr std::size_t kKeysPerStep = 256;
  for (std::uint64_t id = 1; id <= 4 * kKeysPerStep + 5; ++id) {
    AddKey(Numbered(id).append(wire::kMaxKeyBytes - Numbered(id).size(), 'k'));
  }
  Round({});
  EXPECT_EQ(Round({}, kSecond / 4).size(), 5U);
}

TEST_F(ExpiryPlanTest, AStepStopsAtItsShareOfTheBytes) {
  for (const char* key : {"a", "b", "c"}) AddKey(key, std::string(100, 'v'));
  server::ExpiryPlan plan = server::PlanExpiry(*db_, kDeadline, {}, guard_);
  plan.commands.at(0).mutable_expire()->set_max_bytes(150);
  Execute(plan, kDeadline);
  EXPECT_EQ(AllKeys(), Names{"c"});
}

}  // namespace
}  // namespace quorate::storage::range_commands::expiry_plan_test
