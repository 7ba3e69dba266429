// A transaction conflicts with a touch exactly if it has used that key's TTL.
#include <gtest/gtest.h>

#include <boost/asio/use_future.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "quorate/testing.h"

namespace quorate::transact_ttl_test {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using testing::Cluster;
using Function = std::function<void(Txn&)>;

constexpr milliseconds kForever{0};

void Use(const KeyTtl& ttl) {
  static_cast<void>(ttl.has_value());
}

// Before each test, "a" and "b" have a TTL, and "c" has none.
class UsedTtls : public ::testing::Test {
 protected:
  static void SetUpTestSuite() { cluster = std::make_unique<Cluster>(); }
  static void TearDownTestSuite() { cluster.reset(); }
  void SetUp() override {
    ASSERT_TRUE(client.ExecuteRange({.then = {RangeDelete{Range::All()}}}));
    for (const char* key : {"a", "b"}) ASSERT_TRUE(client.Put(key, "1", {.ttl = hours(1)}));
    ASSERT_TRUE(client.Put("c", "1"));
  }

  // The touch follows the first run of `function`.
  TransactReply RunBesideTouch(const Function& function, const std::string& key, milliseconds ttl) {
    bool first = true;
    const auto then_touch = [&](Txn& txn) {
      function(txn);
      if (std::exchange(first, false)) client.Touch(key, ttl).value();
    };
    return client.Transact(then_touch, {.timeout = std::chrono::seconds(60)}).value();
  }

  // Whether a transaction that runs `read` and writes conflicts with a touch of the key.
  bool Conflicts(const Function& read, const std::string& key) {
    const auto read_and_write = [&](Txn& txn) {
      read(txn);
      txn.Put("~out", "x");
    };
    return RunBesideTouch(read_and_write, key, hours(++touches)).attempts > 1;
  }

  inline static std::unique_ptr<Cluster> cluster;
  Client& client = cluster->client();
  int touches = 1;
};

TEST_F(UsedTtls, AMovedKeyStaysPermanent) {
  const auto move = [](Txn& txn) {
    const Result<GetReply> draft = txn.Get("a");
    txn.Put("moved", draft.value().value, {.ttl = draft->ttl.value_or(kForever)});
    txn.Delete("a");
  };
  EXPECT_EQ(RunBesideTouch(move, "a", kForever).attempts, 2);
  EXPECT_FALSE(client.Get("moved").value().ttl);
}

TEST_F(UsedTtls, EveryKindOfUseConflicts) {
  using Optional = std::optional<milliseconds>;
  const std::vector<std::function<bool(const KeyTtl&)>> uses = {
      [](const KeyTtl& ttl) { return static_cast<bool>(ttl); },
      [](const KeyTtl& ttl) { return *ttl > kForever; },
      [](const KeyTtl& ttl) { return ttl->count() > 0; },
      [](const KeyTtl& ttl) { return ttl.value() > kForever; },
      [](const KeyTtl& ttl) { return ttl != std::nullopt; },
      [](const KeyTtl& ttl) { return ttl != Optional(); },
      [](const KeyTtl& ttl) { return ttl != KeyTtl(); },
      [](const KeyTtl& ttl) { return std::chrono::seconds(1) < ttl; },
      [](const KeyTtl& ttl) { return ttl.transform([](auto left) { return left; }).has_value(); },
      [](const KeyTtl& ttl) {
        return ttl.and_then([](auto left) { return Optional(left); }).has_value();
      },
      [](const KeyTtl& ttl) { return ttl.or_else([] { return Optional(); }).has_value(); },
      [](const KeyTtl& ttl) {
        const Optional converted = ttl;
        return converted.has_value();
      }};
  for (const auto& use : uses) {
    EXPECT_TRUE(Conflicts([&](Txn& txn) { EXPECT_TRUE(use(txn.Get("a").value().ttl)); }, "a"));
  }
}

TEST_F(UsedTtls, OnlyTheUsedKeysOfAReadConflict) {
  using Read = std::function<std::vector<Item>(Txn&)>;
  const std::vector<std::string> keys = {"a", "b", "c"};
  for (const Read& read : {Read([&](Txn& txn) { return txn.MultiGet(keys).value(); }),
                           Read([](Txn& txn) { return txn.Scan(Range("a", "d")).value(); })}) {
    const auto use_first_and_last = [&](Txn& txn) {
      const std::vector<Item> items = read(txn);
      Use(items.front().ttl);
      Use(items.back().ttl);
    };
    for (const std::string& key : keys) EXPECT_EQ(Conflicts(use_first_and_last, key), key != "b");
  }
}

TEST_F(UsedTtls, ACopyIsNoUse) {
  std::vector<Item> kept;
  const auto copy = [&](Txn& txn) {
    const GetReply got = txn.Get("a").value();
    kept = txn.Scan(Range("a", "d")).value();
    txn.Put("a", got.value + kept.back().value, {.keep_expiry = true});
  };
  EXPECT_FALSE(Conflicts(copy, "a"));
  EXPECT_TRUE(kept.front().ttl);
}

TEST_F(UsedTtls, AUsedKeyStillConflictsWithAPut) {
  bool first = true;
  const auto done = client.Transact([&](Txn& txn) {
    Use(txn.Get("c").value().ttl);
    if (std::exchange(first, false)) client.Put("c", "2").value();
    txn.Put("~out", "x");
  });
  EXPECT_EQ(done.value().attempts, 2);
}

TEST_F(UsedTtls, AWriteThatKeepsTheTtlShowsIt) {
  const auto increment = [](Txn& txn) {
    txn.Increment("a", 1);
    EXPECT_GT(txn.Get("a").value().ttl, kForever);
  };
  const auto put = [](Txn& txn) {
    txn.Put("b", "2", {.keep_expiry = true});
    EXPECT_GT(txn.Scan(Range::Key("b")).value().at(0).ttl, kForever);
  };
  EXPECT_TRUE(Conflicts(increment, "a"));
  EXPECT_TRUE(Conflicts(put, "b"));
}

TEST_F(UsedTtls, AnIncrementOfAPutThatKeepsTheTtlReadsNothing) {
  bool first = true;
  const auto done = client.Transact([&](Txn& txn) {
    txn.Put("a", "10", {.keep_expiry = true});
    txn.Increment("a", 1);
    if (std::exchange(first, false)) client.Increment("a", 1).value();
  });
  EXPECT_EQ(done.value().attempts, 1);
  EXPECT_EQ(client.Get("a").value().value, "11");
  EXPECT_TRUE(client.Get("a").value().ttl);
}

TEST_F(UsedTtls, ATransactionWithoutWritesSeesOneState) {
  std::vector<bool> seen;
  const auto done = client.Transact([&](Txn& txn) {
    const bool first = seen.empty();
    seen = {txn.Get("a").value().ttl.has_value()};
    const Transaction both{.then = {Change::Touch("a", kForever), Change::Touch("b", kForever)}};
    if (first) client.Execute(both).value();
    seen.push_back(txn.Get("b").value().ttl.has_value());
    txn.Put("aborted", "x");
    txn.Abort();
  });
  EXPECT_FALSE(done.value().committed);
  EXPECT_EQ(seen, std::vector<bool>(2, false));
  EXPECT_FALSE(client.Get("aborted").value().found);

  const auto one_read = [](Txn& txn) { Use(txn.Get("c").value().ttl); };
  EXPECT_EQ(RunBesideTouch(one_read, "c", hours(1)).attempts, 1);
}

TEST_F(UsedTtls, AnAsynchronousTransactionConflictsToo) {
  Client other(cluster->client_options());
  bool first = true;
  const auto function = [&](Txn& txn) {
    const auto got = txn.Get("a");
    if (!got) return;
    txn.Put("~out", got->ttl ? "expires" : "stays");
    if (std::exchange(first, false)) other.Touch("a", kForever).value();
  };
  ASSERT_TRUE(client.AsyncTransact(function, boost::asio::use_future).get());
  EXPECT_EQ(client.Get("~out").value().value, "stays");
}

TEST(UsedTtlsUnderAHold, OnlyATransactionThatUsesOneFails) {
  Cluster held({.flags = {"--hold-feature-version", "23"}});
  ASSERT_TRUE(held.client().Put("a", "1", {.ttl = hours(1)}));
  const auto copy = [&held](bool with_ttl) {
    return held.client().Transact([with_ttl](Txn& txn) {
      const GetReply got = txn.Get("a").value();
      txn.Put("copy", got.value, {.ttl = with_ttl ? *got.ttl : kForever});
    });
  };
  const auto rejected = copy(/*with_ttl=*/true);
  ASSERT_FALSE(rejected);
  EXPECT_EQ(rejected.error().cause, ErrorCause::kFeatureVersion);
  EXPECT_FALSE(held.client().Get("copy").value().found);
  EXPECT_TRUE(copy(/*with_ttl=*/false));
}

}  // namespace
}  // namespace quorate::transact_ttl_test
