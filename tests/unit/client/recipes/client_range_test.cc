// Scans and deletes of whole ranges, including expired cursors, and mirrors.
#include <gtest/gtest.h>

#include <boost/asio/use_future.hpp>
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/common/fnv.h"
#include "quorate/client.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_range_test {
namespace {

using boost::asio::use_future;
using testing::At;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;
using testing::Success;

// Ten keys, a to j, in pages of three. A cursor is the position of the next key.
class Store {
 public:
  explicit Store(int lost_cursors) : lost_cursors_(lost_cursors) {}

  testing::Script Script() {
    return [this](FakeSession& session, const FakeRequest& request) {
      if (request.type != wire::FrameType::kScan) return Delete(session, request);
      const wire::ScanRequest scan = request.scan();
      if (scan.cursor() != 0 && lost_cursors_ > 0) {
        --lost_cursors_;
        return session.Refuse(request, wire::CURSOR_EXPIRED);
      }
      if (scan.freshness().has_as_of()) return session.Refuse(request, wire::INVALID);
      const std::string first =
          scan.cursor() != 0 ? std::string(1, char(scan.cursor())) : scan.first();
      wire::ScanPage page;
      for (char key = 'a'; key <= 'j'; ++key) {
        if (std::string(1, key) < first) continue;
        if (page.count() == 3) {
          page.set_cursor(static_cast<unsigned char>(key));
          break;
        }
        page.set_count(page.count() + 1);
        if (!scan.count_only()) page.add_items()->set_key(std::string(1, key));
      }
      session.Reply(request, Success(1, 9), page.SerializeAsString());
    };
  }

 private:
  // No transaction, but two steps of 1,000 keys, then one of 7.
  void Delete(FakeSession& session, const FakeRequest& request) {
    if (request.command().has_range_transaction()) return session.Refuse(request, wire::TOO_LARGE);
    const std::string first = request.command().delete_range().first();
    wire::WriteResult result;
    result.set_deleted(first == "c" ? 7 : 1000);
    if (first != "c") result.set_resume(first == "b" ? "c" : "b");
    wire::ReplyHeader header = Success(1, 9);
    header.set_mod_index(9);
    session.Reply(request, header, result.SerializeAsString());
  }

  int lost_cursors_;
};

std::string Keys(const std::vector<Item>& items) {
  std::string keys;
  for (const Item& item : items) keys += item.key;
  return keys;
}

struct Given {
  std::string keys;
  Result<ScanSummary> summary;
};

Given ForEach(int lost_cursors, char enough = 0) {
  Store store(lost_cursors);
  const FakeNode node({}, store.Script());
  Client client(At({node.address()}));
  Given given;
  given.summary = client.ForEach(Range::All(), [&](Item& item) {
    given.keys += std::string(std::move(item.key));
    return given.keys.back() != enough;
  });
  return given;
}

TEST(ClientRange, ForEachGivesEveryItemOnce) {
  const Given all = ForEach(0);
  ASSERT_TRUE(all.summary) << all.summary.error().detail;
  EXPECT_EQ(all.keys, "abcdefghij");
  EXPECT_EQ(all.summary->count, 10u);
}

TEST(ClientRange, ForEachGoesOnBehindTheLastItemWhenACursorIsLost) {
  const Given all = ForEach(2);
  ASSERT_TRUE(all.summary) << all.summary.error().detail;
  EXPECT_EQ(all.keys, "abcdefghij");
  EXPECT_EQ(all.summary->count, 10u);
}

TEST(ClientRange, ForEachEndsWhenItIsEnough) {
  const Given some = ForEach(0, 'd');
  EXPECT_EQ(some.keys, "abcd");
  EXPECT_EQ(some.summary->count, 4u);
}

TEST(ClientRange, DeleteAllInStepsTakesAllSteps) {
  Store store(0);
  const FakeNode node({}, store.Script());
  Client client(At({node.address()}));
  const auto gone = client.DeleteAllInSteps(Range::All());
  ASSERT_TRUE(gone) << gone.error().detail;
  EXPECT_EQ(gone->deleted, 2007u);
  EXPECT_EQ(gone->steps, 3u);
  EXPECT_TRUE(gone->resume.empty());
}

// The node would accept steps.
TEST(ClientRange, DeleteAllNeverTakesSteps) {
  for (const wire::Code code : {wire::TOO_LARGE, wire::OVERLOADED, wire::UNSUPPORTED}) {
    Store store(0);
    const FakeNode node(
        {}, [&, steps = store.Script()](FakeSession& session, const FakeRequest& request) {
          if (request.command().has_range_transaction()) return session.Refuse(request, code);
          steps(session, request);
        });
    Client client(At({node.address()}));
    const std::chrono::milliseconds timeout(code == wire::OVERLOADED ? 300 : 30'000);
    const auto gone = client.DeleteAll(Range::All(), {.timeout = timeout});
    ASSERT_FALSE(gone) << code;
    const bool advises_steps = gone.error().detail.find("DeleteAllInSteps") != std::string::npos;
    EXPECT_EQ(advises_steps, code == wire::TOO_LARGE) << gone.error().detail;
  }
}

TEST(ClientRange, AKeyedDeleteAllHasTheFingerprintOfRelease22) {
  wire::Command earlier;
  wire::RangeTransaction& transaction = *earlier.mutable_range_transaction();
  wire::KeyRange& keys = *transaction.add_then()->mutable_delete_()->mutable_range();
  keys.set_first("a");
  keys.set_last("b");
  transaction.set_max_deleted_bytes(1920 << 10);
  const std::uint64_t fingerprint = Fnv1a64(earlier.SerializeAsString());
  const FakeNode node({}, [&](FakeSession& session, const FakeRequest& request) {
    const bool matches = request.command().idempotency().fingerprint() == fingerprint;
    session.Refuse(request, matches ? wire::TOO_LARGE : wire::INVALID);
  });
  Client client(At({node.address()}));
  const auto gone = client.DeleteAll({"a", "b"}, WriteOptions().IdempotencyKey("once"));
  ASSERT_FALSE(gone);
  EXPECT_EQ(gone.error().code, ErrorCode::kTooLarge);
  EXPECT_NE(gone.error().detail.find("new idempotency key"), std::string::npos);
}

TEST(ClientRange, EachGoesWithoutWaitingToo) {
  Store store(2);
  const FakeNode node({}, store.Script());
  Client client(At({node.address()}));
  std::string keys;
  const auto each = [&](Item& item) {
    keys += std::string(std::move(item.key));
    return keys.back() != 'h';
  };
  const auto summary = client.AsyncForEach(Range::All(), each, use_future).get();
  ASSERT_TRUE(summary) << summary.error().detail;
  EXPECT_EQ(keys, "abcdefgh");
  EXPECT_EQ(summary->count, 8u);
  const auto all = client.AsyncScanAll(Range::All(), ScanOptions().PageItems(3), use_future).get();
  ASSERT_TRUE(all) << all.error().detail;
  EXPECT_EQ(Keys(all->items), "abcdefghij");
  EXPECT_EQ(client.AsyncDeleteAllInSteps(Range::All(), use_future).get()->deleted, 2007u);
}

// The steps of a blocking call run on the calling thread.
TEST(ClientRange, ForEachMayMakeCallsOfItsOwn) {
  Store store(0);
  const FakeNode node({}, store.Script());
  Client client(At({node.address()}));
  int pages = 0;
  ASSERT_TRUE(client.ForEach(Range::All(), [&](const Item&) {
    pages += client.Scan(Range::All()).has_value() ? 1 : 0;
    return true;
  }));
  EXPECT_EQ(pages, 10);
}

// A node that has a and b at index 9, reports that b was deleted and c was written, compacts the
// following changes, and then has only d at index 20.
testing::Script Forgetful() {
  return [scans = std::make_shared<int>(0)](FakeSession& session, const FakeRequest& request) {
    if (request.type == wire::FrameType::kScan) {
      const bool first = (*scans)++ == 0;
      wire::ScanPage page;
      for (const char key : std::string(first ? "ab" : "d")) page.add_items()->set_key({key});
      page.set_count(page.items_size());
      return session.Reply(request, Success(1, first ? 9 : 20), page.SerializeAsString());
    }
    wire::WatchRequest asked;
    ASSERT_TRUE(asked.ParseFromString(request.header));
    if (asked.from().index() == 10) return session.Refuse(request, wire::COMPACTED);
    if (asked.from().index() != 9) return;  // nothing changes
    wire::WatchPage page;
    *page.mutable_next() = asked.from();
    page.mutable_next()->set_index(10);
    for (const char* key : {"b", "c"}) {
      wire::WatchPage::Change& change = *page.add_changes();
      change.set_key(key);
      change.set_index(10);
      change.set_deleted(change.key() == "b");
    }
    session.Reply(request, Success(1, 10), page.SerializeAsString());
  };
}

TEST(ClientMirror, ReadsAllAgainWhenChangesAreForgotten) {
  const FakeNode node({}, Forgetful());
  std::promise<Mirror*> made;
  std::promise<void> done;
  std::vector<std::string> states;
  Client client(At({node.address()}));
  const auto note = [&, copy = made.get_future().share()](const std::vector<KeyChange>&) {
    states.push_back(Keys(copy.get()->ReadAll(kWaitForever).value()));
    if (states.size() == 3) done.set_value();
  };
  Mirror mirror = client.Mirror(Range::Prefix(""), {.on_change = note});
  made.set_value(&mirror);
  ASSERT_EQ(done.get_future().wait_for(std::chrono::seconds(20)), std::future_status::ready);
  EXPECT_EQ(states, (std::vector<std::string>{"ab", "ac", "d"}));
  EXPECT_EQ(mirror.at().index, 20U);
}

// A node that is at index 20, and is then rolled back to index 9 in the same incarnation.
testing::Script RolledBack() {
  return [scans = std::make_shared<int>(0)](FakeSession& session, const FakeRequest& request) {
    if (request.type == wire::FrameType::kScan) {
      return session.Reply(request, Success(1, (*scans)++ == 0 ? 20 : 9), "");
    }
    wire::WatchRequest asked;
    ASSERT_TRUE(asked.ParseFromString(request.header));
    if (asked.from().index() == 20) session.Refuse(request, wire::FUTURE_TOKEN);
  };
}

TEST(ClientMirror, LowersItsPositionAfterARollback) {
  const FakeNode node({}, RolledBack());
  std::promise<void> reloaded;
  int loads = 0;
  Client client(At({node.address()}));
  const auto count = [&](const std::vector<KeyChange>&) {
    if (++loads == 2) reloaded.set_value();
  };
  const Mirror mirror = client.Mirror(Range::All(), {.on_change = count});
  ASSERT_EQ(reloaded.get_future().wait_for(std::chrono::seconds(20)), std::future_status::ready);
  EXPECT_EQ(mirror.at().index, 9U);
  EXPECT_FALSE(mirror.WaitFor({.index = 10}, std::chrono::milliseconds(0)));
}

}  // namespace
}  // namespace quorate::client_range_test
