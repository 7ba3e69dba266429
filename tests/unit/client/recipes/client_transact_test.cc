// Transact, snapshots and leases with real servers.
#include <gtest/gtest.h>

#include <boost/asio/use_future.hpp>
#include <future>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "quorate/testing.h"

namespace quorate::client_transact_test {
namespace {

using boost::asio::use_future;
using std::chrono::hours;
using std::chrono::seconds;
using testing::Cluster;

const TransactOptions kPatient{.timeout = seconds(60)};

int NumberOf(const Result<GetReply>& got) {
  return got.value().found ? std::stoi(got->value) : 0;
}

void AddOne(Txn& txn) {
  txn.Put("h/n", std::to_string(NumberOf(txn.Get("h/n")) + 1));
}

// All tests share one node, with history under "h/".
class OneNode : public ::testing::Test {
 protected:
  static void SetUpTestSuite() {
    cluster = std::make_unique<Cluster>(testing::ClusterOptions{.history = HistoryOptions{"h/"}});
    ASSERT_TRUE(Client(cluster->client_options()).CompactHistory(std::uint64_t{2}));
  }
  static void TearDownTestSuite() { cluster.reset(); }
  void SetUp() override {
    ASSERT_TRUE(client.ExecuteRange(RangeTransaction().Then(RangeDelete{all})));
  }

  // Runs `read` and a put in a transaction. `interfere` runs between them, in the first attempt.
  int AttemptsWith(const std::function<void(Txn&)>& read, const std::function<void()>& interfere) {
    bool first = true;
    const auto done = client.Transact([&](Txn& txn) {
      read(txn);
      if (std::exchange(first, false)) interfere();
      txn.Put("out", "x");
    });
    EXPECT_TRUE(done) << ToString(done.error());
    return done ? done->attempts : 0;
  }

  inline static std::unique_ptr<Cluster> cluster;
  Client& client = cluster->client();
  const Range all = Range::Prefix("h/");
};

TEST_F(OneNode, AReusedIdempotencyKeyIsInvalidWhateverTheTransactionCompares) {
  for (const Compare& compare : {Compare::Value("by-value", Relation::kNotEqual, "1"),
                                 Compare::Number("by-number", Relation::kLess, 5)}) {
    const auto count = [&](const char* counter) {
      return client.Execute({.when = {compare}, .then = {Change::Increment(counter, 1)}},
                            {.idempotency_key = compare.key});
    };
    ASSERT_TRUE(count("h/first"));
    const auto reused = count("h/second");
    ASSERT_FALSE(reused);
    EXPECT_EQ(reused.error().code, ErrorCode::kInvalid) << reused.error().detail;
  }
}

TEST_F(OneNode, ConflictsFollowWhatWasRead) {
  const auto get = [](Txn& txn) { ASSERT_TRUE(txn.Get("h/b")); };
  const auto scan = [&](Txn& txn) { ASSERT_TRUE(txn.Scan(all)); };
  const auto first_key = [&](Txn& txn) { ASSERT_TRUE(txn.Scan(all, {.limit = 1})); };
  EXPECT_EQ(AttemptsWith(get, [&] { ASSERT_TRUE(client.Put("h/b", "inserted")); }), 2);
  EXPECT_EQ(AttemptsWith(get, [&] { ASSERT_TRUE(client.Put("h/b", "changed")); }), 2);
  EXPECT_EQ(AttemptsWith(get, [&] { ASSERT_TRUE(client.Put("h/c", "unrelated")); }), 1);
  EXPECT_EQ(AttemptsWith(scan, [&] { ASSERT_TRUE(client.Put("h/d", "phantom")); }), 2);
  EXPECT_EQ(AttemptsWith(scan, [&] { ASSERT_TRUE(client.Delete("h/c")); }), 2);
  EXPECT_EQ(AttemptsWith(first_key, [&] { ASSERT_TRUE(client.Put("h/c", "after the limit")); }), 1);
  EXPECT_EQ(AttemptsWith(first_key, [&] { ASSERT_TRUE(client.Put("h/a", "before the limit")); }),
            2);
}

TEST_F(OneNode, ACompactedSnapshotIsReplaced) {
  const auto compact = [&] {
    ASSERT_TRUE(client.Put("other", "x"));
    ASSERT_TRUE(client.CompactHistory(0));
  };
  EXPECT_EQ(AttemptsWith([&](Txn& txn) { ASSERT_TRUE(txn.Scan(all)); }, compact), 2);
  int runs = 0;
  const auto done = client.Transact([&](Txn& txn) {
    if (++runs == 1) compact();
    AddOne(txn);
  });
  EXPECT_EQ(done.value().attempts, 2);
}

TEST_F(OneNode, EveryContenderCommitsOnce) {
  constexpr int kEach = 8;
  std::vector<std::future<Result<TransactReply>>> on_the_loop;
  on_the_loop.reserve(kEach);
  for (int i = 0; i < kEach; ++i) {
    on_the_loop.push_back(client.AsyncTransact(AddOne, kPatient, use_future));
  }
  {
    std::vector<std::jthread> threads(kEach);
    for (auto& thread : threads) {
      thread = std::jthread([&] { EXPECT_TRUE(client.Transact(AddOne, kPatient)); });
    }
  }
  for (auto& done : on_the_loop) EXPECT_TRUE(done.get());
  EXPECT_EQ(NumberOf(client.Get("h/n")), 2 * kEach);
}

TEST_F(OneNode, AFailedTransactionWritesNothing) {
  const auto error_of = [&](const std::function<void(Txn&)>& more, const TransactOptions& o = {}) {
    const auto both = [&](Txn& txn) {
      txn.Put("h/written", "x");
      more(txn);
    };
    const auto done = client.Transact(both, o);
    return done ? ErrorCode::kInternal : done.error().code;
  };
  const auto write_many = [](Txn& txn) {
    for (int i = 0; i < 4096; ++i) txn.Put("h/" + std::to_string(i), "");
  };
  const auto conflict = [&](Txn& txn) {
    AddOne(txn);
    ASSERT_TRUE(client.Increment("h/n", 1));
  };
  EXPECT_EQ(error_of([](Txn& txn) { EXPECT_FALSE(txn.Get("no history")); }), ErrorCode::kInvalid);
  EXPECT_EQ(error_of([](Txn& txn) { txn.Put("", "x"); }), ErrorCode::kInvalid);
  EXPECT_EQ(error_of([](Txn& txn) { txn.Put("k", "", {.lease = 9}); }), ErrorCode::kLeaseNotFound);
  EXPECT_EQ(error_of([](Txn& txn) { txn.Put("k", std::string(2 << 20, 'x')); }),
            ErrorCode::kTooLarge);
  EXPECT_EQ(error_of(write_many), ErrorCode::kTooLarge);
  EXPECT_EQ(error_of(conflict, {.max_attempts = 3}), ErrorCode::kCompareFailed);
  EXPECT_EQ(NumberOf(client.Get("h/n")), 3);
  EXPECT_THROW(error_of([](Txn& /*txn*/) { throw std::range_error("mine"); }), std::range_error);
  EXPECT_FALSE(client.Get("h/written").value().found);
}

TEST_F(OneNode, EveryReaderAcceptsTheLargestValues) {
  const std::string value((1536 << 10) - 64, 'v');
  ASSERT_TRUE(client.Transact([&](Txn& txn) { txn.Put("h/large", value); }));
  const SnapshotReader snapshot = client.Snapshot(kStrong).value();
  EXPECT_TRUE(client.MultiGet({"h/large"}).value().items.at(0).value == value);
  EXPECT_TRUE(client.ScanAll(all).value().items.at(0).value == value);
  const auto removed =
      client.ExecuteRange(RangeTransaction().Then(RangeDelete{all}.ReturnPrevious()));
  EXPECT_TRUE(removed.value().results.at(0).items.at(0).value == value);
  EXPECT_TRUE(snapshot.Get("h/large").value().value == value);
  EXPECT_TRUE(snapshot.ScanAll(all).value().items.at(0).value == value);
  EXPECT_TRUE(client.ListVersions({"h/large"}).value().versions.at(0).value == value);
}

// The failed write has used its sequence number. A later one would otherwise get its cached error.
TEST_F(OneNode, AnOrderedSessionContinuesAfterAWriteFailsInTheLog) {
  const Session session = client.OpenSession({.ordered = true}).value();
  const auto fails_with = [&](const RangeTransaction& transaction, ErrorCode code) {
    EXPECT_EQ(client.ExecuteRange(transaction, {.session = session}).error().code, code);
    EXPECT_TRUE(client.Put("h/k", "v", {.session = session}));
  };
  fails_with({.then = {RangePut{"k"}.Lease(9)}}, ErrorCode::kLeaseNotFound);
  fails_with({.when = {RangeCompare::UnchangedSince(all, 1)}}, ErrorCode::kCompacted);
  fails_with({.when = {RangeCompare::UnchangedSince("k", client.Seen().index)}},
             ErrorCode::kInvalid);
  fails_with({.then = {RangePut{"k", "v"}.KeepValue()}}, ErrorCode::kInvalid);  // before the log
}

TEST_F(OneNode, UpdateKeepsTheLease) {
  const std::uint64_t lease = client.GrantLease(hours(1)).value().id;
  const auto lease_after = [&](const UpdateOptions& options) {
    EXPECT_TRUE(client.Put("k", "1", {.lease = lease}));
    EXPECT_TRUE(client.Update("k", [](const auto& /*old*/) { return "2"; }, options));
    return client.Get("k").value().lease;
  };
  EXPECT_EQ(lease_after({}), lease);
  EXPECT_EQ(lease_after({.ttl = hours(1)}), 0U);
  EXPECT_EQ(lease_after({.lease = 0}), 0U);
}

TEST_F(OneNode, AKeeperRenewsItsLeaseUntilThatIsRevoked) {
  std::promise<void> renewed;
  std::promise<ErrorCode> lost;
  Options options = cluster->client_options();
  options.observer.on_call = [&, renewals = 0](const CallEvent& call) mutable {
    if (call.operation == "keep_lease" && ++renewals == 2) renewed.set_value();
  };
  Client holder(options);
  const std::uint64_t lease = client.GrantLease(seconds(3)).value().id;
  const auto on_lost = [&](const Error& reason) { lost.set_value(reason.code); };
  const LeaseKeeper keeper = holder.KeepLeaseAlive(lease, {.on_lost = on_lost}).value();
  renewed.get_future().wait();
  ASSERT_TRUE(client.RevokeLease(lease));
  EXPECT_EQ(lost.get_future().get(), ErrorCode::kLeaseNotFound);
  EXPECT_TRUE(keeper.lost());
}

TEST_F(OneNode, ASnapshotMayOutliveItsClient) {
  const SnapshotReader snapshot = Client(cluster->client_options()).Snapshot(kEventual).value();
  EXPECT_EQ(snapshot.Get("h/k").error().code, ErrorCode::kClosed);
  EXPECT_TRUE(client.Get("h/k", {.level = snapshot.level()}));
  EXPECT_EQ(client.Snapshot(AsOf(1)).error().code, ErrorCode::kCompacted);
}

TEST(ThreeNodes, ScansAndTransactionsSurviveTheLossOfANode) {
  Cluster cluster({.nodes = 3, .history = HistoryOptions{}});
  Client& client = cluster.client();
  ASSERT_TRUE(client.Transact([](Txn& txn) {
    for (char key = 'a'; key <= 'f'; ++key) txn.Put(std::string(1, key), "x");
  }));
  const SnapshotReader snapshot = client.Snapshot(kStrong).value();
  ASSERT_TRUE(client.DeleteAll(Range::All()));

  std::string keys;
  const std::uint64_t reader = snapshot.Get("a").value().certificate.node;
  const auto kill_midway = [&](const Item& item) {
    if (item.key == "b") cluster.Kill(reader);
    keys += item.key;
    return true;
  };
  EXPECT_TRUE(snapshot.ForEach(Range::All(), kill_midway, {.page_items = 2}));
  EXPECT_EQ(keys, "abcdef");

  cluster.Restart(reader);
  const auto lose_the_leader = [&, first = true](Txn& txn) mutable {
    AddOne(txn);
    if (std::exchange(first, false)) cluster.KillLeader();
  };
  const Session session = client.OpenSession().value();
  EXPECT_TRUE(client.Transact(lose_the_leader, TransactOptions(kPatient).Session(session)));
  EXPECT_EQ(NumberOf(client.Get("h/n")), 1);
}

}  // namespace
}  // namespace quorate::client_transact_test
