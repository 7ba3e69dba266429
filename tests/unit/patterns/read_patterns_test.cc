// The manual's patterns for reads, scans and watches, with each reply lost or late.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/system_executor.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/use_future.hpp>
#include <string>
#include <vector>

#include "tests/unit/patterns/busy_client.h"

namespace quorate::patterns::read_patterns_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

class ReadPatterns : public BusyClient {
 protected:
  using BusyClient::BusyClient;

  // Adds a key through the shared client, in front of the position of any scan.
  void Insert(const std::string& prefix) {
    const std::string key = prefix + "+" + std::string(kBusyPrefix) + std::to_string(++inserts_);
    while (!client.Put(key, "new")) continue;
  }

  // The changes after `from` must bring `copy` up to date.
  void ExpectWatchCompletes(const Range& range, Contents copy, const Token& from) {
    const std::uint64_t now = direct.Get("any").value().position().index;
    const auto apply = [&](const ChangePage& page) {
      for (const KeyChange& change : page.changes) copy[change.key] = change.value;
      return page.next.index < now;
    };
    const Token end = client.Watch(range, apply, {.from = from, .answer_at = now}).value();
    EXPECT_EQ(copy, Stored(range, AsOf(end)));
  }

 private:
  int inserts_ = 0;
};

TEST_F(ReadPatterns, EachLevelReadsTheWritesOfAnIncludedToken) {
  const Sla sla = ParseSla("strong@20ms > bounded:200ms@10ms > eventual").value();
  WithEachFault([&](const std::string& key) {
    const Token token = direct.Put(key, "1").value().token;
    client.Include(ParseToken(ToString(direct.Seen())).value());
    for (const Level& level :
         {kStrong, kStrongLocal, StaleBy(1h), AtLeast(token), kEventual, AsOf(token)}) {
      const auto get = [&](auto timeout) {
        return client.Get(key, {.level = level, .timeout = timeout});
      };
      EXPECT_EQ(RetryUntilFinal(get).value().value, "1");
    }
    EXPECT_EQ(client.Get(key, {.sla = sla}).value().value, "1");
  });
}

TEST_F(ReadPatterns, ForEachDeliversEachKeyOnce) {
  const Contents contents = Fill("users/");
  WithEachFault([&](const std::string& /*name*/) {
    std::vector<Item> items;
    const auto each = [&](const Item& item) { return items.push_back(item), true; };
    client.ForEach(Range::Prefix("users/"), each, {.page_items = kPageItems}).value();
    EXPECT_EQ(ContentsOf(items), contents);
  });
}

TEST_F(ReadPatterns, ASnapshotReadsOneState) {
  WithEachFault([&](const std::string& prefix) {
    const Contents contents = Fill(prefix);
    const Range range = Range::Prefix(prefix);
    const SnapshotReader snapshot = client.Snapshot(kStrong).value();
    direct.DeleteAll(range).value();
    const auto all = RetryUntilFinal([&](auto timeout) {
      return snapshot.ScanAll(range, {.page_items = kPageItems, .timeout = timeout});
    });
    EXPECT_EQ(ContentsOf(all.value().items), contents);
  });
}

TEST_F(ReadPatterns, ScanAllAndThenWatch) {
  WithEachFault([&](const std::string& prefix) {
    Fill(prefix);
    const Range range = Range::Prefix(prefix);
    auto scan = client.AsyncScanAll(range, {.page_items = kPageItems}, boost::asio::use_future);
    Insert(prefix);
    const ScanPage all = scan.get().value();
    EXPECT_EQ(ContentsOf(all.items), Stored(range, AsOf(all.position())));
    ExpectWatchCompletes(range, ContentsOf(all.items), all.position());
  });
}

class FewRecentChanges : public ReadPatterns {
 protected:
  FewRecentChanges() : ReadPatterns({.flags = {"--watch-bytes", "64KiB"}}) {}
};

TEST_F(FewRecentChanges, ReadAgainAfterACompaction) {
  const Range range = Range::Prefix("users/");
  Fill(range.first);
  const Token old = direct.Seen();
  for (int i = 0; i < 4; ++i) Fill(range.first, kKeys, 2'000);
  direct.CompactHistory(direct.Seen()).value();
  WithEachFault([&](const std::string& /*name*/) {
    const auto ended = client.Watch(range, [](const ChangePage&) { return false; }, {.from = old});
    ASSERT_FALSE(ended);
    EXPECT_EQ(ended.error().code, ErrorCode::kCompacted);
    const ScanPage all = client.ScanAll(range, {.page_items = kPageItems}).value();
    Insert(range.first);
    ExpectWatchCompletes(range, ContentsOf(all.items), all.position());
  });
}

TEST_F(ReadPatterns, NextChangesDeliversEachChangeOnce) {
  WithEachFault([&](const std::string& prefix) {
    WatchOptions options{.from = client.Get(prefix).value().position()};
    for (int round = 0; round < 3; ++round) {
      const std::uint64_t revision = direct.Put(prefix, "").value().revision;
      std::vector<std::uint64_t> delivered;
      while (options.from->index < revision) {
        const auto next = [&](auto /*timeout*/) {
          return client.NextChanges(Range::Prefix(prefix), options);
        };
        const ChangePage page = RetryUntilFinal(next).value();
        for (const KeyChange& change : page.changes) delivered.push_back(change.revision);
        options.from = page.next;
      }
      EXPECT_EQ(delivered, std::vector{revision});
    }
  });
}

TEST_F(ReadPatterns, AMirrorShowsTheClientsOwnWrites) {
  for (const char* prefix : {"config/a", "config/b", "config/c"}) Fill(prefix, 4, 200'000);
  const Range range = Range::Prefix("config/");
  WithEachFault([&](const std::string& /*name*/) {
    const Mirror mirror = client.Mirror(range, {.quiet = 1h});
    for (const char* prefix : {"config/", "config/", "elsewhere/"}) {
      Insert(prefix);
      const Token at = mirror.WaitFor(client.Seen(), kPatience).value();
      EXPECT_TRUE(ContentsOf(mirror.ReadAll(kWaitForever).value()) == Stored(range, AsOf(at)));
    }
  });
}

TEST_F(ReadPatterns, RetryEachPageAndThenWatch) {
  WithEachFault([&](const std::string& prefix) {
    Fill(prefix);
    const Range range = Range::Prefix(prefix);
    Contents copy;
    ScanPage last;
    for (bool complete = false; !complete;) {
      const auto page = RetryUntilFinal([&](auto timeout) {
        const ScanOptions options{.page_items = kPageItems, .timeout = timeout};
        return last.next ? client.ScanNext(last.next, options) : client.Scan(range, options);
      });
      const bool expired = !page && page.error().code == ErrorCode::kCursorExpired;
      if (expired) copy.clear();
      last = expired ? ScanPage() : page.value();
      AddItems(copy, last.items);
      complete = !expired && !last.next;
      Insert(prefix);
    }
    EXPECT_EQ(copy, Stored(range, AsOf(last.position())));
    ExpectWatchCompletes(range, copy, last.token);
  });
}

TEST_F(ReadPatterns, ARetriedPageIsThatPageOrAnError) {
  const Contents contents = Fill("users/");
  WithEachFault([&](const std::string& /*name*/) {
    std::vector<Item> items;
    auto page = client.Scan(Range::Prefix("users/"), {.page_items = kPageItems});
    while (page) {
      items.insert(items.end(), page->items.begin(), page->items.end());
      if (!page->next) break;
      page = RetryUntilFinal([&](auto timeout) {
        return client.ScanNext(page->next, {.page_items = kPageItems, .timeout = timeout});
      });
    }
    EXPECT_TRUE(page ? ContentsOf(items) == contents
                     : page.error().code == ErrorCode::kCursorExpired);
  });
}

TEST_F(ReadPatterns, ForEachAndThenWatch) {
  WithEachFault([&](const std::string& prefix) {
    Fill(prefix);
    const Range range = Range::Prefix(prefix);
    Contents copy;
    const auto each = [&](const Item& item) {
      if (copy.size() % kPageItems == 0) Insert(prefix);
      return copy.emplace(item.key, item.value).second;
    };
    const ScanSummary summary = client.ForEach(range, each, {.page_items = kPageItems}).value();
    ExpectWatchCompletes(range, copy, summary.position);
  });
}

TEST_F(ReadPatterns, ListOneLevel) {
  std::vector<std::string> groups;
  for (char name = 'a'; name <= 'g'; ++name)
    Fill(groups.emplace_back(std::string("tree/") + name + "/"));
  WithEachFault([&](const std::string& /*name*/) {
    std::vector<std::string> listed;
    const auto each = [&](const Item& item) { return listed.push_back(item.key), item.is_prefix; };
    client.ForEach(Range::Prefix("tree/"), each, {.page_items = 2, .separator = "/"}).value();
    EXPECT_EQ(listed, groups);
  });
}

boost::asio::awaitable<Contents> FollowAllKeys(Client& client, Range range, WatchOptions options) {
  Contents copy;
  while (copy.size() < kKeys) {
    const auto page = co_await client.AsyncNextChanges(range, options, boost::asio::use_awaitable);
    if (!page && page.error().error_class == ErrorClass::kNotExecuted) continue;
    for (const KeyChange& change : page.value().changes) copy[change.key] += change.value;
    options.from = page->next;
  }
  co_return copy;
}

TEST_F(ReadPatterns, ACoroutineFollowsARange) {
  WithEachFault([&](const std::string& prefix) {
    const WatchOptions options{.from = client.Get(prefix).value().position()};
    const Contents contents = Fill(prefix);
    auto copy = boost::asio::co_spawn(boost::asio::system_executor(),
                                      FollowAllKeys(client, Range::Prefix(prefix), options),
                                      boost::asio::use_future);
    EXPECT_EQ(copy.get(), contents);
  });
}

}  // namespace
}  // namespace quorate::patterns::read_patterns_test
