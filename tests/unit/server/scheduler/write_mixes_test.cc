// Mixes of cheap and expensive writes share their allowances, within the same bounds on work.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <random>
#include <vector>

#include "tests/unit/server/scheduler/model_leader.h"

namespace quorate::server::write_mixes_test {
namespace {

constexpr WriteDemand kCheap{.fixed = 8, .allowance = 160};
constexpr WriteDemand kRange{.fixed = 8, .allowance = 384, .has_range = true};
constexpr std::uint64_t kMegabyte = 7'840;  // the price of reading one

struct Mix {
  std::uint64_t senders;
  bool ordered;
  WriteDemand demand;  // of the expensive writes
  std::uint64_t need;
  std::uint64_t one_in;
};

// Each mix needs about half of the ceiling, at 100 writes per round trip.
std::vector<Mix> Mixes() {
  std::vector<Mix> mixes;
  for (const std::uint64_t senders : {1, 8, 200}) {
    for (const bool ordered : {false, true}) {
      for (const std::uint64_t need : {kMegabyte / 2, kMegabyte, 2 * kMegabyte}) {
        mixes.push_back({senders, ordered, kCheap, need, need / 480});
        mixes.push_back({senders, ordered, kRange, need, need / 480});
      }
    }
  }
  return mixes;
}

// True if a stream of the mix builds no backlog, and logs few writes twice.
bool KeepsUp(const Mix& mix) {
  ModelLeader leader;
  std::mt19937 random(1);
  for (int round = 0; round < 40; ++round) {
    for (int i = 0; i < 100; ++i) {
      const bool expensive = random() % mix.one_in == 0;
      leader.Add({random() % mix.senders, 0, mix.ordered}, 1, expensive ? mix.demand : kCheap,
                 expensive ? mix.need : 24);
    }
    leader.Commit();
  }
  return leader.RoundTrips() <= 6 && 2 * leader.entries <= 3 * leader.needs.size();
}

TEST(WriteMixes, StreamsBelowTheCeilingKeepUp) {
  for (const Mix& mix : Mixes()) {
    EXPECT_TRUE(KeepsUp(mix)) << mix.senders << " senders, ordered " << mix.ordered << ", need "
                              << mix.need << ", range " << mix.demand.has_range;
  }
}

TEST(WriteMixes, ABurstWithRareLargeValuesTakesFewRoundTrips) {
  for (const WriteDemand& cheap : {kCheap, WriteDemand{.fixed = 8}}) {
    ModelLeader leader;
    for (int i = 0; i < 40; ++i) {
      leader.Add({1}, 24, cheap, 0);
      leader.Add({1}, 1, kCheap, kMegabyte);
    }
    EXPECT_LE(leader.RoundTrips(), 5);
    EXPECT_LE(leader.entries, 1'500U);
  }
}

TEST(WriteMixes, ALongChainCannotSaveUpForABulkWrite) {
  ModelLeader leader;
  leader.Add({1}, 2'000, kCheap);
  leader.Add({1}, 1, kCheap, 200'000);
  EXPECT_EQ(leader.Commit().size(), 2'000U);
  EXPECT_EQ(leader.scheduler.ExpenseOf(2'000), WriteScheduler::Expense::kBulk);
}

TEST(WriteMixes, OnlyASenderWhoseCarriedWorkKeepsTheApplierBusyIsPaced) {
  using namespace std::chrono_literals;
  const WriteSender heavy{.connection = 1, .user = "guest"};
  const WriteSender light{.connection = 2, .user = "shop"};
  ModelLeader leader;
  leader.scheduler.SetOpenLanes({.overrun = false});
  for (const WriteSender& sender : {heavy, light}) {
    leader.Add(sender, 100, kCheap);
    leader.scheduler.Finish(leader.log.back().ticket,
                            {kMegabyte, kMegabyte, kMegabyte, 0, sender == heavy ? 200ms : 2ms},
                            1h);
    leader.scheduler.FinishAll();
  }
  const auto starts = [&](const WriteSender& sender, const WriteDemand& demand = kCheap) {
    leader.Add(sender, 1, demand);
    return leader.LastIsInLog();
  };
  EXPECT_TRUE(starts(light));
  EXPECT_TRUE(starts({.connection = 3, .user = "guest"}));
  EXPECT_TRUE(starts(heavy, {.fixed = 8, .allowance = 160, .renews = true}));
  EXPECT_FALSE(starts(heavy)) << "although it was idle in between";
  leader.scheduler.Sweep(1h + OverrunShare::kRemembered);
  leader.scheduler.FinishAll();
  EXPECT_TRUE(starts(heavy));
}

TEST(WriteMixes, ADeferredSenderOfAUserWhoRewritesMuchRestartsWithANarrowWindow) {
  ModelLeader leader;
  leader.Add({.connection = 1, .user = "guest"}, 100, kCheap);
  for (WriteScheduler::Ticket ticket = 0; ticket < 100; ++ticket) {
    const std::uint64_t cost = ticket % 10 == 9 ? kMegabyte : 0;
    leader.scheduler.Finish(ticket, {cost, cost, cost, cost}, std::chrono::hours(1));
  }
  leader.log.clear();
  leader.Add({.connection = 2, .user = "guest"}, 1, kCheap, 6 * kMegabyte);
  leader.Add({.connection = 2, .user = "guest"}, 100, kCheap);
  EXPECT_TRUE(leader.Commit().empty());
  EXPECT_LT(leader.log.size(), 25U);
  EXPECT_EQ(leader.scheduler.ExpenseOf(leader.log.back().ticket),
            WriteScheduler::Expense::kOverrun);
}

TEST(WriteMixes, AHeavySenderWhoseWritesBecomeCheapRecoversQuickly) {
  ModelLeader leader;
  leader.Add({1}, 200, kCheap);
  for (WriteScheduler::Ticket ticket = 0; ticket < 200; ++ticket) {
    leader.scheduler.Finish(ticket, {kMegabyte, kMegabyte, kMegabyte, kMegabyte},
                            std::chrono::hours(1));
  }
  leader.log.clear();
  for (const int most : {8, 2, 1}) {
    leader.Add({1}, 100, kCheap);
    EXPECT_LE(leader.RoundTrips(), most);
  }
}

TEST(WriteMixes, TheBalanceDoesNotPayForDeletedRows) {
  ModelLeader leader;
  leader.Add({1}, 100, kRange);
  leader.scheduler.Finish(99, {.read = 4, .total = 50'000, .spent = 4});
  leader.Add({1}, 100, kRange);
  EXPECT_LE(leader.log.size(), 102U);
}

TEST(WriteMixes, CarriedAllowancesReturnNoMoreThanTheMemoryAllows) {
  constexpr WriteDemand kReturning{.fixed = 8, .allowance = 160, .max_reserved = 30 * kMegabyte};
  ModelLeader leader;
  for (int i = 0; i < 100; ++i) {
    leader.Add({1}, 29, kCheap);
    leader.Add({1}, 1, kReturning, kMegabyte);
  }
  while (!leader.log.empty()) {
    std::uint64_t returned = 0;
    for (const auto ticket : leader.Commit()) returned += leader.needs[ticket].price;
    ASSERT_LE(returned, kReturning.max_reserved);
  }
}

}  // namespace
}  // namespace quorate::server::write_mixes_test
