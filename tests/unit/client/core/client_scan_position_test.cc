// The tokens of scans, repeated cursors, and the places where scans resume.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "client/proto/limits.h"
#include "client/types/scan_range.h"
#include "quorate/client.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_scan_position_test {
namespace {

using testing::At;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;
using testing::Success;

std::string PageWith(const std::string& key, bool more = true) {
  wire::ScanPage page;
  wire::ScanPage::Item& item = *page.add_items();
  item.set_key(key);
  item.set_is_prefix(key.ends_with('/'));
  page.set_count(1);
  page.set_cursor(more ? 77 : 0);
  return page.SerializeAsString();
}

TEST(ScanToken, CoversOnlyTheCallsBeforeTheScan) {
  std::uint64_t index = 10;
  const FakeNode node({}, [&index](FakeSession& session, const FakeRequest& request) {
    const bool is_scan = request.type == wire::FrameType::kScan;
    session.Reply(request, Success(1, is_scan ? 9 : index += 10), PageWith("a"));
  });
  Client client(At({node.address()}));
  for (const bool guarantees : {true, false}) {
    const ScanOptions options{.level = kEventual, .session_guarantees = guarantees};
    const ScanPage first = client.Scan(Range::All(), options).value();
    ASSERT_TRUE(client.Get("other"));
    const ScanPage second = client.ScanNext(first.next, options).value();
    EXPECT_EQ(second.token, first.token);
    EXPECT_EQ(second.token.index, guarantees ? 9U : 20U);
    EXPECT_EQ(second.position().index, 9U);
  }
}

TEST(ScanCursor, CanBeRepeatedUntilItsPageIsDelivered) {
  int requests = 0;
  const Cancellation give_up = Cancellation::Make();
  const FakeNode node({}, [&](FakeSession& session, const FakeRequest& request) {
    if (++requests == 2) return session.Refuse(request, wire::DENIED);
    if (requests == 4) return give_up.Cancel();
    session.Reply(request, Success(1, 9), PageWith("a"));
  });
  Client client(At({node.address()}));
  const auto is_expired = [&client](Cursor cursor) {
    const auto page = client.ScanNext(cursor);
    return !page && page.error().code == ErrorCode::kCursorExpired;
  };
  const Cursor second = client.Scan(Range::All()).value().next;
  EXPECT_FALSE(client.ScanNext(second));
  const Cursor third = client.ScanNext(second).value().next;
  EXPECT_TRUE(is_expired(second));
  EXPECT_FALSE(client.ScanNext(third, {.cancellation = give_up}));
  EXPECT_TRUE(client.ScanNext(third));
}

TEST(ForEach, ResumesAListingAtItsLevel) {
  std::size_t scans = 0;
  const FakeNode node({}, [&](FakeSession& session, const FakeRequest& request) {
    const wire::ScanRequest scan = request.scan();
    if (scan.cursor() != 0) return session.Refuse(request, wire::CURSOR_EXPIRED);
    EXPECT_EQ(scan.prefix_bytes(), 2U);
    EXPECT_EQ(scan.first(), (std::vector{"d/", "d/a0", "d/b0"}.at(scans)));
    session.Reply(request, Success(1, 8),
                  PageWith(std::vector{"d/a/", "d/b/", "d/b1"}.at(scans), scans < 2));
    ++scans;
  });
  Client client(At({node.address()}));
  const auto options = ScanOptions().Level(kEventual).SessionGuarantees(false).Separator("/");
  const auto each = [](Item& /*item*/) { return true; };
  const ScanSummary summary = client.ForEach({"d/", "d/c"}, each, options).value();
  EXPECT_EQ(summary.count, 3U);
  EXPECT_EQ(summary.position.index, 8U);
}

TEST(ForEach, ReportsThePositionOfAnEmptyRange) {
  const FakeNode node({}, [](FakeSession& session, const FakeRequest& request) {
    session.Reply(request, Success(1, 9));
  });
  Client client(At({node.address()}));
  const auto each = [](Item& /*item*/) { return true; };
  EXPECT_EQ(client.ForEach(Range::All(), each).value().position.index, 9U);
}

TEST(ScanRange, HasTheLongestPrefixThatCoversIt) {
  for (const char* prefix : {"", "a/", "a::", "a\xff", "\xff\xff", "a\xfe"}) {
    EXPECT_EQ(internal::CommonPrefixOf(Range::Prefix(prefix)), prefix);
  }
  EXPECT_EQ(internal::CommonPrefixOf({"a/b/c", "a0"}), "a/");
  EXPECT_EQ(internal::CommonPrefixOf({"a/b", "a/x"}), "a/");
  EXPECT_EQ(internal::CommonPrefixOf(Range::Key("a/b")), "a/b");
  EXPECT_EQ(internal::CommonPrefixOf(Range::From("a/b")), "");
}

TEST(ScanRange, OfTheLongestKeyHasAValidBound) {
  const std::string stem(wire::kMaxKeyBytes - 1, 'a');
  EXPECT_EQ(Range::Key(stem).last, stem + '\0');
  EXPECT_EQ(Range::Key(stem + 'a').last, stem + 'b');
}

}  // namespace
}  // namespace quorate::client_scan_position_test
