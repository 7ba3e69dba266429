// The client after a restore, an outage and a password change, against nodes that follow a script.
#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/use_future.hpp>
#include <future>
#include <thread>
#include <vector>

#include "quorate/client.h"
#include "tests/support/fake_node.h"

namespace quorate::client_recovery_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;

constexpr seconds kPatience{30};

bool Eventually(const std::function<bool()>& holds) {
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (!holds() && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(milliseconds(5));
  }
  return holds();
}

class Restore : public ::testing::Test {
 protected:
  void Answer(FakeSession& session, const FakeRequest& request) {
    const std::uint64_t named = request.get().freshness().token().incarnation();
    if (named != 0 && (named != incarnation || answers_as_leftover)) {
      return session.Refuse(request, wire::DIVERGED);
    }
    wire::ReplyHeader header = testing::Success(1, first_index + 100 / incarnation);
    header.mutable_certificate()->set_incarnation(incarnation);
    session.Reply(request, header);
  }

  std::atomic<std::uint64_t> incarnation = 1;
  std::atomic<std::uint64_t> first_index = 0;
  std::atomic<bool> answers_as_leftover = false;
  std::atomic<int> restores = 0;
  FakeNode node{{}, [this](auto& session, const auto& request) { this->Answer(session, request); }};
  Options options{.endpoints = {node.address()},
                  .timeout = kPatience,
                  .observer = {.on_restore = [this] { ++restores; }}};
};

TEST_F(Restore, OneOfManyReadsReportsIt) {
  Client client(options);
  ASSERT_TRUE(client.Get("k"));
  incarnation = 2;
  std::vector<std::future<Result<GetReply>>> reads(8);
  for (auto& read : reads)
    read = client.AsyncGet("k", {.level = kEventual}, boost::asio::use_future);
  std::vector<ErrorCode> errors;
  for (auto& read : reads) {
    if (const auto got = read.get(); !got) errors.push_back(got.error().code);
  }
  EXPECT_EQ(errors, std::vector{ErrorCode::kDiverged});
  EXPECT_EQ(client.Get("k").value().token.incarnation, 2U);
  EXPECT_EQ(restores, 1);
}

TEST_F(Restore, ExplicitTokensKeepFailing) {
  Client client(options);
  Client including(options);
  const Token old = client.Get("k").value().token;
  including.Include(old);
  incarnation = 2;
  for (int round = 0; round < 2; ++round) {
    EXPECT_FALSE(client.Get("k", {.level = AtLeast(old)}));
    EXPECT_FALSE(including.Get("k"));
    EXPECT_EQ(client.Get("k").has_value(), round == 1);
  }
}

TEST_F(Restore, AnOptionLeavesTheRecoveryToTheProgram) {
  Client client(options.RecoverAfterRestore(false));
  ASSERT_TRUE(client.Get("k"));
  incarnation = 2;
  EXPECT_FALSE(client.Get("k"));
  EXPECT_FALSE(client.Get("k"));
  client.Forget();
  EXPECT_TRUE(client.Get("k"));
}

TEST_F(Restore, OnlyAQuorumIsBelieved) {
  Client client(options);
  ASSERT_TRUE(client.Get("k"));
  answers_as_leftover = true;
  EXPECT_TRUE(client.Get("k", {.level = kEventual}));
  EXPECT_EQ(client.Seen().incarnation, 1U);
  EXPECT_EQ(restores, 0);
}

TEST_F(Restore, TheClientDoesNotReturnToTheIncarnationThatItLeft) {
  Client client(options);
  ASSERT_TRUE(client.Get("k"));
  incarnation = 2;
  ASSERT_FALSE(client.Get("k"));
  incarnation = 1;
  const auto got = client.Get("k", {.timeout = milliseconds(300)});
  ASSERT_FALSE(got);
  EXPECT_NE(got.error().code, ErrorCode::kDiverged);
  EXPECT_EQ(client.Seen().incarnation, 2U);
  EXPECT_EQ(restores, 1);
  client.Forget();
  EXPECT_EQ(client.Get("k").value().token.incarnation, 1U);
}

TEST_F(Restore, AClientThatBeganAfterItNeverUsesTheEarlierCluster) {
  first_index = std::uint64_t{1} << 27;
  Client client(options);
  ASSERT_TRUE(client.Get("k"));
  first_index = 0;
  incarnation = 2;
  EXPECT_FALSE(client.Get("k", {.timeout = milliseconds(300)}));
  EXPECT_EQ(client.Seen().incarnation, 1U);
  EXPECT_EQ(restores, 0);
}

TEST_F(Restore, TwoRestoresInQuickSuccessionAreToldApart) {
  constexpr std::uint64_t kEarlier = std::uint64_t{1} << 40;
  first_index = kEarlier + 1'000;
  Client client(options);
  ASSERT_TRUE(client.Get("k"));
  first_index = kEarlier;
  incarnation = 2;
  EXPECT_FALSE(client.Get("k", {.timeout = milliseconds(300)}));
  EXPECT_EQ(client.Seen().incarnation, 1U);
  EXPECT_EQ(restores, 0);
}

// The node opens sessions, and rejects everything else with `rejection`.
class LostSession : public ::testing::Test {
 protected:
  void Answer(FakeSession& session, const FakeRequest& request) {
    const wire::Command command = request.command();
    const wire::Code code = rejection;
    if (code != wire::OK && !command.has_open_session()) return session.Refuse(request, code);
    if (command.has_close_session()) closed = true;
    wire::ReplyHeader header = testing::Success(1, 7);
    header.set_mod_index(7);
    session.Reply(request, header);
  }

  std::atomic<wire::Code> rejection = wire::NO_LEADER;
  std::atomic<bool> closed = false;
  std::atomic<int> failed_closes = 0;
  FakeNode node{{}, [this](auto& session, const auto& request) { this->Answer(session, request); }};
  Client client{{.endpoints = {node.address()},
                 .timeout = kPatience,
                 .observer = {.on_call = [this](const CallEvent& call) {
                   if (call.operation == "close_session" && call.error != nullptr) ++failed_closes;
                 }}}};
};

TEST_F(LostSession, IsClosedAfterTheOutageAlthoughItsHandleExists) {
  const Session session = client.OpenSession({.ttl = seconds(1)}).value();
  ASSERT_TRUE(Eventually([&] { return failed_closes > 0; }));
  EXPECT_TRUE(session.lost());
  rejection = wire::OK;
  EXPECT_TRUE(Eventually([&] { return closed.load(); }));
}

TEST_F(LostSession, IsClosedAfterAnOutageInWhichItWasReleased) {
  ASSERT_TRUE(client.OpenSession({.ttl = seconds(1)}));
  ASSERT_TRUE(Eventually([&] { return failed_closes > 0; }));
  rejection = wire::OK;
  EXPECT_TRUE(Eventually([&] { return closed.load(); }));
}

wire::Error FailedLogin(wire::Code because) {
  wire::Error error;
  error.set_code(wire::DENIED);
  error.set_cause(wire::CAUSE_AUTHENTICATION_FAILED);
  error.set_message("authentication failed");
  error.set_because(because);
  return error;
}

TEST(RejectedPassword, EndsAWatchAlthoughAnotherNodeIsSilent) {
  const FakeNode denying({.hello_error = FailedLogin(wire::OK)}, nullptr);
  const FakeNode silent({.id = 2, .answer_hello = false}, nullptr);
  Client client({.endpoints = {denying.address(), silent.address()}});
  const auto ended = client.Watch(Range::Prefix("a"), [](ChangePage&) { return true; });
  ASSERT_FALSE(ended);
  EXPECT_TRUE(ended.error().password_rejected());
}

TEST(RejectedPassword, EndsAnObserverAndIsReportedByAMirror) {
  const FakeNode denying({.hello_error = FailedLogin(wire::OK)}, nullptr);
  const FakeNode silent({.id = 2, .answer_hello = false}, nullptr);
  Client client({.endpoints = {silent.address(), denying.address()}});
  const auto ended = client.Observe("election", [](const LeaderInfo&) { return true; });
  ASSERT_FALSE(ended);
  EXPECT_EQ(ended.error().code, ErrorCode::kDenied);
  const Mirror mirror = client.Mirror(Range::Prefix("a"));
  EXPECT_TRUE(Eventually([&] { return mirror.Trouble().starts_with("DENIED"); }));
}

TEST(RejectedPassword, ALockoutDoesNotEndAWatch) {
  const FakeNode locked({.hello_error = FailedLogin(wire::TOO_MANY)}, nullptr);
  Client client({.endpoints = {locked.address()}});
  auto ended = client.AsyncWatch(
      Range::Prefix("a"), [](ChangePage&) { return true; }, boost::asio::use_future);
  EXPECT_TRUE(Eventually([&] { return locked.hellos() >= 3; }));
  client.Close();
  EXPECT_EQ(ended.get().error().code, ErrorCode::kClosed);
}

}  // namespace
}  // namespace quorate::client_recovery_test
