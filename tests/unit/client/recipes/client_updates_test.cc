// Increments, locks and kept expiry in Update and in both kinds of transaction, with a real server.
#include <gtest/gtest.h>

#include <boost/asio/use_future.hpp>
#include <string>

#include "quorate/testing.h"

namespace quorate::client_updates_test {
namespace {

using std::chrono::hours;
using std::chrono::minutes;

class Updates : public ::testing::Test {
 protected:
  GetReply Get(const std::string& key) { return client.Get(key).value(); }

  testing::Cluster cluster;
  Client& client = cluster.client();
};

TEST_F(Updates, OneTransactionChecksALockAndACountAndIncrements) {
  const Lock lock = client.AcquireLock("lock", {.ttl = hours(1)}).value();
  const auto add = [&](const std::string& job) {
    RangeTransaction transaction;
    transaction.When(lock.Held())
        .When(RangeCompare::Count(Range::Prefix("jobs/"), Relation::kLess, 2))
        .Then(Change::Increment("added", 1))
        .Then(Change::Touch("added", hours(1)))
        .Then(Change::Append("log", job))
        .Then(Change::Put("jobs/" + job, "new").Ttl(hours(1)));
    return client.ExecuteRange(transaction).value();
  };
  EXPECT_EQ(add("a").results.at(0).number, 1);
  EXPECT_EQ(add("b").results.at(0).number, 2);
  EXPECT_FALSE(add("c").succeeded);
  EXPECT_EQ(Get("log").value, "ab");
  EXPECT_EQ(Get("added").version, 2U);
  EXPECT_GT(Get("added").ttl, minutes(30));
  ASSERT_TRUE(client.Delete("jobs/a") && client.CloseSession(lock.session()));
  EXPECT_FALSE(add("c").succeeded);
}

TEST_F(Updates, AComparisonMeansTheSameInBothKindsOfTransaction) {
  ASSERT_TRUE(client.Put("number", "-1") && client.Put("text", "x"));
  const auto outcome = [](const auto& reply) {
    return reply ? std::to_string(reply->succeeded) : std::string(ToString(reply.error().code));
  };
  for (const char* key : {"absent", "number", "text"}) {
    for (const Relation is :
         {Relation::kEqual, Relation::kNotEqual, Relation::kLess, Relation::kGreaterOrEqual}) {
      for (const Compare& compare : {Compare::Value(key, is, "x"), Compare::Number(key, is, -1)}) {
        EXPECT_EQ(outcome(client.Execute({.when = {compare}, .then = {Change::Get(key)}})),
                  outcome(client.ExecuteRange({.when = {compare}, .then = {Change::Get(key)}})))
            << key << ' ' << static_cast<int>(is) << ' ' << compare.with.index();
      }
    }
  }
}

TEST_F(Updates, NoHelperUndoesATouch) {
  for (const auto& [before, touched] : {std::pair(1, 9), std::pair(1, 0), std::pair(0, 9)}) {
    const hours ttl(touched);
    ASSERT_TRUE(client.Put("a", "1", {.ttl = hours(before)}) &&
                client.Put("b", "1", {.ttl = hours(before)}));
    ASSERT_TRUE(client.Update("a", [&](const auto&) { return client.Touch("a", ttl) ? "2" : ""; }));
    ASSERT_TRUE(client.Transact([&](Txn& txn) {
      if (txn.Get("b") && client.Touch("b", ttl)) txn.Put("b", "2", {.keep_expiry = true});
    }));
    for (const GetReply& got : {Get("a"), Get("b")}) {
      EXPECT_EQ(got.value, "2");
      EXPECT_EQ(std::chrono::round<hours>(got.ttl.value_or(hours(0))).count(), touched);
    }
  }
}

TEST_F(Updates, AnIncrementInTransactCausesNoConflictAndKeepsTheLease) {
  const std::uint64_t lease = client.GrantLease(hours(1)).value().id;
  ASSERT_TRUE(client.Put("n", "1", {.lease = lease}));
  const auto done = client.Transact([&](Txn& txn) {
    txn.Increment("n", 10);
    EXPECT_TRUE(client.Increment("n", 100));
    txn.Increment("n", 10);
  });
  EXPECT_EQ(done.value().attempts, 1);
  EXPECT_EQ(Get("n").value, "121");
  EXPECT_EQ(Get("n").lease, lease);
}

TEST_F(Updates, TransactReadsItsOwnIncrements) {
  for (const char* key : {"n/a", "n/b", "n/c", "n/d"})
    ASSERT_TRUE(client.Put(key, "5", {.ttl = hours(1)}));
  const auto function = [](Txn& txn) {
    txn.Delete("n/b");
    txn.Put("n/c", "7");
    for (const char* key : {"n/a", "n/b", "n/c", "n/d", "n/e"}) txn.Increment(key, 1);
    txn.Delete("n/d");
    std::string seen = txn.Get("n/a").value().value;
    const std::vector<Item> items = txn.Scan(Range::Prefix("n/")).value();
    for (const Item& item : items) seen += item.value;
    txn.Put("seen", seen);
  };
  ASSERT_TRUE(client.AsyncTransact(function, boost::asio::use_future).get());
  EXPECT_EQ(Get("seen").value, "66181");
  EXPECT_TRUE(Get("n/a").ttl);
  EXPECT_FALSE(Get("n/b").ttl);
  EXPECT_FALSE(Get("n/c").ttl);
}

TEST_F(Updates, AFailedIncrementDiscardsTheTransaction) {
  ASSERT_TRUE(client.Put("text", "x"));
  for (const bool reads : {false, true}) {
    const auto done = client.Transact([&](Txn& txn) {
      txn.Put("other", "1");
      txn.Increment("text", 1);
      if (reads) txn.Get("text").value();
    });
    ASSERT_FALSE(done);
    EXPECT_EQ(done.error().code, ErrorCode::kNotANumber);
    EXPECT_FALSE(Get("other").found);
  }
}

TEST_F(Updates, ASnapshotDoesNotDiscardAnSla) {
  const SnapshotReader snapshot = client.Snapshot(kStrong).value();
  EXPECT_EQ(snapshot.Get("key", {.sla = {{kEventual}}}).error().code, ErrorCode::kInvalid);
}

TEST_F(Updates, ATestMayStillEnableHistoryForItsPrefix) {
  EXPECT_TRUE(client.EnableHistory({.prefix = "bank/", .retention = minutes(1)}));
  EXPECT_GT(client.ReadHistory().value().status.retention, minutes(1));
  EXPECT_EQ(client.Put("elsewhere", "1").value().found, Found::kNo);
  EXPECT_EQ(client.Put("elsewhere", "2").value().found, Found::kYes);
  EXPECT_EQ(Get("elsewhere").version, 2U);
}

}  // namespace
}  // namespace quorate::client_updates_test
