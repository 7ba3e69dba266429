// The faults of quorate::testing::Cluster, with real servers.
#include <gtest/gtest.h>

#include <string>

#include "quorate/testing.h"

namespace quorate::testing::testing_faults_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

TEST(TestingFaults, ALostReplyLeavesAPlainWriteUnknown) {
  Cluster cluster;
  Client client(cluster.client_options());
  cluster.LoseNextReply();
  const auto lost = client.Increment("n", 1);
  ASSERT_FALSE(lost);
  EXPECT_TRUE(lost.error().maybe_applied());
  cluster.LoseNextReply();
  EXPECT_EQ(client.Increment("n", 1, {.idempotency_key = "second"}).value().number, 2);
  cluster.LoseNextReply();
  cluster.Heal();
  EXPECT_EQ(client.Increment("n", 1).value().number, 3);
}

TEST(TestingFaults, AnotherSessionCannotRepeatAWriteThatAttachedAKey) {
  Cluster cluster;
  const auto attach = [&client = cluster.client()](const Session& session) {
    return client.Put("k", "v", {.session = session, .attach = true, .idempotency_key = "once"});
  };
  const Session first = cluster.client().OpenSession().value();
  ASSERT_TRUE(attach(first));
  EXPECT_TRUE(attach(first));
  EXPECT_EQ(attach(cluster.client().OpenSession().value()).error().code, ErrorCode::kInvalid);
}

TEST(TestingFaults, AnIsolatedOrLaggingNodeIsStaleUntilItIsHealed) {
  Cluster cluster({.nodes = 3});
  const std::uint64_t follower = cluster.Leader() % 3 + 1;
  const auto read = [&](const Level& level) {
    Client reader(cluster.client_options());
    return reader.Get("k", {.level = level, .node = follower}).value().value;
  };
  for (const bool lags : {false, true}) {
    ASSERT_EQ(read(AtLeast(cluster.client().Put("k", "old").value().token)), "old");
    lags ? cluster.Lag(follower, 1h) : cluster.Isolate(follower);
    const Token written = cluster.client().Put("k", "new").value().token;
    EXPECT_EQ(read(kEventual), "old");
    cluster.Heal();
    EXPECT_EQ(read(AtLeast(written)), "new");
  }
}

TEST(TestingFaults, TheMajorityOfAPartitionContinues) {
  Cluster cluster({.nodes = 3});
  const std::uint64_t first = cluster.Leader();
  cluster.Partition({first});
  ASSERT_TRUE(cluster.client().Put("k", "v", {.idempotency_key = "once"}));
  EXPECT_NE(cluster.Leader(), first);
  EXPECT_THROW(cluster.Isolate(4), std::runtime_error);
}

TEST(TestingFaults, ASeedGivesStaleReadsToEveryClientButTheFixtures) {
  int stale = 0;
  for (std::uint64_t seed = 1; seed <= 7 && stale == 0; ++seed) {
    Cluster cluster({.fault_seed = seed});
    for (int round = 0; round < 5; ++round) {
      const std::string key = std::to_string(round);
      Client writer(cluster.client_options());
      Client reader(cluster.client_options());
      ASSERT_TRUE(writer.Put(key, "v", {.idempotency_key = key}));
      stale += reader.Get(key, {.level = kEventual}).value().found ? 0 : 1;
      EXPECT_TRUE(reader.Get(key).value().found) << cluster.FaultReport();
      EXPECT_TRUE(cluster.client().Get(key, {.level = kEventual}).value().found);
    }
    if (stale > 0) {
      EXPECT_NE(cluster.FaultReport().find("stale"), std::string::npos);
    }
  }
  EXPECT_GT(stale, 0);
}

}  // namespace
}  // namespace quorate::testing::testing_faults_test
