// Call sites and replay strings, without a server.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "client/testing/faults/replay.h"
#include "client/testing/faults/sites.h"

namespace quorate::testing::internal::testing_sites_test {
namespace {

RunRecord PutAll(const std::vector<std::string>& keys, const FaultPlan& plan = {}) {
  CallLog log(plan);
  for (const std::string& key : keys) {
    log.Offer(*log.Add({"client", "put", key}, /*is_minor=*/false), {FaultKind::kLostReply});
  }
  return log.Record();
}

TEST(TestingSites, RandomPartsOfKeysDoNotMultiplySites) {
  const RunRecord run =
      PutAll({"job/1", "job/22", "job/7f3a", "job/3e4f5a6b-abcd-4e21-9c1d-0a1b2c3d4e5f", "worker1",
              "worker2", "test-qwzkx/account", "test-p9x2m/account", "test-qwzkx/log"});
  Sites sites;
  sites.Learn(run);
  sites.Learn(PutAll({"job/1", "worker3", "test-hjuyt/account", "test-hjuyt/log"}));
  std::vector<std::string> names;
  for (const Target& target : sites.TakeNewTargets(run)) names.push_back(Describe(target.fault));
  EXPECT_EQ(names, (std::vector<std::string>{"lost-reply on put job/*", "lost-reply on put worker*",
                                             "lost-reply on put test-*/account",
                                             "lost-reply on put test-*/log"}));
  EXPECT_TRUE(sites.TakeNewTargets(PutAll({"test-mnbvc/log"})).empty());
}

TEST(TestingSites, ARecoverySiteIsHitEvenIfItsPatternCoversEarlierCalls) {
  Sites sites;
  const RunRecord plain = PutAll({"order"});
  sites.Learn(plain);
  sites.Learn(plain);
  const Fault first = sites.TakeNewTargets(plain).at(0).fault;
  const std::vector<std::string> keys = {"order", "order", "refund"};
  const Target second = sites.TakeNewTargets(PutAll(keys, FaultPlan::Exactly({first}))).at(0);
  EXPECT_EQ(second.enabling, std::vector{first});
  const RunRecord run = PutAll(keys, FaultPlan::Exactly({first, second.fault}));
  EXPECT_EQ(run.calls[0].fault, first);
  EXPECT_EQ(run.calls[2].fault, second.fault);
}

TEST(TestingSites, ASeededFaultReplaysWithOtherRandomKeys) {
  FaultCounts candidates;
  candidates[FaultKind::kLostReply] = 1;
  const RunRecord seeded = PutAll({"qwzkx/a b,c"}, FaultPlan::OfSeed(1, candidates));
  Sites sites;
  sites.Learn(seeded);
  sites.Learn(PutAll({"hjuyt/a b,c"}));
  const std::vector<Fault> faults = sites.AimedFaults(seeded);
  EXPECT_EQ(ParseReplay(FormatReplay(faults)), faults);
  EXPECT_TRUE(PutAll({"other", "mnbvc/a b,c"}, FaultPlan::Exactly(faults)).calls[1].fault);
}

TEST(TestingSites, ReplayStringsNeedNoSite) {
  EXPECT_EQ(ParseReplay("late:12.3,pause:4.5"),
            (std::vector<Fault>{{FaultKind::kLate, 12, 3}, {FaultKind::kPause, 4, 5}}));
  for (const char* text : {"late", "late:1", "early:1.0", "late:1.0@", "late:0.0@put:k"}) {
    EXPECT_FALSE(ParseReplay(text)) << text;
  }
}

}  // namespace
}  // namespace quorate::testing::internal::testing_sites_test
