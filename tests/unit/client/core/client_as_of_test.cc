// As-of levels, and the calls for history and leases against failing nodes.
#include <gtest/gtest.h>

#include <atomic>
#include <string>

#include "quorate/client.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_as_of_test {
namespace {

using testing::At;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;
using testing::Success;

wire::ReplyHeader Past(std::uint64_t index) {
  wire::ReplyHeader header = Success(1, index);
  header.mutable_certificate()->set_basis(wire::AS_OF);
  return header;
}

TEST(AsOfLevel, IsParsedAndPrinted) {
  const Token token{.cluster_id = 1, .incarnation = 2, .term = 3, .index = 4};
  for (const std::string& text : {std::string("as-of:4"), "as-of:" + ToString(token)}) {
    EXPECT_EQ(ToString(ParseLevel(text).value()), text);
  }
  EXPECT_EQ((AsOf(4) & AsOf(token)).as_of, token);
  for (const char* text :
       {"as-of:", "as-of:0", "as-of:-1", "as-of:4x", "as-of:q1-1", "as-of:4,strong",
        "bounded:1s,as-of:4", "as-of:4,as-of:5", "as-of:99999999999999999999"}) {
    EXPECT_FALSE(ParseLevel(text)) << text;
  }
  EXPECT_FALSE(ParseLevel("as-of:3,session:" + ToString(token)));
  EXPECT_TRUE(ParseSla("strong@10ms > as-of:4@10ms > eventual"));
  EXPECT_FALSE(ParseSla("eventual@10ms > as-of:4"));
}

TEST(AsOfRead, IgnoresWhatTheClientHasSeenAndChecksTheIndex) {
  const FakeNode node({}, [](FakeSession& session, const FakeRequest& request) {
    const wire::Freshness freshness = request.get().freshness();
    EXPECT_NE(freshness.has_as_of(), freshness.has_token());
    session.Reply(request, freshness.has_as_of() ? Past(5) : Success(1, 9));
  });
  Client client(At({node.address()}));
  client.Include({.cluster_id = 42, .index = 9});
  EXPECT_EQ(client.Get("k", {.level = AsOf(5)}).value().token.index, 5U);
  EXPECT_EQ(client.Seen().index, 9U);
  EXPECT_EQ(client.Get("k", {.level = AsOf(4)}).error().code, ErrorCode::kUnsupported);
  EXPECT_TRUE(client.Get("k"));
}

TEST(AsOfRead, IsNotRetriedBelowTheFloor) {
  const FakeNode node({}, testing::Refuse(wire::COMPACTED));
  const Error error = Client(At({node.address()})).Get("k", {.level = AsOf(5)}).error();
  EXPECT_EQ(error.error_class, ErrorClass::kFinal);
  EXPECT_EQ(error.attempts, 1);
}

// Serves the keys "a" to "e", two per scan. Every cursor has expired when it is used, except for
// that of the second scan that counts.
struct ExpiringScans : ::testing::Test {
  void Answer(FakeSession& session, const FakeRequest& request) {
    const wire::ScanRequest scan = request.scan();
    wire::ScanPage page;
    if (scan.cursor() != 0) {
      if (!scan.count_only() || scans < 2) return session.Refuse(request, wire::CURSOR_EXPIRED);
      page.set_count(3);
      return session.Reply(request, Past(5), page.SerializeAsString());
    }
    ++scans;
    for (std::string key = "a"; key <= "e" && page.cursor() == 0; ++key[0]) {
      if (key < scan.first()) continue;
      if (!scan.count_only()) page.add_items()->set_key(key);
      page.set_count(page.count() + 1);
      if (page.count() == scan.limit()) break;
      if (page.count() == 2) page.set_cursor(1);
    }
    session.Reply(request, Past(5), page.SerializeAsString());
  }

  std::atomic<int> scans = 0;
  FakeNode node{{}, [this](auto& session, const auto& request) { Answer(session, request); }};
  Client client{At({node.address()})};
};

TEST_F(ExpiringScans, ScanAllContinuesAfterTheLastKey) {
  const auto all = client.ScanAll(Range::All(), {.level = AsOf(5)});
  ASSERT_TRUE(all);
  EXPECT_EQ(all->count, 5U);
  EXPECT_EQ(all->items.at(4).key, "e");
  EXPECT_EQ(scans, 3);
}

TEST_F(ExpiringScans, ForEachStaysInOneState) {
  std::string keys;
  const auto add = [&](const Item& item) { return keys += item.key, true; };
  EXPECT_EQ(client.ForEach(Range::All(), add, {.level = AsOf(5), .limit = 3}).value().count, 3U);
  EXPECT_EQ(keys, "abc");
}

TEST_F(ExpiringScans, ACountStartsAgain) {
  const auto counted = client.ForEach(Range::All(), {}, {.level = AsOf(5), .count_only = true});
  EXPECT_EQ(counted.value().count, 5U);
}

// The first write loses its connection. Later writes succeed unless `conflict` is set.
struct LostCommit : ::testing::Test {
  void Answer(FakeSession& session, const FakeRequest& request) {
    if (request.type == wire::FrameType::kHistory) {
      wire::HistoryPage page;
      page.mutable_status()->set_enabled(true);
      return session.Reply(request, Success(1, 9), page.SerializeAsString());
    }
    if (request.type != wire::FrameType::kWrite) {
      wire::ReplyHeader header = Past(9);
      header.set_found(request.body == "present");
      header.set_mod_index(header.found() ? 7 : 0);
      return session.Reply(request, header);
    }
    if (++writes == 1) return session.Close();
    wire::WriteResult result;
    result.mutable_range_transaction()->set_succeeded(!conflict);
    session.Reply(request, Success(1, 10), result.SerializeAsString());
  }

  Result<TransactReply> Copy(const std::string& from, const std::string& to) {
    return client.Transact([&](Txn& txn) {
      ++runs;
      txn.Put(to, txn.Get(from).value().value);
    });
  }

  std::atomic<int> writes = 0;
  std::atomic<bool> conflict = false;
  int runs = 0;
  FakeNode node{{}, [this](auto& session, const auto& request) { Answer(session, request); }};
  Client client{At({node.address()})};
};

TEST_F(LostCommit, IsResentIfOnlyOneCopyCanSucceed) {
  EXPECT_TRUE(Copy("present", "present"));
  EXPECT_EQ(writes, 2);
  EXPECT_EQ(runs, 1);
}

TEST_F(LostCommit, IsNotRunAgainAfterAConflictThatMayBeItsOwn) {
  conflict = true;
  EXPECT_TRUE(Copy("present", "present").error().maybe_applied());
  EXPECT_EQ(runs, 1);
}

TEST_F(LostCommit, IsNotResentIfItLeavesItsReadsUnchanged) {
  EXPECT_TRUE(Copy("present", "other").error().maybe_applied());
  EXPECT_EQ(writes, 1);
}

TEST_F(LostCommit, IsNotResentForAnAbsentKey) {
  EXPECT_TRUE(Copy("absent", "absent").error().maybe_applied());
  EXPECT_EQ(writes, 1);
}

TEST_F(LostCommit, AKeepAliveIsResent) {
  EXPECT_EQ(client.RenewLease(7).value().id, 7U);
  EXPECT_EQ(writes, 2);
}

}  // namespace
}  // namespace quorate::client_as_of_test
