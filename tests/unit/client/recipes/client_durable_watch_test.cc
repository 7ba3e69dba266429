// Watches and mirrors of keys that have history, with a real server whose memory for changes is
// small.
#include <gtest/gtest.h>

#include <boost/asio/use_future.hpp>
#include <chrono>
#include <future>
#include <string>
#include <vector>

#include "client/call/watch_state.h"
#include "quorate/testing.h"

namespace quorate::client_durable_watch_test {
namespace {

using namespace std::chrono_literals;
using internal::WatchState;

class DurableWatch : public ::testing::Test {
 protected:
  std::uint64_t Put(const std::string& key, const std::string& value, std::uint64_t lease = 0) {
    RangeTransaction transaction;
    transaction.Then(RangePut{key, value}.Lease(lease));
    return client_.ExecuteRange(transaction).value().write.revision;
  }
  std::vector<KeyChange> Changes(std::uint64_t after, std::uint64_t through) {
    std::vector<KeyChange> all;
    const auto each = [&](ChangePage& page) {
      all.insert(all.end(), page.changes.begin(), page.changes.end());
      return page.next.index < through;
    };
    const auto end = client_.Watch(range_, each, Patient(after).Previous().AnswerAt(through));
    EXPECT_TRUE(end) << ToString(end.error());
    return all;
  }
  // An idle watch is not answered before the test times out.
  static WatchOptions Patient(std::uint64_t after) {
    return WatchOptions().From({.index = after}).Quiet(1h).MaxAge(1h);
  }
  // Displaces all earlier changes from the node's memory.
  void Forget() {
    for (int i = 0; i < 8; ++i) Put("outside", std::string(400 << 10, 'x'));
  }

  testing::Cluster cluster_{
      {.flags = {"--watch-bytes", "1MiB"}, .history = HistoryOptions().Prefix("h/")}};
  Client& client_ = cluster_.client();
  const Range range_ = Range::Prefix("h/");
};

TEST_F(DurableWatch, JoinsLargeValuesAndLargeEntries) {
  const std::string old_value(1500 << 10, 'a');
  const std::string new_value(1500 << 10, 'b');
  const std::uint64_t created = Put("h/large", old_value);
  const std::uint64_t replaced = Put("h/large", new_value);
  RangeTransaction many;
  for (int i = 1000; i < 2200; ++i) many.Then(RangePut{"h/" + std::to_string(i), "v"});
  const std::uint64_t last = client_.ExecuteRange(many).value().write.revision;
  Forget();
  const auto outside = client_.NextChanges(Range::All(), Patient(created));
  ASSERT_EQ(outside.error().code, ErrorCode::kCompacted);

  const std::vector<KeyChange> changes = Changes(created, last);
  ASSERT_EQ(changes.size(), 1201U);
  EXPECT_TRUE(changes[0].value == new_value && changes[0].previous == old_value);
  EXPECT_EQ(changes[0].record, (RecordMeta{replaced, created, 2, 0}));
  EXPECT_EQ(changes[0].previous_record, (RecordMeta{created, created, 1, 0}));
  for (int i = 1; i <= 1200; ++i) ASSERT_EQ(changes[i].key, "h/" + std::to_string(999 + i));
}

TEST_F(DurableWatch, IsAnsweredAtAnIndexWithoutChanges) {
  const std::uint64_t start = Put("h/k", "1");
  Forget();
  const std::uint64_t now = Put("outside", "1");
  EXPECT_TRUE(Changes(start, now).empty());
  auto held =
      client_.AsyncNextChanges(range_, Patient(start).AnswerAt(now + 5), boost::asio::use_future);
  while (Put("outside", "2") < now + 5) {
  }
  ASSERT_EQ(held.wait_for(30s), std::future_status::ready);
  EXPECT_GE(held.get().value().next.index, now + 5);
}

TEST_F(DurableWatch, AMirrorKeepsTheMetadata) {
  const std::uint64_t lease = client_.GrantLease(1h).value().id;
  const std::uint64_t created = Put("h/k", "1");
  std::promise<void> changed;
  const auto on_change = [&](const std::vector<KeyChange>& changes) {
    if (!changes.empty()) changed.set_value();
  };
  const Mirror mirror = client_.Mirror(range_, MirrorOptions().OnChange(on_change));
  ASSERT_TRUE(mirror.Wait(30s));
  Put("h/k", "2", lease);
  changed.get_future().wait();
  const Item item = mirror.Read("h/k", kWaitForever).value().value_or(Item());
  EXPECT_EQ(item.create_revision, created);
  EXPECT_EQ(item.version, 2U);
  EXPECT_EQ(item.lease, lease);
}

TEST(WatchState, KeepsHalfAChangeWhileTheNodeIsTooBusy) {
  const Token start{.index = 9};
  WatchState::Time now = std::chrono::steady_clock::now();
  WatchState watch(WatchOptions().From(start));
  const auto reply = [&](internal::WatchReply sent) {
    watch.PrepareRequest(/*probe=*/false, now);
    sent.page.age = 1ms;
    return watch.OnReply(std::move(sent), 1min, now += 1min);
  };
  reply({.page = {.next = start},
         .partial = true,
         .position = 7,
         .previous_only = KeyChange{.key = "k", .revision = 10, .previous = "old"}});
  EXPECT_EQ(reply({.page = {.next = start}}), WatchState::Next::kSameNode);
  EXPECT_TRUE(watch.has_previous());
  EXPECT_EQ(watch.skip(), 0U);
  EXPECT_EQ(watch.skip_position(), 7U);
  reply({.page = {.changes = {{.key = "k", .revision = 10}}, .next = {.index = 10}}});
  EXPECT_EQ(watch.TakePage(now).changes.at(0).previous, "old");
}

TEST(WatchState, AStalePageAgesWhileOtherNodesAreAsked) {
  const Token start{.index = 9};
  const WatchState::Time now = std::chrono::steady_clock::now();
  WatchState watch(WatchOptions().From(start));
  watch.PrepareRequest(/*probe=*/false, now);
  watch.OnReply({.page = {.next = start, .age = 4s}}, 1ms, now);
  watch.OnReply({.page = {.next = start, .age = 9s}}, 1ms, now + 1s);
  EXPECT_EQ(watch.TakePage(now + 3s).age, 7s);
}

}  // namespace
}  // namespace quorate::client_durable_watch_test
