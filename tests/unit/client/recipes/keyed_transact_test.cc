// Transact with an idempotency key, with real servers.
#include <gtest/gtest.h>

#include <boost/asio/use_future.hpp>
#include <future>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "quorate/testing.h"

namespace quorate::keyed_transact_test {
namespace {

using boost::asio::use_future;
using testing::Cluster;

// Each test has its own counter, whose name is also its idempotency key.
class KeyedTransact : public ::testing::Test {
 protected:
  static void SetUpTestSuite() { cluster = std::make_unique<Cluster>(); }
  static void TearDownTestSuite() { cluster.reset(); }

  void AddOne(Txn& txn) const {
    if (txn.Get(name)) txn.Increment(name, 1);
  }
  std::string Counter() { return client.Get(name).value().value; }

  inline static std::unique_ptr<Cluster> cluster;
  Client& client = cluster->client();
  const std::string name = ::testing::UnitTest::GetInstance()->current_test_info()->name();
  const TransactFunction add = [this](Txn& txn) { AddOne(txn); };
  TransactOptions once{.timeout = std::chrono::seconds(60), .idempotency_key = name};
};

TEST_F(KeyedTransact, ARepeatReportsTheFirstCommitWithoutRunningItsFunction) {
  const TransactReply first = client.Transact(add, once).value();
  EXPECT_TRUE(first.committed && !first.repeated);
  cluster->Restart(1);
  ASSERT_TRUE(client.CompactHistory(0));

  const auto never = [](Txn& /*txn*/) { ADD_FAILURE() << "the function ran again"; };
  Client other(cluster->client_options());
  const Session closed = other.OpenSession().value();
  ASSERT_TRUE(other.CloseSession(closed));
  for (const TransactReply& repeat :
       {other.Transact(never, once).value(),
        other.AsyncTransact(never, TransactOptions(once).Session(closed), use_future)
            .get()
            .value()}) {
    EXPECT_TRUE(repeat.committed && repeat.repeated);
    EXPECT_EQ(repeat.revision, first.revision);
    EXPECT_EQ(ToString(repeat.token), ToString(first.token));
    EXPECT_EQ(repeat.attempts, 0);
  }
  EXPECT_EQ(Counter(), "1");
}

TEST_F(KeyedTransact, OnlyACommitUsesTheKeyUp) {
  const auto abort = [&](Txn& txn) {
    AddOne(txn);
    txn.Abort();
  };
  EXPECT_FALSE(client.Transact(abort, once).value().committed);
  EXPECT_FALSE(client.Transact([&](Txn& txn) { EXPECT_TRUE(txn.Get(name)); }, once)->committed);
  const auto without_lease = [&](Txn& txn) { txn.Put(name, "", {.lease = 9}); };
  EXPECT_EQ(client.Transact(without_lease, once).error().code, ErrorCode::kLeaseNotFound);

  const auto conflict = [&](Txn& txn) {
    AddOne(txn);
    EXPECT_TRUE(client.Increment(name, 10));
  };
  const Error lost = client.Transact(conflict, TransactOptions(once).MaxAttempts(3)).error();
  EXPECT_EQ(lost.code, ErrorCode::kCompareFailed);
  EXPECT_TRUE(lost.earlier_call_unknown) << "an earlier call's commit may still be on its way";

  const TransactReply done = client.Transact(add, once).value();
  EXPECT_TRUE(done.committed && !done.repeated);
  EXPECT_EQ(Counter(), "31");
}

TEST_F(KeyedTransact, ACommitDuringTheFunctionWins) {
  std::uint64_t revision = 0;
  const auto overtaken = [&](Txn& txn) {
    revision = client.Transact(add, once).value().revision;
    txn.Put(name + "/other", "");
  };
  const TransactReply done = client.Transact(overtaken, once).value();
  EXPECT_TRUE(done.committed && done.repeated);
  EXPECT_EQ(done.revision, revision);
  EXPECT_FALSE(client.Get(name + "/other").value().found);
}

TEST_F(KeyedTransact, ConcurrentRepeatsCommitOnce) {
  const auto add_if_absent = [&](Txn& txn) {
    if (const auto got = txn.Get(name); got && !got->found) txn.Increment(name, 1);
  };
  std::vector<std::future<Result<TransactReply>>> calls(16);
  for (auto& call : calls) call = client.AsyncTransact(add_if_absent, once, use_future);
  std::set<std::uint64_t> revisions;
  for (auto& call : calls) {
    const TransactReply done = call.get().value();
    EXPECT_TRUE(done.committed);
    revisions.insert(done.revision);
  }
  EXPECT_EQ(revisions, std::set{client.Get(name).value().revision});
  EXPECT_EQ(Counter(), "1");
}

// Nothing in this commit would stop a second copy.
TEST_F(KeyedTransact, ALostReplyBecomesAKnownOutcome) {
  Client caller(cluster->client_options());
  const auto blind = [&](Txn& txn) { txn.Increment(name, 1); };
  cluster->LoseNextReply();
  const TransactReply done = caller.Transact(blind, once).value();
  EXPECT_TRUE(done.committed && done.repeated);
  EXPECT_EQ(done.attempts, 1);
  EXPECT_EQ(Counter(), "1");
}

TEST_F(KeyedTransact, AKeyOfAnotherWriteOrOfTooManyBytesIsRejected) {
  ASSERT_TRUE(client.Increment(name, 5, {.idempotency_key = name}));
  const Error reused = client.Transact(add, once).error();
  EXPECT_EQ(reused.cause, ErrorCause::kIdempotencyKeyReused);
  EXPECT_FALSE(reused.maybe_applied());
  const Error long_key = client.Transact(add, once.IdempotencyKey(std::string(256, 'k'))).error();
  EXPECT_EQ(long_key.code, ErrorCode::kTooLarge);
  EXPECT_FALSE(long_key.maybe_applied());
  EXPECT_EQ(Counter(), "5");
}

}  // namespace
}  // namespace quorate::keyed_transact_test
