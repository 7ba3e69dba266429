// Watches against nodes that are stale, silent, old or without the history.
#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/use_future.hpp>
#include <chrono>
#include <future>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "client/call/watch_state.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_watch_test {
namespace {

using namespace std::chrono_literals;
using internal::WatchState;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;

constexpr std::uint64_t kMinuteUs = 60'000'000;
constexpr Token kStart{.index = 9};

wire::WatchRequest WatchOf(const FakeRequest& request) {
  wire::WatchRequest watch;
  EXPECT_TRUE(watch.ParseFromString(request.header));
  return watch;
}

// Each character of `keys` is a change at index 10.
wire::WatchPage PageOf(std::uint64_t next, const std::string& keys) {
  wire::WatchPage page;
  page.mutable_next()->set_index(next);
  for (const char key : keys) {
    wire::WatchPage::Change& change = *page.add_changes();
    change.set_key({key});
    change.set_index(10);
  }
  return page;
}

testing::Script Serve(std::uint64_t node, std::uint64_t age_us, const wire::WatchPage& page) {
  return [=](FakeSession& session, const FakeRequest& request) {
    session.Reply(request, testing::Aged(node, page.next().index(), age_us),
                  page.SerializeAsString());
  };
}

std::string ChangedKeys(const ChangePage& page) {
  std::string keys;
  for (const KeyChange& change : page.changes) keys += change.key;
  return keys;
}

// The client's watches are at node 1, and node 2 has not been asked.
class TwoNodeWatch : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(Next());
    ASSERT_EQ(second_.requests(), 0);
  }
  Result<ChangePage> Next(WatchOptions options = {}) {
    return client_.NextChanges(Range::All(), options.From(kStart));
  }

  FakeNode second_{{.id = 2}, Serve(2, 0, PageOf(10, "abc"))};
  FakeNode first_{{.members = {testing::MakeHint(2, second_.address())}},
                  Serve(1, 0, PageOf(9, ""))};
  Client client_{testing::At({first_.address()})};
};

TEST_F(TwoNodeWatch, LeavesAStaleNodeAndStaysAtTheFreshOne) {
  first_.SetScript(Serve(1, kMinuteUs, PageOf(9, "")));
  for (int i = 0; i < 3; ++i) {
    const ChangePage page = Next().value();
    EXPECT_EQ(ChangedKeys(page), "abc");
    EXPECT_EQ(page.trouble, "");
  }
  EXPECT_EQ(first_.requests(), 2);
}

TEST_F(TwoNodeWatch, ContinuesAfterANodeLosesItsView) {
  first_.SetScript([](FakeSession& session, const FakeRequest& request) {
    session.Refuse(request, wire::CURSOR_EXPIRED);
  });
  EXPECT_EQ(ChangedKeys(Next().value()), "abc");
}

TEST_F(TwoNodeWatch, LeavesASilentNodeWhateverItsQuietTime) {
  first_.SetScript(testing::Silence);
  EXPECT_EQ(ChangedKeys(Next(WatchOptions().Quiet(1h).MaxAge(1s)).value()), "abc");
}

TEST_F(TwoNodeWatch, DeliversTheFurthestPageWithTroubleIfNoNodeIsFresh) {
  first_.SetScript(Serve(1, kMinuteUs, PageOf(9, "")));
  second_.SetScript(Serve(2, kMinuteUs, PageOf(10, "abc")));
  const ChangePage page = Next().value();
  EXPECT_EQ(ChangedKeys(page), "abc");
  EXPECT_NE(page.trouble.find("older than 3000 ms"), std::string::npos);
}

TEST_F(TwoNodeWatch, StaysAndReportsIfPinned) {
  first_.SetScript(Serve(1, kMinuteUs, PageOf(9, "")));
  EXPECT_NE(Next(WatchOptions().Node(1)).value().trouble.find("node 1"), std::string::npos);
  first_.SetScript(testing::Silence);
  const ChangePage page = Next(WatchOptions().Node(1).MaxAge(100ms)).value();
  EXPECT_NE(page.trouble.find("node 1"), std::string::npos);
  EXPECT_EQ(page.next, kStart);
  EXPECT_EQ(second_.requests(), 0);
}

TEST_F(TwoNodeWatch, ReportsTheStartAndTheEndOfTrouble) {
  first_.SetScript(Serve(1, kMinuteUs, PageOf(9, "")));
  std::vector<bool> troubled;
  int pages = 0;
  const auto each = [&](ChangePage& page) {
    if (++pages == 3) first_.SetScript(Serve(1, 0, PageOf(9, "")));
    return !page.trouble.empty();
  };
  WatchOptions options = WatchOptions().From(kStart).Node(1);
  options.OnTrouble([&](const std::string& trouble) { troubled.push_back(!trouble.empty()); });
  ASSERT_TRUE(client_.Watch(Range::All(), each, options));
  EXPECT_EQ(troubled, (std::vector{true, false}));
}

TEST_F(TwoNodeWatch, EndsWithAnErrorIfACallbackThrows) {
  first_.SetScript(Serve(1, kMinuteUs, PageOf(9, "")));
  WatchOptions options = WatchOptions().From(kStart).Node(1);
  const auto fail = [](const auto& /*argument*/) -> bool { throw std::runtime_error("full"); };
  auto ended = client_.AsyncWatch(Range::All(), fail, options, boost::asio::use_future);
  EXPECT_EQ(ended.get().error().code, ErrorCode::kCallbackFailed);
  const auto go_on = [](ChangePage& /*page*/) { return true; };
  ended = client_.AsyncWatch(Range::All(), go_on, options.OnTrouble(fail), boost::asio::use_future);
  EXPECT_EQ(ended.get().error().code, ErrorCode::kCallbackFailed);
}

TEST_F(TwoNodeWatch, DeliversTheLastPositionOfAStoppingNode) {
  first_.SetScript([](FakeSession& session, const FakeRequest& request) {
    const wire::WatchRequest watch = WatchOf(request);
    if (watch.from().index() == 20) return session.Refuse(request, wire::SHUTTING_DOWN);
    std::this_thread::sleep_for(std::chrono::milliseconds(watch.header().deadline_ms() / 2 + 1));
    Serve(1, 0, PageOf(20, ""))(session, request);
  });
  const ChangePage page = Next(WatchOptions().Quiet(1h).MaxAge(1s)).value();
  EXPECT_EQ(page.next.index, 20U);
  EXPECT_EQ(page.trouble, "");
  EXPECT_EQ(second_.requests(), 0);
}

// Sends "a" as a part of entry 10, and then stops.
void SendOnePart(FakeSession& session, const FakeRequest& request) {
  if (WatchOf(request).skip() > 0) return session.Refuse(request, wire::SHUTTING_DOWN);
  wire::WatchPage page = PageOf(9, "a");
  page.set_partial(true);
  session.Reply(request, testing::Aged(1, 10, 0), page.SerializeAsString());
}

TEST_F(TwoNodeWatch, CompletesAnEntryAtAnotherNode) {
  first_.SetScript(SendOnePart);
  second_.SetScript([](FakeSession& session, const FakeRequest& request) {
    EXPECT_EQ(WatchOf(request).skip(), 1U);
    wire::WatchPage rest = PageOf(10, "bc");
    rest.set_skipped(1);
    Serve(2, 0, rest)(session, request);
  });
  EXPECT_EQ(ChangedKeys(Next().value()), "abc");
}

TEST_F(TwoNodeWatch, DeliversNoPartOfAnEntryThatTheNextNodeLacks) {
  first_.SetScript(SendOnePart);
  wire::WatchPage nothing = PageOf(9, "");
  nothing.set_skipped(1);
  second_.SetScript(Serve(2, kMinuteUs, nothing));
  const ChangePage page = Next().value();
  EXPECT_EQ(ChangedKeys(page), "");
  EXPECT_EQ(page.next.index, 9U);
}

TEST_F(TwoNodeWatch, WaitsForTheNodeThatHasTheHistory) {
  first_.SetScript(testing::Refuse(wire::COMPACTED));
  second_.SetScript([this](FakeSession& session, const FakeRequest& request) {
    if (second_.requests() == 1) return session.Refuse(request, wire::NOT_CAUGHT_UP);
    Serve(2, 0, PageOf(10, "abc"))(session, request);
  });
  EXPECT_EQ(ChangedKeys(Next().value()), "abc");
  second_.SetScript(testing::Refuse(wire::COMPACTED));
  EXPECT_EQ(Next().error().code, ErrorCode::kCompacted);
}

TEST(WatchState, OnlyAFreshNodeStartsTheWaitForTheHistory) {
  using Compaction = WatchState::Compaction;
  const WatchState::Time now = std::chrono::steady_clock::now();
  WatchState watch(WatchOptions().From(kStart));
  Error compacted;
  compacted.because = ErrorCode::kNoLeader;
  watch.OnCompacted(compacted, now);
  EXPECT_EQ(watch.JudgeCompaction(3, now + 1h), Compaction::kUnproven);
  watch.RestartRound();
  compacted.because.reset();
  watch.OnCompacted(compacted, now);
  EXPECT_EQ(watch.JudgeCompaction(3, now + 1s), Compaction::kPending);
  EXPECT_EQ(watch.JudgeCompaction(3, now + 5s), Compaction::kFinal);
}

TEST(WatchState, PollsTwiceInMaxAgeAndKeepsTheQuietTime) {
  const WatchState::Time start = std::chrono::steady_clock::now();
  WatchState watch(WatchOptions().From(kStart));
  std::vector<std::chrono::milliseconds> holds;
  WatchState::Next next = WatchState::Next::kSameNode;
  for (WatchState::Time now = start; next == WatchState::Next::kSameNode;) {
    watch.PrepareRequest(/*probe=*/false, now);
    now += holds.emplace_back(watch.hold());
    next = watch.OnReply({.page = {.next = kStart, .age = 1ms}}, watch.hold(), now);
  }
  EXPECT_EQ(holds, (std::vector{1500ms, 1500ms, 1500ms, 500ms}));
}

TEST(ClientMirror, ReportsAnExceptionAndGoesOn) {
  std::promise<void> watching;
  std::promise<void> resume;
  std::promise<void> updated;
  const FakeNode node({}, [&](FakeSession& session, const FakeRequest& request) {
    if (request.type == wire::FrameType::kScan)
      return session.Reply(request, testing::Success(1, 9));
    if (WatchOf(request).from().index() == 10) return updated.set_value();
    watching.set_value();
    resume.get_future().wait();
    Serve(1, 0, PageOf(10, "a"))(session, request);
  });
  Client client(testing::At({node.address()}));
  const auto on_change = [](const std::vector<KeyChange>& changes) {
    if (changes.empty()) throw std::runtime_error("bad setting");
  };
  const Mirror mirror =
      client.Mirror(Range::All(), MirrorOptions().OnChange(on_change).Quiet(1h).MaxAge(1h));
  watching.get_future().wait();
  EXPECT_EQ(mirror.Trouble(), "on_change threw an exception: bad setting");
  resume.set_value();
  updated.get_future().wait();
  EXPECT_TRUE(mirror.Read("a", kWaitForever).value());
  EXPECT_EQ(mirror.Trouble(), "");
}

}  // namespace
}  // namespace quorate::client_watch_test
