#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string_view>
#include <thread>
#include <tuple>
#include <vector>

#include "base/situation.h"
#include "src/memory/account.h"
#include "src/memory/plan.h"

namespace quorate::memory::memory_account_test {

constexpr std::size_t kMebibyte = 1 << 20;

class MemoryAccount : public ::testing::Test {
 protected:
  std::shared_ptr<Account> Open(std::string_view user = "", Port port = Port::kNative) const {
    auto account = std::make_shared<Account>(pool_, port);
    account->SetUser(user);
    return account;
  }
  static Charge Fill(const std::shared_ptr<Account>& account) {
    Charge charge(account);
    while (charge.TryResize(charge.bytes() + 4096)) {
    }
    return charge;
  }
  // Reserves one reply for each of as many new connections as fit.
  std::vector<Charge> ReserveForCrowd(std::size_t bytes, Port port) const {
    std::vector<Charge> crowd;
    while (crowd.emplace_back(Open("", port)).TryReserve(bytes)) {
    }
    crowd.pop_back();
    return crowd;
  }

  std::shared_ptr<Pool> pool_ = std::make_shared<Pool>(64 * kMebibyte);
};

TEST_F(MemoryAccount, TheLargestHolderIsRejectedFirst) {
  const Charge hog = Fill(Open());
  EXPECT_GT(hog.bytes(), 32 * kMebibyte);
  EXPECT_TRUE(Open("", Port::kEtcd)->AskForBuffer(10 * kMebibyte));
  EXPECT_TRUE(Open("user", Port::kEtcd)->AskForBuffer(16 * kMebibyte));
  EXPECT_TRUE(hog.account()->Allows({Purpose::kHolding}));
}

TEST_F(MemoryAccount, RepliesOnTheirWayToAGatewayLeaveRoomForSmallRequests) {
  const Charge reserved(Open("", Port::kEtcd), 56 * kMebibyte);
  const Charge on_the_way(Open(), 20 * kMebibyte);
  EXPECT_FALSE(Open()->AskForBuffer(6'000));
  on_the_way.account()->MarkAsGateway();
  EXPECT_TRUE(Open()->AskForBuffer(6'000));
  EXPECT_FALSE(Charge(Open()).TryReserve(100'000));
}

TEST_F(MemoryAccount, AUserGainsNothingFromMoreConnectionsOrPorts) {
  std::vector<Charge> hogs(100);
  for (std::size_t i = 0; i < hogs.size(); ++i) {
    hogs[i] = Fill(Open("hog", i % 2 == 0 ? Port::kHttp : Port::kNative));
  }
  EXPECT_LE(pool_->used(), 43 * kMebibyte);
  EXPECT_TRUE(Open("other")->AskForBuffer(12 * kMebibyte));
}

TEST_F(MemoryAccount, ConnectionsCountTowardsTheirUsersShare) {
  const Charge sockets(Open("", Port::kSockets), 44 * kMebibyte);
  auto connections = Open();
  connections->SetOverhead(sockets.bytes());
  connections->SetUser("hog");
  const auto hog = Open("hog");
  EXPECT_FALSE(hog->Allows({Purpose::kUserConnections}));
  EXPECT_TRUE(hog->AskForBuffer(1000));
  EXPECT_FALSE(hog->AskForBuffer(kMebibyte));
  EXPECT_TRUE(Open("other")->AskForBuffer(10 * kMebibyte));
  connections.reset();
  EXPECT_TRUE(hog->AskForBuffer(kMebibyte));
}

TEST_F(MemoryAccount, SmallHoldersOutlastManyLargeOnes) {
  std::vector<Charge> hogs(20);
  for (Charge& hog : hogs) hog = Fill(Open());
  const Charge small(Open(), 1000);
  EXPECT_TRUE(small.account()->AskForBuffer(100'000));
  EXPECT_TRUE(small.account()->Allows({Purpose::kHolding}));
  EXPECT_FALSE(hogs.front().account()->Allows({Purpose::kHolding}));
  hogs.front() = {};
  EXPECT_TRUE(hogs[1].account()->Allows({Purpose::kHolding}));
}

TEST_F(MemoryAccount, ACrowdOfNewConnectionsLeavesMemoryToModestHolders) {
  const auto established = Open();
  std::this_thread::sleep_for(Account::kProbation);
  std::vector<Charge> crowd(200);
  for (Charge& charge : crowd) {
    charge = Charge(Open());
    std::ignore = charge.TryResize(kMebibyte);
  }
  EXPECT_FALSE(Open()->AskForBuffer(kMebibyte));
  EXPECT_FALSE(crowd.front().account()->Allows({Purpose::kStalledTransfer, kMebibyte}));

  EXPECT_TRUE(established->Ask({Purpose::kWatch, 1000}));
  EXPECT_FALSE(Open()->Ask({Purpose::kWatch, 100'000}));

  Charge list(established);
  EXPECT_TRUE(list.TryResize(5 * kMebibyte));
  const auto gateway = Open();
  gateway->MarkAsGateway();
  EXPECT_TRUE(gateway->AskForBuffer(4 * kMebibyte)) << "the list can still fetch its pages";
  EXPECT_FALSE(list.TryResize(6 * kMebibyte));
  EXPECT_FALSE(established->IsModest(0));
}

TEST_F(MemoryAccount, ACrowdOfReadersLeavesRoomForTheInputAndSmallerRepliesOfNewcomers) {
  for (const std::size_t reply : {600'000U, 1'000'000U, 2'000'000U}) {
    const std::vector<Charge> readers = ReserveForCrowd(reply, Port::kEtcd);
    EXPECT_LE(pool_->used(), 48 * kMebibyte);
    const Charge waiting(Open(), pool_->State(Port::kNative).Free(kLargeShare));
    pool_->SetAwaited(this, reply);
    for (const Port port : {Port::kNative, Port::kHttp, Port::kEtcd}) {
      EXPECT_TRUE(Open("", port)->AskForBuffer(2 * kMebibyte));
      const std::vector<Charge> newcomers = ReserveForCrowd(300'000, port);
      EXPECT_EQ(newcomers.size(), 9U);
      EXPECT_TRUE(Open("modest", port)->AskForBuffer(5 * kMebibyte));
    }
  }
}

TEST_F(MemoryAccount, TheThreadsOfAPortDoNotOverwriteEachOthersPrecedence) {
  const int one = 0;
  const int other = 0;
  pool_->SetAwaited(&one, 16 * kMebibyte);
  bool woken = false;
  pool_->WakeOnRelease(this, [&woken] { woken = true; });
  pool_->SetAwaited(&other, kMebibyte);
  EXPECT_EQ(pool_->awaited(), 16 * kMebibyte);
  EXPECT_FALSE(woken);
  pool_->SetAwaited(&one, 0);
  EXPECT_EQ(pool_->awaited(), kMebibyte);
  EXPECT_TRUE(woken);
}

TEST_F(MemoryAccount, NewcomersDoNotStarveAWaiterWithPrecedence) {
  Charge draining(Open(), 36 * kMebibyte);
  pool_->SetAwaited(this, 16 * kMebibyte);
  const std::vector<Charge> newcomers = ReserveForCrowd(300'000, Port::kHttp);
  EXPECT_EQ(newcomers.size(), 28U) << "an eighth of the pool";
  draining.Resize(23 * kMebibyte);
  EXPECT_TRUE(ReserveForCrowd(300'000, Port::kHttp).empty());
  draining.Resize(21 * kMebibyte);
  EXPECT_TRUE(Charge(Open()).TryReserve(16 * kMebibyte));
}

TEST_F(MemoryAccount, NeverExceedsThePoolAndReturnsEverything) {
  std::vector<Charge> holders(2'000);
  for (Charge& holder : holders) holder = Fill(Open());
  EXPECT_LE(pool_->used(), 64 * kMebibyte);
  EXPECT_FALSE(holders[30].account()->Allows({Purpose::kHolding}))
      << "small holders have filled the pool";
  holders.front().account()->SetUser("late");
  holders.push_back(holders.front().Split(kMebibyte));
  holders.clear();
  EXPECT_EQ(pool_->used(), 0U);
  EXPECT_TRUE(Open("late")->AskForBuffer(50 * kMebibyte));
}

TEST_F(MemoryAccount, OnlyAskingStartsAProbation) {
  const auto account = Open();
  std::this_thread::sleep_for(Account::kProbation);
  const Claim large{Purpose::kBuffer, 20 * kMebibyte};
  EXPECT_TRUE(account->Allows(large));
  EXPECT_TRUE(account->IsModest(0));
  EXPECT_TRUE(account->Ask(large));
  EXPECT_FALSE(account->IsModest(0));
}

TEST_F(MemoryAccount, TheShortcutForSmallHoldersAgreesWithThePolicy) {
  for (const std::size_t free : {0U, 16U << 10, 128U << 10, 5U << 20}) {
    const Charge others(Open(), 64 * kMebibyte - free);
    for (const Purpose purpose : {Purpose::kBuffer, Purpose::kRequest, Purpose::kReply}) {
      for (const std::size_t bytes : {kTinyBytes, kTinyBytes + 1, kSmallConnectionBytes}) {
        EXPECT_EQ(Open()->Ask({purpose, bytes}), Open()->Allows({purpose, bytes}));
      }
    }
  }
}

TEST_F(MemoryAccount, TheNativeLimitLeavesTheOtherPortsAlone) {
  pool_ = std::make_shared<Pool>(64 * kMebibyte, 8 * kMebibyte);
  EXPECT_FALSE(Open()->AskForBuffer(8 * kMebibyte));
  EXPECT_TRUE(Open("", Port::kHttp)->AskForBuffer(32 * kMebibyte));
}

void EnableAssertions() {
  count_situation = [](const char* /*name*/) {};
}

// Lets a test close an object that is still in use.
template <typename T>
std::shared_ptr<T> Borrow(std::optional<T>& object) {
  return {std::shared_ptr<void>(), &*object};
}

class MemoryBooks : public ::testing::Test {
 protected:
  MemoryBooks() {
    pool_.emplace(64 * kMebibyte);
    account_.emplace(Borrow(pool_), Port::kNative);
    charge_ = Charge(Borrow(account_), kMebibyte);
  }
  void TearDown() override { count_situation = nullptr; }

  std::optional<Pool> pool_;
  std::optional<Account> account_;
  Charge charge_;
};

TEST_F(MemoryBooks, BalanceAfterChangesOfUserAndKind) {
  EnableAssertions();
  account_->SetUser("first");
  account_->MarkAsGateway();
  charge_.Resize(3 * kMebibyte);
  account_->SetUser("second");
  charge_.Split(kMebibyte);
  charge_ = {};
  account_.reset();
  pool_.reset();
}

TEST_F(MemoryBooks, AnAccountThatClosesWithAChargeAborts) {
  EnableAssertions();
  EXPECT_DEATH(account_.reset(), "a closed account holds nothing");
}

TEST_F(MemoryBooks, APoolThatClosesWithAChargeAborts) {
  EnableAssertions();
  EXPECT_DEATH(pool_.reset(), "release all that they have charged");
}

TEST_F(MemoryBooks, APoolThatHasLostAChargeAborts) {
  pool_.emplace(64 * kMebibyte);
  EnableAssertions();
  EXPECT_DEATH(charge_.Resize(0), "include each account");
}

TEST(MemoryPlan, FitsEveryBudget) {
  for (std::uint64_t budget = kMinBudgetBytes; budget < kMebibyte << 20; budget += budget / 7) {
    const Plan plan = MakePlan({.budget = budget}, 0);
    EXPECT_EQ(plan.budget, budget);
    EXPECT_LE(plan.total(), budget);
  }
}

TEST(MemoryPlan, TheDefaultFollowsTheMachineAndMakesRoomForSizeFlags) {
  EXPECT_EQ(MakePlan({}, 8192 * kMebibyte).budget, 6144 * kMebibyte);
  const Plan large_cache = MakePlan({.record_cache = 900 * kMebibyte}, 1024 * kMebibyte);
  EXPECT_EQ(large_cache.record_cache, 900 * kMebibyte);
  EXPECT_EQ(large_cache.budget, large_cache.total());
  const Plan both = MakePlan({.budget = 1024 * kMebibyte, .record_cache = 900 * kMebibyte}, 0);
  EXPECT_GT(both.total(), both.budget);
}

}  // namespace quorate::memory::memory_account_test
