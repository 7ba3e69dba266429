// A scan that loses its cursor continues in the state of its first page, or fails.
#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "quorate/client.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_scan_state_test {
namespace {

using testing::FakeRequest;
using testing::FakeSession;

// The keys a to e, two in a page. A scan without a token reads index 10, and any later one 30.
struct LostCursor : ::testing::Test {
  void Answer(FakeSession& session, const FakeRequest& request) {
    if (request.type == wire::FrameType::kWatch) return Watch(session, request);
    const wire::ScanRequest scan = request.scan();
    if (scan.cursor() != 0 && losses-- > 0) return session.Refuse(request, wire::CURSOR_EXPIRED);
    wire::ReplyHeader header = testing::Success(1, index);
    if (scan.cursor() == 0) {
      const bool is_past = scan.freshness().has_as_of();
      if (is_past && past_error) return session.Refuse(request, *past_error);
      first_pages += is_past || scan.freshness().has_token() ? 0 : 1;
      index = is_past ? scan.freshness().as_of().index() : scan.freshness().has_token() ? 30 : 10;
      header = testing::Success(1, index);
      if (is_past) header.mutable_certificate()->set_basis(wire::AS_OF);
    }
    header.mutable_certificate()->set_incarnation(index == 30 ? later_incarnation.load() : 1);
    session.Reply(request, header, Page(scan).SerializeAsString());
  }

  wire::ScanPage Page(const wire::ScanRequest& scan) const {
    const std::string first =
        scan.cursor() != 0 ? std::string(1, static_cast<char>(scan.cursor())) : scan.first();
    wire::ScanPage page;
    for (std::string key = "a"; key <= "e" && page.cursor() == 0; ++key[0]) {
      if (key < first) continue;
      if (!scan.count_only()) page.add_items()->set_key(key);
      page.set_count(page.count() + 1);
      if (page.count() == 2 && key != "e") page.set_cursor(static_cast<unsigned>(key[0]) + 1);
    }
    return page;
  }

  // Each page covers at most 12 indexes.
  void Watch(FakeSession& session, const FakeRequest& request) {
    wire::WatchRequest watch;
    ASSERT_TRUE(watch.ParseFromString(request.header));
    EXPECT_TRUE(watch.index_only());
    if (watch_error) return session.Refuse(request, *watch_error);
    wire::WatchPage page;
    *page.mutable_next() = watch.from();
    page.mutable_next()->set_index(watch.from().index() + 12);
    if (changed_key >= watch.first() && changed_at <= page.next().index()) {
      page.add_changes()->set_index(changed_at);
    }
    session.Reply(request, testing::Success(1, 40), page.SerializeAsString());
  }

  Result<ScanSummary> ForEach(ScanOptions options = {}) {
    const auto add = [this](const Item& item) { return keys += item.key, true; };
    return client.ForEach(Range::All(), add, options.SessionGuarantees(false));
  }

  // Tests set these before their first call.
  std::atomic<int> losses = 1;
  std::optional<wire::Code> past_error = wire::INVALID;
  std::optional<wire::Code> watch_error;
  std::string changed_key = "e";
  std::atomic<std::uint64_t> changed_at = 1000;
  std::atomic<std::uint64_t> later_incarnation = 1;

  std::uint64_t index = 0;
  std::atomic<int> first_pages = 0;
  std::string keys;
  testing::FakeNode node{{}, [this](auto& session, const auto& asked) { Answer(session, asked); }};
  Client client{testing::At({node.address()})};
};

TEST_F(LostCursor, ContinuesThroughHistoryDespiteAChange) {
  past_error.reset();
  changed_at = 11;
  losses = 2;
  EXPECT_EQ(ForEach().value().position.index, 10U);
  EXPECT_EQ(keys, "abcde");
}

TEST_F(LostCursor, ContinuesIfTheRestIsUnchanged) {
  losses = 2;
  changed_key = "b";
  changed_at = 11;
  const ScanSummary summary = ForEach().value();
  EXPECT_EQ(keys, "abcde");
  EXPECT_EQ(summary.count, 5U);
  EXPECT_EQ(summary.position.index, 10U);
}

TEST_F(LostCursor, ContinuesBelowTheFloorIfTheRestIsUnchanged) {
  past_error = wire::COMPACTED;
  EXPECT_EQ(ForEach({.level = kEventual}).value().count, 5U);
}

TEST_F(LostCursor, IgnoresAChangeAfterTheStateOfTheNewCursor) {
  changed_at = 31;
  EXPECT_EQ(ForEach().value().count, 5U);
}

TEST_F(LostCursor, FailsWithoutAnItemOfAChangedState) {
  changed_at = 30;
  const Error error = ForEach().error();
  EXPECT_EQ(error.code, ErrorCode::kCursorExpired);
  EXPECT_NE(error.detail.find("has changed at index 30"), std::string::npos) << error.detail;
  EXPECT_EQ(keys, "ab");
}

TEST_F(LostCursor, FailsIfTheChangesAreForgotten) {
  watch_error = wire::COMPACTED;
  EXPECT_EQ(ForEach().error().code, ErrorCode::kCursorExpired);
  EXPECT_EQ(keys, "ab");
}

TEST_F(LostCursor, FailsIfAnOlderNodeDeniesTheWatch) {
  watch_error = wire::DENIED;
  EXPECT_EQ(ForEach().error().code, ErrorCode::kCursorExpired);
  EXPECT_EQ(keys, "ab");
}

TEST_F(LostCursor, FailsAfterARestore) {
  later_incarnation = 2;
  EXPECT_EQ(ForEach().error().code, ErrorCode::kDiverged);
  EXPECT_EQ(keys, "ab");
}

TEST_F(LostCursor, ACountStartsAgainInTheSameState) {
  EXPECT_EQ(ForEach({.count_only = true}).value().count, 5U);
  EXPECT_EQ(first_pages, 1);
}

TEST_F(LostCursor, ACountNeedsItsWholeRangeUnchanged) {
  changed_key = "a";
  changed_at = 11;
  EXPECT_EQ(ForEach({.count_only = true}).error().code, ErrorCode::kCursorExpired);
}

TEST_F(LostCursor, ACountThatKeepsLosingItsCursorEnds) {
  losses = 1000;
  EXPECT_EQ(ForEach({.count_only = true}).error().code, ErrorCode::kCursorExpired);
}

TEST_F(LostCursor, ScanAllReportsItsFirstState) {
  const ScanPage all = client.ScanAll(Range::All()).value();
  EXPECT_EQ(all.items.size(), 5U);
  EXPECT_EQ(all.position().index, 10U);
  EXPECT_EQ(all.token.index, 10U);
  EXPECT_EQ(first_pages, 1);
}

TEST_F(LostCursor, ScanAllStartsAgainAtMostTwice) {
  changed_at = 11;
  const auto options = ScanOptions().SessionGuarantees(false);
  losses = 2;
  EXPECT_EQ(client.ScanAll(Range::All(), options).value().items.size(), 5U);
  EXPECT_EQ(first_pages, 3);
  losses = 3;
  EXPECT_EQ(client.ScanAll(Range::All(), options).error().code, ErrorCode::kCursorExpired);
}

}  // namespace
}  // namespace quorate::client_scan_state_test
