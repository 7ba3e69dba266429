// Faults that are aimed at a site of a native client, with a real server.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <boost/asio/use_future.hpp>
#include <future>
#include <thread>

#include "client/proto/write_stream.h"
#include "client/testing/network.h"
#include "client/testing/relay/native_runs.h"
#include "quorate/testing.h"

namespace quorate::testing::internal::testing_injector_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

class TestingInjector : public ::testing::Test {
 public:
  void Aim(FaultKind kind, const Site& site, std::chrono::milliseconds max_pause = 3s,
           std::uint32_t variant = 0) {
    FaultPlan plan = FaultPlan::Exactly({{kind, 1, variant, site}});
    plan.max_pause = max_pause;
    injector.Start(plan, [this] { ++kills; });
  }

  std::uint64_t TakeLock(std::chrono::milliseconds ttl) {
    const std::uint64_t lease = client.GrantLease(ttl).value().id;
    EXPECT_TRUE(client.Put("lock", "mine", {.lease = lease}));
    return lease;
  }

  std::atomic<int> kills = 0;
  Cluster cluster{{.fault_seed = 0}};
  Injector& injector = NetworkOf(cluster).injector();
  Client client{cluster.client_options()};
};

TEST_F(TestingInjector, APauseHoldsRenewalsUntilTheLeaseHasExpired) {
  Aim(FaultKind::kPause, {"put", "data"});
  const Clock::time_point start = Clock::now();
  const LeaseKeeper keeper = client.KeepLeaseAlive(TakeLock(2s)).value();
  ASSERT_TRUE(client.Put("data", "v"));
  EXPECT_FALSE(client.Get("lock").value().found);
  EXPECT_GE(Clock::now() - start, 2s);
  EXPECT_GE(injector.HeldTime(), 800ms);
}

TEST_F(TestingInjector, TheFirstPauseStopsTheSenderAmongManyHolders) {
  Aim(FaultKind::kPause, {"put", "data"});
  const LeaseKeeper keeper = client.KeepLeaseAlive(TakeLock(2s)).value();
  Client other(cluster.client_options());
  for (const char* key : {"a", "b", "c", "d", "e"})
    ASSERT_TRUE(other.Put(key, "here", {.lease = other.GrantLease(1h).value().id}));
  auto held = client.AsyncPut("data", "v", {.timeout = 60s}, boost::asio::use_future);
  while (injector.Record().Faults().empty() && held.wait_for(5ms) != std::future_status::ready)
    continue;
  EXPECT_TRUE(other.Get("lock").value().found);
  EXPECT_FALSE(client.Get("lock", {.timeout = 60s}).value().found);
  EXPECT_TRUE(held.get());
  for (const Holding& holding : injector.Record().holdings)
    EXPECT_EQ(holding.was_paused, holding.key == "lock") << holding.key;
}

TEST_F(TestingInjector, AnElectionInSharedSessionsChangesHandsThroughLibraryCalls) {
  injector.Start({});
  for (const char* name : {"first", "second"}) {
    const Session session = client.OpenSession().value();
    ASSERT_TRUE(client.Campaign("leader", name, {.session = session}));
    while (cluster.client().Get("leader").value().found) std::this_thread::sleep_for(5ms);
  }
  const RunRecord run = injector.Record();
  ASSERT_EQ(run.holdings.size(), 1U);
  EXPECT_EQ(run.holdings[0].handovers, 1U);
  EXPECT_EQ(std::ranges::count(run.calls, Site{"unlock", "leader"}, &CallRecord::site), 2);
  for (const CallRecord& call : run.calls)
    EXPECT_EQ(call.text.is_library, call.site.operation != "lock") << call.site.operation;
}

TEST_F(TestingInjector, TransactionsWithDifferentOperationsAreDifferentSites) {
  injector.Start({});
  ASSERT_TRUE(client.Execute(Transaction().Then(Change::Put("job", "a"))));
  ASSERT_TRUE(
      client.Execute(Transaction().When(Compare::Missing("done")).Then(Change::Delete("job"))));
  const RunRecord run = injector.Record();
  EXPECT_EQ(run.calls.at(0).site, (Site{"txn/put", "job"}));
  EXPECT_EQ(run.calls.at(1).site, (Site{"txn/if-del", "job"}));
  EXPECT_FALSE(run.calls[0].site.Covers(run.calls[1].site));
  EXPECT_TRUE((Site{"txn", "job"}.Covers(run.calls[1].site)));
}

TEST_F(TestingInjector, TheWaitAfterALostReleaseIsNoHang) {
  Aim(FaultKind::kLostRequest, {"release", "lock"});
  TakeLock(60s);
  ActiveCall release = injector.BeginWrite({.text = {"holder", "release", "lock"}});
  ASSERT_FALSE(injector.AwaitDelivery(release));
  EXPECT_TRUE(client.Get("lock").value().found);
  std::this_thread::sleep_for(10ms);
  EXPECT_GE(injector.HeldTime(), 10ms);
}

TEST_F(TestingInjector, AHeldCallDoesNotHoldItsConnection) {
  Aim(FaultKind::kPause, {"put", "data"}, 2h, /*variant=*/1);
  TakeLock(1h);
  auto held = std::async(std::launch::async, [this] { return client.Put("data", "v"); });
  while (injector.Record().Faults().empty() && held.wait_for(5ms) != std::future_status::ready)
    continue;
  EXPECT_TRUE(client.Put("other", "v"));
  EXPECT_FALSE(client.Get("data").value().found);
  EXPECT_TRUE(client.Get("lock").value().found);
  injector.Stop();
  EXPECT_TRUE(held.get());
}

TEST_F(TestingInjector, ASlowWriteIsNotPassedByTheNextOneOfItsKey) {
  Aim(FaultKind::kSlow, {"put", "k"});
  auto slow = client.AsyncPut("k", "old", {.timeout = 60s}, boost::asio::use_future);
  ASSERT_TRUE(client.Put("k", "new", {.timeout = 60s}));
  ASSERT_TRUE(slow.get());
  EXPECT_EQ(injector.Record().Faults().size(), 1U);
  EXPECT_EQ(client.Get("k", {.timeout = 60s}).value().value, "new");
}

TEST(TestingRuns, ARejectionStopsOnlyTheRestOfItsRun) {
  NativeRuns runs;
  runs.Stop(0);
  runs.Stop(wire::FlagsOfWrite(1, true));
  EXPECT_TRUE(runs.Admit(0, {}));
  EXPECT_TRUE(runs.Admit(wire::FlagsOfWrite(2, false), {}));
  EXPECT_FALSE(runs.Admit(wire::FlagsOfWrite(1, false), {}));
  EXPECT_TRUE(runs.Admit(wire::FlagsOfWrite(1, true), {}));
}

TEST_F(TestingInjector, ALongLeaseIsReportedAndEndsOnlyByRevocation) {
  Aim(FaultKind::kPause, {"put", "data"});
  TakeLock(1h);
  ASSERT_TRUE(client.Put("data", "v"));
  EXPECT_TRUE(client.Get("lock").value().found);
  EXPECT_EQ(injector.Record().long_leases.at(0).key, "lock");
  Aim(FaultKind::kRevoked, {"put", "data"});
  ASSERT_TRUE(client.Put("data", "v"));
  EXPECT_FALSE(client.Get("lock").value().found);
}

TEST_F(TestingInjector, AFailedReadAndAnOutageOutlastTheRetriesOfTheLibrary) {
  ASSERT_TRUE(client.Put("k", "v"));
  Aim(FaultKind::kFailedRead, {"get", "k"});
  EXPECT_FALSE(client.Get("k", {.timeout = 500ms}));
  EXPECT_TRUE(client.Get("k"));
  Aim(FaultKind::kOutage, {"incr", "n"});
  EXPECT_FALSE(client.Increment("n", 1, WriteOptions().Timeout(1s).IdempotencyKey("once")));
  EXPECT_EQ(cluster.client().Get("n").value().value, "1");
}

TEST_F(TestingInjector, AScanLosesItsConnectionAtALaterPage) {
  for (const char* key : {"k1", "k2"}) ASSERT_TRUE(client.Put(key, "v"));
  Aim(FaultKind::kFailedReadCut, {"continue scan"});
  EXPECT_EQ(client.ScanAll(Range::Prefix("k"), ScanOptions().PageItems(1)).value().items.size(),
            2U);
  const RunRecord run = injector.Record();
  EXPECT_TRUE(run.calls.at(1).is_dropped);
  EXPECT_NE(run.calls.front().text.client, run.calls.back().text.client);
}

TEST_F(TestingInjector, ACrashComesBetweenAWriteAndItsReply) {
  Aim(FaultKind::kCrash, {"put", "k"});
  EXPECT_FALSE(client.Put("k", "v"));
  EXPECT_EQ(kills, 1);
  EXPECT_TRUE(client.Get("k").value().found);
}

TEST_F(TestingInjector, AWatchSurvivesTwoBreaksButNotACompaction) {
  const Token from = client.Put("k", "old").value().token;
  ASSERT_TRUE(client.Put("k", "new"));
  const auto next = [&] {
    return client.Watch(RangeOfKey("k"),
                        [](const ChangePage& page) { return page.changes.empty(); },
                        {.from = from});
  };
  Aim(FaultKind::kBrokenTwice, {"watch", "k"});
  EXPECT_TRUE(next());
  const RunRecord run = injector.Record();
  EXPECT_EQ(std::ranges::count(run.calls, Site{"watch", "k"}, &CallRecord::site), 3);
  Aim(FaultKind::kCompacted, {"watch", "k"});
  const auto compacted = next();
  ASSERT_FALSE(compacted);
  EXPECT_EQ(compacted.error().code, ErrorCode::kCompacted);
}

TEST(TestingFaultNames, AClusterRejectsThoseThatItCannotInject) {
  EXPECT_THROW(Cluster({.faults = {"crash"}}), std::runtime_error);
  EXPECT_THROW(Cluster({.faults = {"worker-crash"}}), std::runtime_error);
  EXPECT_THROW(Cluster({.faults = {"unknown"}}), std::runtime_error);
}

}  // namespace
}  // namespace quorate::testing::internal::testing_injector_test
