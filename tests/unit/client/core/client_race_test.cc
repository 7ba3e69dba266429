// Reads, scans and watches beside one sick node.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <boost/asio/use_future.hpp>
#include <chrono>
#include <cstdint>
#include <future>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/member_client.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_race_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using testing::Answer;
using testing::At;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;
using testing::MakeHint;
using testing::Script;
using testing::Silence;
using testing::Success;
using testing::UpperLimit;

Script Delayed(std::chrono::milliseconds delay, Script script) {
  return [delay, next = std::move(script)](FakeSession& session, const FakeRequest& request) {
    session.After(delay, [next, request](FakeSession& later) { next(later, request); });
  };
}

// The node answers pings at once, whatever it does with other requests.
Script Alive(Script script) {
  return [next = std::move(script)](FakeSession& session, const FakeRequest& request) {
    if (request.type != wire::FrameType::kPing) return next(session, request);
    wire::PingReply reply;
    reply.set_confirmation_us(1);
    std::string frame;
    wire::AppendFrame(frame, request.type, wire::kFlagReply, request.id, reply, std::string_view());
    session.Raw(std::move(frame));
  };
}

// The node's state is at `index`, and a read that needs more waits for ever.
Script StuckAt(std::uint64_t node, std::uint64_t index) {
  return [=](FakeSession& session, const FakeRequest& request) {
    if (request.get().freshness().token().index() > index) return;
    session.Reply(request, Success(node, index));
  };
}

// A page with one key. The scan ends unless `cursor` is set.
Script Page(std::uint64_t node, const std::string& key, std::uint64_t cursor = 0,
            std::uint64_t version = 0) {
  wire::ScanPage page;
  page.add_items()->set_key(key);
  page.mutable_items(0)->set_version(version);
  page.set_count(1);
  page.set_cursor(cursor);
  return [node, body = page.SerializeAsString()](FakeSession& session, const FakeRequest& request) {
    session.Reply(request, Success(node, 5), body);
  };
}

template <typename Condition>
bool Eventually(const Condition& condition) {
  for (const testing::Stopwatch watch; watch.elapsed() < 60s; std::this_thread::sleep_for(10ms)) {
    if (condition()) return true;
  }
  return false;
}

bool IsSimulated() {
  return UpperLimit(0ms) == 0ms;
}

// A client's only endpoint is node 1, which leads, and names node 2.
class TwoNodes : public ::testing::Test {
 protected:
  Options ClientOptions() const { return At({first_.address()}).Timeout(60s); }
  // As in a node's HTTP and etcd ports.
  MemberOptions PortOptions() const {
    MemberOptions options(ClientOptions().Gateway().SessionGuarantees(false));
    options.member_address = [](std::uint64_t /*member*/) { return std::string(); };
    return options;
  }
  void Serve(Script first, Script second) {
    first_.SetScript(Alive(std::move(first)));
    second_.SetScript(Alive(std::move(second)));
  }
  static std::uint64_t NodeOfGet(Client& client, const Level& level = kEventual) {
    return client.Get("k", {.level = level}).value().certificate.node;
  }

  std::atomic<std::uint64_t> noted_ = 0;  // by a script, which may outlive the test's variables
  FakeNode second_{{.id = 2, .confirmation_us = 1}, Silence};
  FakeNode first_{{.id = 1,
                   .leader = MakeHint(1, ""),
                   .members = {MakeHint(2, second_.address())},
                   .confirmation_us = 1},
                  Silence};
};

TEST_F(TwoNodes, ASlowReadAlsoAsksAnotherNodeAtEveryLevel) {
  Serve(Silence, Answer(Success(2, 5)));
  for (const Level& level : {kStrong, StaleBy(1s), AtLeast({.index = 3}), kEventual}) {
    Client client(ClientOptions());
    const testing::Stopwatch watch;
    EXPECT_EQ(NodeOfGet(client, level), 2U);
    EXPECT_LT(watch.elapsed(), UpperLimit(30ms));
  }
}

TEST_F(TwoNodes, LaterReadsAvoidTheLoserAndReturnOnceItHasRecovered) {
  Serve([&](FakeSession&, const FakeRequest&) { ++noted_; }, Answer(Success(2, 5)));
  Client client(ClientOptions());
  for (int i = 0; i < 20; ++i) EXPECT_EQ(NodeOfGet(client), 2U);
  EXPECT_LT(noted_, IsSimulated() ? 2U : 10U);
  first_.SetScript(Alive(Answer(Success(1, 5))));
  int in_a_row = 0;
  EXPECT_TRUE(Eventually([&] {
    in_a_row = NodeOfGet(client) == 1 ? in_a_row + 1 : 0;
    return in_a_row == 10;
  }));
}

TEST_F(TwoNodes, AllReadsThatWaitAtTheLoserFollow) {
  Serve(Silence, Answer(Success(2, 5)));
  Client client(ClientOptions());
  const testing::Stopwatch watch;
  std::vector<std::future<Result<GetReply>>> reads(300);
  for (auto& read : reads) {
    read = client.AsyncGet("k", {.level = kEventual}, boost::asio::use_future);
  }
  for (auto& read : reads) EXPECT_TRUE(read.get());
  EXPECT_LT(watch.elapsed(), UpperLimit(50ms));
}

TEST_F(TwoNodes, WritesAndPinnedReadsAndClientsThatOptOutNeverRace) {
  Serve(Delayed(300ms, Answer(Success(1, 5))), Answer(Success(2, 5)));
  Client client(ClientOptions());
  EXPECT_EQ(client.Put("k", "v").value().certificate.node, 1U);
  EXPECT_EQ(client.Get("k", {.level = kEventual, .node = 1}).value().certificate.node, 1U);
  Client thrifty(ClientOptions().RaceReads(false));
  EXPECT_EQ(NodeOfGet(thrifty), 1U);
  EXPECT_EQ(second_.requests(), 0);
}

TEST_F(TwoNodes, ALongCountAndAnArrivingReplyDoNotRace) {
  if (!IsSimulated()) GTEST_SKIP() << "the first bytes must arrive within 10 ms";
  Serve(Delayed(1s, Page(1, "a")), Answer(Success(2, 5)));
  Client client(ClientOptions());
  EXPECT_EQ(client.Scan(Range::All(), {.level = kEventual, .count_only = true}).value().count, 1U);
  first_.SetScript([](FakeSession& session, const FakeRequest& request) {
    if (request.type == wire::FrameType::kPing) return;
    std::string frame;
    wire::AppendFrame(frame, request.type, wire::kFlagReply, request.id, Success(1, 5), "value");
    session.Raw(frame.substr(0, 20));
    session.After(80ms, [frame](FakeSession& later) { later.Raw(frame.substr(20)); });
  });
  EXPECT_EQ(NodeOfGet(client), 1U);
  EXPECT_EQ(second_.requests(), 0);
}

TEST_F(TwoNodes, SlowNodesGetFewAdditionalRequests) {
  Serve(Delayed(30ms, Answer(Success(1, 5))), Delayed(30ms, Answer(Success(2, 5))));
  Options options = ClientOptions();
  std::atomic<int> attempts = 0;
  options.observer.on_call = [&](const CallEvent& call) { attempts += call.attempts; };
  Client client(options);
  for (const Level& level : {kStrong, kEventual}) {
    attempts = 0;
    EXPECT_FALSE(client.Get("k", {.level = level, .timeout = 20ms}) && IsSimulated());
    for (int i = 0; i < 200; ++i) ASSERT_TRUE(client.Get("k", {.level = level}));
    EXPECT_LE(attempts, 210);
  }
}

TEST_F(TwoNodes, TheExplanationAndTheSpanShowBothAttempts) {
  for (const std::size_t winner : {0U, 1U}) {
    Serve(winner == 0 ? Delayed(300ms, Answer(Success(1, 5))) : Silence,
          winner == 1 ? Answer(Success(2, 5)) : Silence);
    std::promise<CallSpan> ended;
    Options options = ClientOptions();
    options.traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    options.observer.on_span = [&](const CallSpan& span) { ended.set_value(span); };
    Client client(options);
    const auto got = client.Get("k", ReadOptions().Level(kEventual).Explain());
    const std::vector<Attempt>& attempts = got.value().explanation->attempts;
    ASSERT_EQ(attempts.size(), 2U);
    EXPECT_EQ(attempts[winner].node, got->certificate.node);
    EXPECT_EQ(attempts[winner].refused, std::nullopt);
    EXPECT_EQ(attempts[1 - winner].refused, ErrorCode::kCancelled);
    EXPECT_GT(attempts[0].took, attempts[1].sent - attempts[0].sent);
    const CallSpan span = ended.get_future().get();
    EXPECT_EQ(span.call.attempts, 2);
    EXPECT_EQ(span.call.node, winner + 1);
    ASSERT_EQ(span.refusals.size(), 1U);
    EXPECT_EQ(span.refusals[0].node, 2 - winner);
  }
}

TEST_F(TwoNodes, AFailureOfOneNodeLeavesTheOtherAttemptRunning) {
  const Script close = [](FakeSession& session, const FakeRequest&) { session.Close(); };
  for (const Script& failure : {testing::Refuse(wire::OVERLOADED), testing::Refuse(wire::INTERNAL),
                                testing::Refuse(wire::DEADLINE), close}) {
    Serve(Delayed(300ms, Answer(Success(1, 5))), failure);
    Client client(ClientOptions());
    EXPECT_EQ(NodeOfGet(client), 1U);
    Serve(Delayed(300ms, failure), Delayed(600ms, Answer(Success(2, 5))));
    Client other(ClientOptions());
    EXPECT_EQ(NodeOfGet(other), 2U);
  }
}

TEST_F(TwoNodes, AFinalErrorDoesNotWaitForTheSickNode) {
  Serve(Silence, testing::Refuse(wire::DENIED));
  Client client(ClientOptions());
  EXPECT_EQ(client.Get("k", {.level = kEventual}).error().code, ErrorCode::kDenied);
}

TEST_F(TwoNodes, ARaceEndsWithItsDeadlineItsCancellationOrItsClient) {
  Serve(Silence, Silence);
  Client client(ClientOptions());
  EXPECT_EQ(client.Get("k", {.timeout = 100ms}).error().code, ErrorCode::kDeadline);
  const Cancellation stop = Cancellation::Make();
  auto cancelled = client.AsyncGet("k", {.cancellation = stop}, boost::asio::use_future);
  auto closed = client.AsyncGet("k", {}, boost::asio::use_future);
  std::this_thread::sleep_for(500ms);
  stop.Cancel();
  EXPECT_EQ(cancelled.get().error().code, ErrorCode::kCancelled);
  client.Close();
  EXPECT_EQ(closed.get().error().code, ErrorCode::kClosed);
}

TEST_F(TwoNodes, AnOlderAnswerDoesNotWinAgainstTheClientsToken) {
  Serve(Answer(Success(1, 9)), Answer(Success(2, 5)));
  Client client(ClientOptions());
  ASSERT_TRUE(client.Put("k", "v"));
  first_.SetScript(Alive(Delayed(300ms, Answer(Success(1, 9)))));
  EXPECT_EQ(NodeOfGet(client), 1U);
}

TEST_F(TwoNodes, TheNextStepOfAnSlaAvoidsTheSlowNode) {
  Serve(Silence, [](FakeSession& session, const FakeRequest& request) {
    if (request.get().freshness().has_max_age_us())
      return session.Refuse(request, wire::OVERLOADED);
    session.Reply(request, Success(2, 5));
  });
  Client client(ClientOptions());
  const auto got =
      client.Get("k", ReadOptions().Sla(ParseSla("bounded:1s@500ms>eventual").value()).Explain());
  const std::vector<Attempt>& attempts = got.value().explanation->attempts;
  EXPECT_EQ(std::ranges::find(attempts, 1U, &Attempt::rung)->node, 2U);
}

TEST_F(TwoNodes, AnEventualReadNeedsNoStateThatAnotherNodeHasShown) {
  Serve(StuckAt(1, 9), StuckAt(2, 20));
  Client client(ClientOptions().SessionGuarantees(false));
  ASSERT_EQ(NodeOfGet(client, AtLeast({.index = 20})), 2U);
  second_.Stop();
  EXPECT_EQ(client.Get("k", {.level = kEventual}).value().certificate.applied_index, 9U);
}

TEST_F(TwoNodes, APortAsksAnotherNodeOnlyForWhatItsOwnLacks) {
  if (!IsSimulated()) GTEST_SKIP() << "the own node must answer within 10 ms";
  Serve(
      [&](FakeSession& session, const FakeRequest& request) {
        if (request.get().freshness().token().index() > 9) ++noted_;
        StuckAt(1, 9)(session, request);
      },
      StuckAt(2, 20));
  MemberClient client(PortOptions());
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(NodeOfGet(client, AtLeast({.index = 20})), 2U);
    EXPECT_EQ(NodeOfGet(client, AtLeast({.index = 9})), 1U);
    EXPECT_EQ(NodeOfGet(client), 1U);
  }
  EXPECT_EQ(noted_, 1U);
}

TEST_F(TwoNodes, APortLeavesItsOwnNodeDuringEachKindOfFaultAndReturns) {
  const Script close = [](FakeSession& session, const FakeRequest&) { session.Close(); };
  for (const Script& fault : {Alive(Silence), Script(Silence), close, Alive(testing::Stale(1)),
                              Alive(testing::Refuse(wire::SHUTTING_DOWN))}) {
    for (const Level& level : {kEventual, StaleBy(1s)}) {
      Serve(Silence, Answer(Success(2, 5)));
      first_.SetScript(fault);
      MemberClient client(PortOptions());
      for (int i = 0; i < 10; ++i, std::this_thread::sleep_for(100ms)) {
        const testing::Stopwatch watch;
        EXPECT_EQ(NodeOfGet(client, level), 2U);
        EXPECT_LT(watch.elapsed(), UpperLimit(50ms));
      }
      first_.SetScript(Alive(Answer(Success(1, 5))));
      const testing::Stopwatch watch;
      EXPECT_TRUE(Eventually([&] { return NodeOfGet(client, level) == 1; }));
      EXPECT_LT(watch.elapsed(), UpperLimit(5s));
    }
  }
}

TEST_F(TwoNodes, TheLosersCursorIsClosed) {
  Serve(
      [&](FakeSession& session, const FakeRequest& request) {
        if (!request.scan().close()) return Delayed(300ms, Page(1, "a", 77))(session, request);
        noted_ = request.scan().cursor();
      },
      Page(2, "a"));
  Client client(ClientOptions());
  EXPECT_EQ(client.ScanAll(Range::All(), {.level = kEventual}).value().certificate.node, 2U);
  EXPECT_TRUE(Eventually([&] { return noted_ == 77; }));
}

TEST_F(TwoNodes, ScansWithHistoryLeaveANodeThatFallsSilentBetweenTwoPages) {
  const auto pause_after_one_page = [&] {
    second_.SetScript(Alive(Page(2, "b")));
    first_.SetScript([](FakeSession& session, const FakeRequest& request) {
      const bool is_first = request.type == wire::FrameType::kScan && request.scan().cursor() == 0;
      if (is_first) Page(1, "a", 77, /*version=*/1)(session, request);
    });
  };
  pause_after_one_page();
  const testing::Stopwatch watch;
  Client client(ClientOptions().RaceReads(false));
  const ScanPage all = client.ScanAll(Range::All(), {.level = kEventual}).value();
  ASSERT_EQ(all.items.size(), 2U);
  EXPECT_EQ(all.items[1].key, "b");
  Client other(ClientOptions().RaceReads(false));
  const auto each = [](Item& /*item*/) { return true; };
  EXPECT_EQ(other.ForEach(Range::All(), each, {.level = kEventual}).value().count, 2U);
  EXPECT_LT(watch.elapsed(), UpperLimit(1s));
  Client pinned(ClientOptions());
  const auto options = ScanOptions().Level(kEventual).Node(1).Timeout(1s);
  EXPECT_EQ(pinned.ScanAll(Range::All(), options).error().code, ErrorCode::kDeadline);
}

// The range may change meanwhile, and then only that node can complete the scan.
TEST_F(TwoNodes, AForEachWithoutHistoryWaitsForASilentNode) {
  second_.SetScript(Alive(Page(2, "c")));
  first_.SetScript([](FakeSession& session, const FakeRequest& request) {
    if (request.type != wire::FrameType::kScan) return;
    const bool is_first = request.scan().cursor() == 0;
    (is_first ? Page(1, "a", 77) : Delayed(1500ms, Page(1, "b")))(session, request);
  });
  Client client(ClientOptions().RaceReads(false));
  std::string keys;
  const auto add = [&](const Item& item) { return keys += item.key, true; };
  EXPECT_TRUE(client.ForEach(Range::All(), add, {.level = kEventual, .timeout = 60s}));
  EXPECT_EQ(keys, "ab");
}

TEST_F(TwoNodes, AScanThatHasLeftItsNodeClosesItsCursorThere) {
  second_.SetScript(Alive(Page(2, "b")));
  first_.SetScript([&](FakeSession& session, const FakeRequest& request) {
    if (request.type != wire::FrameType::kScan) return;
    const wire::ScanRequest scan = request.scan();
    if (scan.close()) return noted_.store(scan.cursor());
    (scan.cursor() == 0 ? Page(1, "a", 77) : Delayed(1500ms, Page(1, "c", 78)))(session, request);
  });
  Client client(ClientOptions().RaceReads(false));
  EXPECT_EQ(client.ScanAll(Range::All(), {.level = kEventual}).value().items.back().key, "b");
  EXPECT_TRUE(Eventually([&] { return noted_ == 78; }));
}

TEST_F(TwoNodes, ALongScanAllOutlastsAShorterSilence) {
  second_.SetScript(Alive(Page(2, "b")));
  const auto scan_with_second_page = [&](const Script& second_page) {
    noted_ = 0;
    first_.SetScript([this, second_page](FakeSession& session, const FakeRequest& request) {
      if (request.type == wire::FrameType::kScan && request.scan().cursor() != 0) {
        noted_ = 1;
        second_page(session, request);
      } else if (noted_ == 0) {
        Alive(Delayed(2s, Page(1, "a", 77)))(session, request);
      }
    });
    Client client(ClientOptions().RaceReads(false));
    return client.ScanAll(Range::All(), {.level = kEventual}).value().items.back().key;
  };
  EXPECT_EQ(scan_with_second_page(Delayed(1s, Page(1, "c"))), "c");
  const testing::Stopwatch watch;
  EXPECT_EQ(scan_with_second_page(Silence), "b");
  EXPECT_LT(watch.elapsed(), UpperLimit(4100ms));
}

// The node has applied `index`. It holds a watch that it cannot advance, and a read that needs
// more.
Script MirrorSource(std::uint64_t node, std::uint64_t index) {
  return [=](FakeSession& session, const FakeRequest& request) {
    if (request.type == wire::FrameType::kScan) {
      if (request.scan().freshness().token().index() > index) return;
      return session.Reply(request, Success(node, index));
    }
    wire::WatchRequest watch;
    ASSERT_TRUE(watch.ParseFromString(request.header));
    if (watch.from().index() >= index) return;
    wire::WatchPage page;
    page.mutable_next()->set_index(index);
    page.add_changes()->set_key("k");
    page.mutable_changes(0)->set_index(index);
    session.Reply(request, testing::Aged(node, index, 0), page.SerializeAsString());
  };
}

TEST_F(TwoNodes, AMirrorThatIsWaitedForLeavesALaggingNode) {
  Serve(MirrorSource(1, 5), Silence);
  Client client(ClientOptions());
  const Mirror mirror = client.Mirror(Range::All(), MirrorOptions().Quiet(1h).MaxAge(1h));
  ASSERT_TRUE(mirror.Wait(60s));
  second_.SetScript(Alive(MirrorSource(2, 9)));
  EXPECT_TRUE(mirror.WaitFor({.index = 9}, UpperLimit(50ms)));
  EXPECT_TRUE(mirror.Read("k", kWaitForever).value());
}

TEST_F(TwoNodes, AWatchWaitsForAPageThatIsSlowAtEveryNode) {
  Serve(Delayed(1500ms, MirrorSource(1, 9)), Delayed(1500ms, MirrorSource(2, 9)));
  Client client(ClientOptions());
  const ChangePage page =
      client.NextChanges(Range::All(), WatchOptions().From({.index = 5}).MaxAge(200ms)).value();
  EXPECT_EQ(page.changes.size(), 1U);
  EXPECT_EQ(page.next.index, 9U);
}

TEST_F(TwoNodes, AWatchWithoutAnotherNodeReportsASlowPageAndThenWaitsForIt) {
  second_.Stop();
  for (const std::uint64_t node : {1U, 0U}) {
    for (const auto delay : {1500ms, IsSimulated() ? 40'000ms : 2000ms}) {
      first_.SetScript(Alive(Delayed(delay, MirrorSource(1, 9))));
      Client client(ClientOptions());
      const WatchOptions options = WatchOptions().From({.index = 5}).MaxAge(200ms).Node(node);
      const testing::Stopwatch watch;
      ChangePage page = client.NextChanges(Range::All(), options).value();
      EXPECT_NE(page.trouble, "");
      EXPECT_LT(watch.elapsed(), UpperLimit(400ms));
      for (int i = 0; i < 3 && page.changes.empty(); ++i) {
        page = client.NextChanges(Range::All(), options).value();
      }
      EXPECT_EQ(page.next.index, 9U);
    }
  }
}

TEST_F(TwoNodes, APinnedWatchKeepsReportingASilentNodeInTime) {
  Client client(ClientOptions());
  for (int i = 0; i < 4; ++i) {
    const testing::Stopwatch watch;
    const WatchOptions options = WatchOptions().From({.index = 5}).MaxAge(200ms).Node(1);
    EXPECT_NE(client.NextChanges(Range::All(), options).value().trouble, "");
    EXPECT_LT(watch.elapsed(), UpperLimit(1s));
  }
}

TEST_F(TwoNodes, WatchesReturnToANodeThatReadsHadFoundToLag) {
  Serve(MirrorSource(1, 9), MirrorSource(2, 9));
  Client client(ClientOptions());
  const auto node_of_watch = [&] {
    return client.NextChanges(Range::All(), WatchOptions().From({.index = 5}))
        .value()
        .certificate.node;
  };
  ASSERT_EQ(node_of_watch(), 1U);
  second_.SetScript(Alive(MirrorSource(2, 20)));
  ASSERT_TRUE(client.Scan(Range::All(), {.level = AtLeast({.index = 20})}));
  EXPECT_EQ(node_of_watch(), 2U);
  if (!IsSimulated()) GTEST_SKIP() << "the return takes 30 s";
  EXPECT_TRUE(Eventually([&] { return std::this_thread::sleep_for(1s), node_of_watch() == 1; }));
}

// The endpoints are spelled differently from the advertised addresses.
class NamedEndpoints : public ::testing::Test {
 protected:
  Result<WriteReply> PutBeside(const FakeNode& third) {
    const std::vector<std::string> endpoints{one_.address(), two_.address(), third.address()};
    return Client(At(endpoints).DialTimeout(1h).Timeout(60s)).Put("k", "v");
  }

  const std::vector<wire::Hint> members_{MakeHint(1, "localhost:1"), MakeHint(2, "localhost:2"),
                                         MakeHint(3, "localhost:3")};
  FakeNode one_{{.id = 1, .members = members_}, testing::KeyValueScript(1)};
  FakeNode two_{{.id = 2, .members = members_}, testing::KeyValueScript(2)};
};

TEST_F(NamedEndpoints, ASilentMinorityDelaysTheFirstCallOnlyBriefly) {
  const testing::Stopwatch watch;
  EXPECT_TRUE(PutBeside(FakeNode({.id = 3, .answer_hello = false}, nullptr)));
  EXPECT_LT(watch.elapsed(), UpperLimit(150ms));
}

TEST_F(NamedEndpoints, OneSilentEndpointOfTwoFailsNoCall) {
  const FakeNode silent({.id = 3, .answer_hello = false}, nullptr);
  for (const auto timeout : {UpperLimit(40ms), UpperLimit(450ms)}) {
    const Options options = At({one_.address(), silent.address()}).DialTimeout(1h).Timeout(timeout);
    EXPECT_TRUE(Client(options).Put("k", "v"));
    EXPECT_TRUE(Client(options).Get("k"));
    EXPECT_TRUE(Client(options).Get("k", {.level = kEventual}));
  }
}

TEST_F(NamedEndpoints, AWriteThatPrecedesALateConflictHasAnUnknownOutcome) {
  one_.SetScript(Silence);
  two_.SetScript(Silence);
  const Error error =
      PutBeside(FakeNode({.id = 3, .cluster_id = 8, .hello_delay = 2s}, nullptr)).error();
  EXPECT_EQ(error.code, ErrorCode::kWrongCluster);
  EXPECT_TRUE(error.maybe_applied());
}

TEST_F(NamedEndpoints, ASlowerEndpointOfAnotherClusterIsStillReported) {
  const FakeNode foreign({.id = 3, .cluster_id = 8, .hello_delay = 20ms}, nullptr);
  EXPECT_EQ(PutBeside(foreign).error().code, ErrorCode::kWrongCluster);
  const FakeNode distant({.id = 3, .cluster_id = 8, .hello_delay = 400ms}, nullptr);
  Client client(At({one_.address(), distant.address()}).DialTimeout(1h).Timeout(60s));
  EXPECT_EQ(client.Put("k", "v").error().code, ErrorCode::kWrongCluster);
}

}  // namespace
}  // namespace quorate::client_race_test
