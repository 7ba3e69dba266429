// The manual's patterns for reads, scans and watches, with each reply lost or late.
#include <boost/asio/use_future.hpp>
#include <string>
#include <vector>

#include "tests/unit/patterns/busy_client.h"

namespace quorate::patterns::read_patterns_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

class ReadPatterns : public BusyClient {
 protected:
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
      EXPECT_TRUE(ContentsOf(mirror.Items()) == Stored(range, AsOf(at)));
    }
  });
}

}  // namespace
}  // namespace quorate::patterns::read_patterns_test
