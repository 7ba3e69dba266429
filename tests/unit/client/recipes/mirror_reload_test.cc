// The lists that on_change receives when a mirror reloads.
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <format>
#include <functional>
#include <future>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "quorate/client.h"
#include "tests/support/client_test_util.h"

namespace quorate::mirror_reload_test {
namespace {

using testing::FakeRequest;
using testing::FakeSession;
using Changes = std::vector<KeyChange>;

struct Stored {
  std::string value;
  std::uint64_t revision = 0;
  std::uint64_t version = 0;  // 0: the key has no history
  bool operator==(const Stored&) const = default;
};
using Contents = std::map<std::string, Stored>;

struct State {
  std::uint64_t index = 0;
  Contents contents;
};

// Answers each scan with the next state, one key per page. Until the last one, it rejects every
// watch, as after a compaction or a rollback.
class ChangingNode {
 public:
  explicit ChangingNode(std::vector<State> states) : states_(std::move(states)) {}

  void operator()(FakeSession& session, const FakeRequest& request) {
    if (request.type == wire::FrameType::kScan) return Scan(session, request);
    if (scans_ == states_.size()) return;
    const bool rolled_back = states_[scans_].index < states_[scans_ - 1].index;
    session.Refuse(request, rolled_back ? wire::FUTURE_TOKEN : wire::COMPACTED);
  }

 private:
  void Scan(FakeSession& session, const FakeRequest& request) {
    if (request.scan().cursor() == 0) unsent_ = states_.at(scans_++).contents;
    wire::ScanPage page;
    if (!unsent_.empty()) {
      const auto first = unsent_.extract(unsent_.begin());
      wire::ScanPage::Item& item = *page.add_items();
      item.set_key(first.key());
      item.set_value(first.mapped().value);
      item.set_mod_index(first.mapped().revision);
      item.set_version(first.mapped().version);
    }
    page.set_count(page.items_size());
    page.set_cursor(unsent_.empty() ? 0 : 1);
    const wire::ReplyHeader header = testing::Success(1, states_[scans_ - 1].index);
    session.Reply(request, header, page.SerializeAsString());
  }

  std::vector<State> states_;
  std::size_t scans_ = 0;
  Contents unsent_;
};

Contents ContentsOf(const Mirror& mirror) {
  Contents contents;
  for (const Item& item : mirror.ReadAll(kWaitForever).value()) {
    contents[item.key] = {item.value, item.revision, item.version};
  }
  EXPECT_EQ(mirror.Count(kWaitForever).value(), contents.size());
  return contents;
}

// Returns the list of each load, and checks that the mirror has the new state by then.
std::vector<Changes> ListsFor(const std::vector<State>& states) {
  ChangingNode script(states);  // The node copies its script for each request.
  const testing::FakeNode node({}, std::ref(script));
  std::promise<const Mirror*> made;
  std::promise<void> done;
  std::vector<Changes> lists;
  Client client(testing::At({node.address()}));
  const auto on_change = [&, handle = made.get_future().share()](const Changes& changes) {
    EXPECT_TRUE(ContentsOf(*handle.get()) == states.at(lists.size()).contents) << lists.size();
    lists.push_back(changes);
    if (lists.size() == states.size()) done.set_value();
  };
  const Mirror mirror = client.Mirror(Range::All(), {.on_change = on_change});
  made.set_value(&mirror);
  EXPECT_EQ(done.get_future().wait_for(std::chrono::minutes(5)), std::future_status::ready);
  mirror.StopAndWait();
  return lists;
}

// The list of the reload from one state to the other.
std::string Reload(const State& before, const State& after) {
  const std::vector<Changes> lists = ListsFor({before, after});
  EXPECT_TRUE(lists.at(0).empty()) << "the initial load has no differences";
  std::string text;
  for (const KeyChange& one : lists.at(1)) {
    EXPECT_TRUE(one.from_reload);
    text +=
        std::format("{}{}{}@{} ", one.key, one.deleted ? " deleted" : "=", one.value, one.revision);
  }
  return text;
}

TEST(MirrorReload, DeliversItsDifferencesAsOneListInKeyOrder) {
  const State before{9, {{"a", {"1", 1}}, {"c", {"2", 2}}, {"d", {"3", 3}}, {"f", {"4", 4}}}};
  const State after{20, {{"b", {"5", 17}}, {"c", {"2", 2}}, {"d", {"6", 12}}, {"e", {"", 15}}}};
  EXPECT_EQ(Reload(before, after), "a deleted@20 b=5@17 d=6@12 e=@15 f deleted@20 ");
}

TEST(MirrorReload, FillsAndEmptiesTheCopy) {
  const Contents both = {{"a", {"1", 7}}, {"b", {"2", 8}}};
  EXPECT_EQ(Reload({5, {}}, {9, both}), "a=1@7 b=2@8 ");
  EXPECT_EQ(Reload({9, both}, {20, {}}), "a deleted@20 b deleted@20 ");
}

TEST(MirrorReload, ReportsAWriteOfTheSameValue) {
  EXPECT_EQ(Reload({9, {{"a", {"1", 7}}}}, {20, {{"a", {"1", 15}}}}), "a=1@15 ");
}

TEST(MirrorReload, ReportsAnotherValueAtTheSameRevisionAfterARollback) {
  const State before{20, {{"a", {"lost", 7}}, {"b", {"newer", 15}}}};
  const State after{9, {{"a", {"other", 7}}, {"b", {"older", 3}}}};
  EXPECT_EQ(Reload(before, after), "a=other@7 b=older@3 ");
}

TEST(MirrorReload, CallsBackWithAnEmptyListIfNothingDiffers) {
  for (const Contents& contents : {Contents(), Contents{{"a", {"1", 7}}}}) {
    EXPECT_EQ(Reload({9, contents}, {20, contents}), "");
  }
}

TEST(MirrorReload, OnlyAKeyWithHistoryHasARecord) {
  const Changes changes = ListsFor({{5, {}}, {9, {{"a", {"1", 7, 2}}, {"b", {"2", 8}}}}}).at(1);
  EXPECT_EQ(changes.at(0).record, (RecordMeta{.revision = 7, .version = 2}));
  EXPECT_FALSE(changes.at(1).record);
}

TEST(MirrorReload, AProgramThatAppliesEachListEqualsTheMirror) {
  std::mt19937 random(1);
  std::vector<State> states(100);
  std::uint64_t index = 10;
  for (State& state : states) {
    state.index = ++index;
    for (const char* key : {"a", "b", "c", "d"}) {
      if (random() % 3 != 0) state.contents[key] = {std::to_string(random() % 2), 1 + random() % 2};
    }
  }
  const std::vector<Changes> lists = ListsFor(states);
  Contents own = states.front().contents;
  for (std::size_t i = 0; i < states.size(); ++i) {
    for (const KeyChange& one : lists.at(i)) {
      const Contents before = own;
      if (one.deleted) {
        own.erase(one.key);
      } else {
        own[one.key] = {one.value, one.revision};
      }
      EXPECT_FALSE(own == before) << "load " << i << " lists the unchanged key " << one.key;
    }
    ASSERT_TRUE(own == states[i].contents) << "after load " << i;
  }
}

}  // namespace
}  // namespace quorate::mirror_reload_test
