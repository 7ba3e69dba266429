// Which node a client sends its requests to, and at which address.
#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/use_future.hpp>
#include <chrono>
#include <functional>
#include <future>
#include <mutex>
#include <string>
#include <utility>

#include "tests/support/client_test_util.h"

namespace quorate::client_routing_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using testing::At;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;
using testing::KeyValueScript;
using testing::MakeHint;

Options Patient(std::vector<std::string> endpoints) {
  return At(std::move(endpoints)).DialTimeout(1h).Timeout(60s);
}

TEST(ClientRouting, RoutesReplaceEndpointsAndLearnedAddresses) {
  const std::string first = testing::DeadAddress();
  const FakeNode leader({.id = 2}, KeyValueScript(2));
  const FakeNode follower({.id = 1, .leader = MakeHint(2, "localhost:1")}, KeyValueScript(1));
  Client client(
      Patient({first}).Routes({{first, follower.address()}, {"localhost:1", leader.address()}}));
  const auto put = client.Put("k", "v");
  ASSERT_TRUE(put) << put.error().detail;
  EXPECT_EQ(put->certificate.node, 2U);
}

TEST(ClientRouting, AMalformedRouteIsAnError) {
  const FakeNode node({}, KeyValueScript(1));
  Client client(At({node.address()}).Routes({{node.address(), "no-port"}}));
  const auto got = client.Get("k");
  ASSERT_FALSE(got);
  EXPECT_EQ(got.error().code, ErrorCode::kInvalid);
}

TEST(ClientRouting, TheFirstReadGoesToTheFirstNodeThatAnswers) {
  const FakeNode leader({.id = 1, .answer_hello = false}, nullptr);
  const wire::Hint hint = MakeHint(1, leader.address());
  const FakeNode near({.id = 2, .leader = hint, .members = {hint}, .confirmation_us = 65'000},
                      KeyValueScript(2));
  for (int i = 0; i < 16; ++i) {  // either endpoint may be dialled first
    Client client(Patient({leader.address(), near.address()}));
    const auto got = client.Get("k", {.level = i % 2 == 0 ? kEventual : kStrong});
    ASSERT_TRUE(got) << got.error().detail;
    EXPECT_EQ(got->certificate.node, 2U);
  }
}

TEST(ClientRouting, ReadsMoveToANearerMemberThatWasLearned) {
  const FakeNode near({.id = 2}, KeyValueScript(2));
  const FakeNode far({.id = 1, .members = {MakeHint(2, near.address())}, .hello_delay = 300ms},
                     KeyValueScript(1));
  Client client(Patient({far.address()}));
  const testing::Stopwatch watch;
  while (near.requests() == 0 && watch.elapsed() < 60s) {
    ASSERT_TRUE(client.Get("k", {.level = kEventual}));
  }
  EXPECT_GT(near.requests(), 0);
}

TEST(ClientRouting, AHandshakeThatTimedOutIsRepeatedWithMorePatience) {
  const FakeNode slow({.hello_delay = 300ms}, KeyValueScript(1));
  Client client(At({slow.address()}).DialTimeout(100ms).Timeout(60s));
  EXPECT_TRUE(client.Get("k", {.level = kEventual}));
}

TEST(ClientRouting, NewWritesAvoidASilentLeaderAndEarlierOnesStayUnknown) {
  const FakeNode next({.id = 2, .leader = MakeHint(2, "")}, KeyValueScript(2));
  FakeNode silent({.id = 1,
                   .leader = MakeHint(1, ""),
                   .members = {MakeHint(2, next.address())},
                   .confirmation_us = 100},
                  testing::Silence);
  std::promise<void> noticed;
  std::once_flag once;
  Options options = Patient({silent.address()});
  options.observer.on_log = [&](Severity /*severity*/, std::string_view text) {
    if (text.ends_with("does not answer")) std::call_once(once, [&] { noticed.set_value(); });
  };
  Client client(options);
  auto earlier = client.AsyncPut("k", "earlier", {}, boost::asio::use_future);
  ASSERT_EQ(noticed.get_future().wait_for(30s), std::future_status::ready);
  const auto later = client.Put("k", "later");
  ASSERT_TRUE(later) << later.error().detail;
  EXPECT_EQ(later->certificate.node, 2U);
  silent.Stop();
  const auto lost = earlier.get();
  ASSERT_FALSE(lost);
  EXPECT_TRUE(lost.error().maybe_applied());
  EXPECT_EQ(next.requests(), 1);
}

TEST(ClientRouting, ADeadConnectionToTheLeaderIsReplacedAlthoughAWriteWaitsOnIt) {
  const FakeNode follower({.id = 2}, [](FakeSession& session, const FakeRequest& request) {
    session.Refuse(request, wire::NOT_LEADER, MakeHint(1, ""));
  });
  FakeNode leader({.id = 1,
                   .leader = MakeHint(1, ""),
                   .members = {MakeHint(2, follower.address())},
                   .confirmation_us = 100},
                  testing::Silence);
  leader.SetScript(
      [&, serve = KeyValueScript(1)](FakeSession& session, const FakeRequest& request) {
        if (leader.connections() > 1) serve(session, request);
      });
  std::promise<void> noticed;
  std::once_flag once;
  Options options = Patient({leader.address()});
  options.observer.on_log = [&](Severity /*severity*/, std::string_view text) {
    if (text.ends_with("does not answer")) std::call_once(once, [&] { noticed.set_value(); });
  };
  Client client(options);
  auto earlier =
      client.AsyncPut("k", "earlier", WriteOptions().Timeout(1h), boost::asio::use_future);
  ASSERT_EQ(noticed.get_future().wait_for(30s), std::future_status::ready);
  const auto later = client.Put("k", "later");
  ASSERT_TRUE(later) << later.error().detail;
  EXPECT_TRUE(earlier.get().error().maybe_applied());
}

TEST(ClientRouting, ARejectionAtTheDeadlineIsExplainedOnce) {
  const FakeNode node({.id = 1}, [](FakeSession& session, const FakeRequest& request) {
    session.Refuse(request, wire::STALE);
  });
  Client client(Patient({node.address()}));
  const std::string detail =
      client.Get("k", ReadOptions().Level(StaleBy(1ms)).Timeout(3s)).error().detail;
  EXPECT_TRUE(detail.ends_with("rejected the request")) << detail;
  EXPECT_EQ(detail.rfind("refused by the script"), 0U) << detail;
}

TEST(ClientRouting, AKeepAliveReturnsToALeaderThatAnsweredLate) {
  std::atomic<int> redirects = 0;
  const FakeNode follower({.id = 2}, [&](FakeSession& session, const FakeRequest& request) {
    ++redirects;
    session.Refuse(request, wire::NOT_LEADER, MakeHint(1, ""));
  });
  // The leader answers the first attempt only after the client has left it.
  std::function<void(FakeSession&)> answer_late = [&](FakeSession& session) {
    if (redirects == 0) return session.After(1ms, answer_late);
    session.Reply(FakeRequest{.type = wire::FrameType::kWrite, .id = 2, .header = "", .body = ""},
                  testing::Success(1, 1));
  };
  bool first = true;
  const FakeNode leader({.id = 1,
                         .leader = MakeHint(1, ""),
                         .members = {MakeHint(2, follower.address())},
                         .confirmation_us = 1},
                        [&](FakeSession& session, const FakeRequest& request) {
                          if (request.type == wire::FrameType::kPing) return;
                          if (std::exchange(first, false)) return answer_late(session);
                          session.Refuse(request, wire::LEASE_NOT_FOUND);
                        });
  Client client(At({leader.address()}));
  // After the first third, less time remains than a node stays suspected without a reply.
  const auto kept = client.RenewLease(7, {.timeout = 1400ms});
  ASSERT_FALSE(kept);
  EXPECT_EQ(kept.error().code, ErrorCode::kLeaseNotFound) << kept.error().detail;
  EXPECT_GT(redirects, 0);
}

TEST(ClientRouting, ARepeatableWriteStaysWithALeaderThatAnswersPings) {
  const FakeNode other({.id = 2}, testing::Refuse(wire::NOT_LEADER));
  const FakeNode busy({.id = 1,
                       .leader = MakeHint(1, ""),
                       .members = {MakeHint(2, other.address())},
                       .confirmation_us = 100},
                      [](FakeSession& session, const FakeRequest& request) {
                        if (request.type != wire::FrameType::kPing) return;
                        wire::PingReply reply;
                        reply.mutable_leader()->set_node_id(1);
                        std::string frame;
                        wire::AppendFrame(frame, request.type, wire::kFlagReply, request.id, reply,
                                          std::string_view());
                        session.Raw(std::move(frame));
                      });
  Client client(At({busy.address()}).Timeout(1s));
  const auto opened = client.OpenSession();
  ASSERT_FALSE(opened);
  EXPECT_EQ(opened.error().attempts, 1) << opened.error().detail;
}

// Node 1 is silent after its handshake. Node 2 names `leader`, and would accept every write.
struct SilentLeader {
  void Answer(FakeSession& session, const FakeRequest& request) {
    if (request.type == wire::FrameType::kWrite) ++writes_to_other;
    if (request.type != wire::FrameType::kPing)
      return session.Reply(request, testing::Success(2, 1));
    wire::PingReply reply;
    reply.mutable_leader()->set_node_id(leader);
    std::string frame;
    wire::AppendFrame(frame, request.type, wire::kFlagReply, request.id, reply, std::string_view());
    session.Raw(std::move(frame));
  }

  std::atomic<std::uint64_t> leader = 1;
  std::atomic<int> writes_to_other = 0;
  FakeNode other{
      {.id = 2, .leader = MakeHint(1, ""), .confirmation_us = 100},
      [this](FakeSession& session, const FakeRequest& request) { Answer(session, request); }};
  FakeNode silent{{.id = 1,
                   .leader = MakeHint(1, ""),
                   .members = {MakeHint(2, other.address())},
                   .confirmation_us = 100},
                  testing::Silence};
  Client client{At({silent.address()})};
};

TEST(ClientRouting, AFollowerOfASilentLeaderGetsPingsInsteadOfWrites) {
  SilentLeader cluster;
  const std::string value(100'000, 'v');
  EXPECT_FALSE(cluster.client.Put("sent", value, {.timeout = 1s, .idempotency_key = "1"}));
  EXPECT_FALSE(cluster.client.Put("new", value, {.timeout = 200ms}));
  EXPECT_EQ(cluster.writes_to_other, 0);
}

TEST(ClientRouting, ARepeatableWriteLeavesASilentLeaderThatWasReplaced) {
  SilentLeader cluster;
  cluster.leader = 2;
  const auto put =
      cluster.client.Put("k", std::string(100'000, 'v'), {.timeout = 3s, .idempotency_key = "1"});
  ASSERT_TRUE(put) << put.error().detail;
  EXPECT_EQ(cluster.writes_to_other, 1);
}

TEST(ClientRouting, AReadLeavesANodeThatAnswersOnlyPings) {
  const FakeNode other({.id = 2}, KeyValueScript(2));
  const FakeNode stuck({.id = 1,
                        .leader = MakeHint(1, ""),
                        .members = {MakeHint(2, other.address())},
                        .confirmation_us = 100},
                       [](FakeSession& session, const FakeRequest& request) {
                         if (request.type == wire::FrameType::kPing) session.Reply(request, {});
                       });
  Client client(At({stuck.address()}).Timeout(3s));
  const auto got = client.Get("k");
  ASSERT_TRUE(got) << got.error().detail;
  EXPECT_EQ(got->certificate.node, 2U);
}

}  // namespace
}  // namespace quorate::client_routing_test
