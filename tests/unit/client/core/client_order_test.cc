// Pipelined writes keep their order across retries, and that order stalls nothing.
#include <gtest/gtest.h>

#include <boost/asio/use_future.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <mutex>
#include <numeric>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tests/support/client_test_util.h"

namespace quorate::client_order_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using std::chrono::milliseconds;
using testing::At;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;
using testing::MakeHint;
using testing::Script;
using testing::Stopwatch;
using testing::UpperLimit;
using Puts = std::vector<std::future<Result<WriteReply>>>;

// Replies take this long, so that further writes are sent before a rejection arrives.
constexpr milliseconds kReplyDelay{3};

// Each put has its position in the pipeline as its value. Node 1 leads at first.
class WriteOrder : public ::testing::Test {
 protected:
  Options ClientOptions() const { return At({first_.address()}).Timeout(60s); }

  void Execute(FakeSession& session, const FakeRequest& request) {
    const std::lock_guard lock(mutex_);
    if (request.command().has_put())
      executed_.push_back(std::stoi(request.command().put().value()));
    wire::ReplyHeader header = testing::Success(1, executed_.size() + 1);
    header.set_mod_index(executed_.size() + 1);
    session.After(kReplyDelay, [=](FakeSession& later) { later.Reply(request, header); });
  }
  Script Executing() {
    return [this](FakeSession& session, const FakeRequest& request) { Execute(session, request); };
  }
  static Script Rejecting(wire::Code code, const wire::Hint& leader = {},
                          milliseconds delay = kReplyDelay) {
    return [=](FakeSession& session, const FakeRequest& request) {
      session.After(delay, [=](FakeSession& later) { later.Refuse(request, code, leader); });
    };
  }
  Script RejectingIf(std::function<bool(const FakeRequest&)> condition, wire::Code code) {
    return [this, condition = std::move(condition), code](FakeSession& session,
                                                          const FakeRequest& request) {
      (condition(request) ? Rejecting(code) : Executing())(session, request);
    };
  }

  void Submit(Client& client, int count, milliseconds pause, const WriteOptions& options = {}) {
    for (int i = 0; i < count; ++i) {
      puts_.push_back(
          client.AsyncPut("k", std::to_string(puts_.size()), options, boost::asio::use_future));
      if (pause > 0ms) std::this_thread::sleep_for(pause);
    }
  }
  void ExpectAllInOrder() {
    for (auto& put : puts_) EXPECT_TRUE(put.get());
    std::vector<int> expected(std::exchange(puts_, {}).size());
    std::iota(expected.begin(), expected.end(), 0);
    const std::lock_guard lock(mutex_);
    EXPECT_EQ(std::exchange(executed_, {}), expected);
  }
  void ExpectAllNotExecuted(ErrorCode code) {
    for (auto& put : std::exchange(puts_, {})) {
      const Error error = put.get().error();
      EXPECT_EQ(error.code, code) << error.detail;
      EXPECT_FALSE(error.maybe_applied()) << error.detail;
    }
  }

  std::mutex mutex_;
  std::vector<int> executed_;
  Puts puts_;
  FakeNode second_{{.id = 2}, Executing()};
  FakeNode first_{{.id = 1, .leader = MakeHint(1, ""), .members = {MakeHint(2, second_.address())}},
                  Executing()};
};

// On real time, a pause of the machine can outlast the wait for a rejection.
class TimedWriteOrder : public WriteOrder {
 protected:
  void SetUp() override {
    if (UpperLimit(0ms) != 0ms) GTEST_SKIP() << "needs virtual time";
  }
};

TEST_F(WriteOrder, APipelineWaitsForNoReply) {
  first_.SetScript(testing::Silence);
  Client client(ClientOptions());
  const Stopwatch watch;
  Submit(client, 100, 0ms);
  while (first_.requests() < 100 && watch.elapsed() < 60s) std::this_thread::sleep_for(1ms);
  EXPECT_LT(watch.elapsed(), UpperLimit(20ms));
}

TEST_F(TimedWriteOrder, SurvivesRedirects) {
  Client client(ClientOptions());
  for (int i = 0; i < 3; ++i) {
    Submit(client, 20, 1ms);
    second_.SetScript(Executing());
    first_.SetScript(Rejecting(wire::NOT_LEADER, MakeHint(2, second_.address())));
    Submit(client, 20, 1ms);
    first_.SetScript(Executing());
    second_.SetScript(Rejecting(wire::NOT_LEADER, MakeHint(1, first_.address())));
  }
  const Stopwatch watch;
  ExpectAllInOrder();
  EXPECT_LT(watch.elapsed(), 20ms);
}

TEST_F(TimedWriteOrder, SurvivesEachTemporaryRejection) {
  for (const wire::Code code : {wire::NO_LEADER, wire::OVERLOADED, wire::FROZEN, wire::DISK_FULL}) {
    for (const std::uint64_t node : {0U, 1U}) {
      SCOPED_TRACE(wire::Code_Name(code));
      Client client(ClientOptions());
      const int requests_before = first_.requests() + second_.requests();
      first_.SetScript(Rejecting(code));
      second_.SetScript(Rejecting(wire::NO_LEADER));
      Submit(client, 200, 3ms, {.node = node});
      EXPECT_LT(first_.requests() + second_.requests() - requests_before, 200);
      first_.SetScript(Executing());
      Submit(client, 40, 3ms, {.node = node});
      const Stopwatch watch;
      ExpectAllInOrder();
      EXPECT_LT(watch.elapsed(), 20ms);
    }
  }
}

TEST_F(TimedWriteOrder, WaitsForTheVerdictOnAnEarlierWrite) {
  const wire::Hint second = MakeHint(2, second_.address());
  first_.SetScript([second](FakeSession& session, const FakeRequest& request) {
    const bool was_appended = request.command().put().value() == "0";
    (was_appended ? Rejecting(wire::SUPERSEDED, {}, 80ms) : Rejecting(wire::NOT_LEADER, second))(
        session, request);
  });
  Client client(ClientOptions());
  Submit(client, 10, 1ms);
  ExpectAllInOrder();
}

TEST_F(TimedWriteOrder, SurvivesALostConnectionInASession) {
  Client client(ClientOptions());
  const Session session = client.OpenSession().value();
  Submit(client, 20, 0ms, {.session = session});
  ExpectAllInOrder();
  first_.SetScript(testing::Silence);
  Submit(client, 20, 1ms, {.session = session});
  first_.SetScript(Executing());
  first_.Disconnect();
  std::this_thread::sleep_for(1ms);
  Submit(client, 20, 1ms, {.session = session});
  ExpectAllInOrder();
}

TEST_F(TimedWriteOrder, SurvivesTheWaitForAStartingNode) {
  const std::string address = first_.address();
  first_.Stop();
  Client client(ClientOptions().WaitForNodes());
  Submit(client, 100, 5ms);
  const auto port = static_cast<std::uint16_t>(std::stoi(address.substr(address.rfind(':') + 1)));
  const FakeNode started({.port = port}, Executing());
  Submit(client, 100, 5ms);
  ExpectAllInOrder();
}

TEST_F(TimedWriteOrder, AnUnansweredWriteDelaysOthersOnlyBriefly) {
  const Script redirect = Rejecting(wire::NOT_LEADER, MakeHint(2, second_.address()));
  first_.SetScript([redirect](FakeSession& session, const FakeRequest& request) {
    if (request.command().put().value() != "0") redirect(session, request);
  });
  Client client(ClientOptions());
  Submit(client, 1, 1ms);
  const Stopwatch watch;
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(client.Put("other", "1"));
  EXPECT_LT(watch.elapsed(), 300ms);
}

TEST_F(TimedWriteOrder, ASilentFollowerDelaysTheSearchForTheLeaderOnlyBriefly) {
  const FakeNode silent({.id = 2, .answer_hello = false}, nullptr);
  FakeNode leader({.leader = MakeHint(1, ""), .members = {MakeHint(2, silent.address())}},
                  Rejecting(wire::NO_LEADER));
  Client client(At({leader.address()}).Timeout(60s));
  Submit(client, 10, 1ms);
  leader.SetScript(Executing());
  const Stopwatch watch;
  ExpectAllInOrder();
  EXPECT_LT(watch.elapsed(), 150ms);
}

// The second write looks for the leader while the first one finds it, and is then the oldest.
TEST_F(TimedWriteOrder, AHeldWriteLeavesASilentFollowerOnceTheLeaderIsKnown) {
  const FakeNode silent({.id = 2, .answer_hello = false}, nullptr);
  FakeNode leader({.leader = MakeHint(1, ""), .members = {MakeHint(2, silent.address())}},
                  Rejecting(wire::NO_LEADER));
  Client client(At({leader.address()}).Timeout(60s));
  Submit(client, 3, 10ms);
  leader.SetScript(Executing());
  puts_.front().wait();
  const Stopwatch watch;
  ExpectAllInOrder();
  EXPECT_LT(watch.elapsed(), 20ms);
}

TEST_F(TimedWriteOrder, DeletesAndKeepAlivesPassPutsThatAFullDatabaseRejects) {
  const auto is_put = [](const FakeRequest& request) { return request.command().has_put(); };
  first_.SetScript(RejectingIf(is_put, wire::DISK_FULL));
  Client client(ClientOptions());
  const Session session = client.OpenSession({.ttl = 1s}).value();
  Submit(client, 50, 1ms, {.timeout = 2s, .session = session});
  const Stopwatch watch;
  for (int i = 0; i < 20; ++i) EXPECT_TRUE(client.Delete("old"));
  EXPECT_LT(watch.elapsed(), 100ms);
  ExpectAllNotExecuted(ErrorCode::kDiskFull);
  EXPECT_FALSE(session.lost());
}

TEST_F(TimedWriteOrder, SmallWritesPassALargeOneForWhichTheNodeLacksMemory) {
  const auto is_large = [](const FakeRequest& request) { return request.body.size() > 100'000; };
  first_.SetScript(RejectingIf(is_large, wire::OVERLOADED));
  Client client(ClientOptions());
  auto large = client.AsyncPut("large", std::string(100'001, 'v'), {}, boost::asio::use_future);
  std::this_thread::sleep_for(10ms);
  const Stopwatch watch;
  for (int i = 0; i < 20; ++i) EXPECT_TRUE(client.Put("small", "1"));
  EXPECT_LT(watch.elapsed(), 600ms);
}

// The node behaves as it does for global keys: it needs 250 ms, or rejects a write at its deadline.
TEST_F(TimedWriteOrder, SlowWritesRecoverFromABacklog) {
  const Script slow = [this](FakeSession& session, const FakeRequest& request) {
    wire::RequestHeader header;
    EXPECT_TRUE(header.ParseFromString(request.header));
    const milliseconds time(header.deadline_ms());
    if (time < 250ms) return Rejecting(wire::OVERLOADED, {}, time)(session, request);
    session.After(250ms, [=, this](FakeSession& later) { Execute(later, request); });
  };
  for (const wire::Code code : {wire::NO_LEADER, wire::FROZEN, wire::OVERLOADED}) {
    Client client(ClientOptions().Timeout(500ms));
    first_.SetScript(Rejecting(code));
    second_.SetScript(Rejecting(wire::NO_LEADER));
    Submit(client, 100, 10ms);
    first_.SetScript(slow);
    second_.SetScript(Rejecting(wire::NOT_LEADER, MakeHint(1, first_.address())));
    Submit(client, 200, 10ms);
    puts_.clear();
    Submit(client, 100, 10ms);
    for (auto& put : puts_) {
      const Result<WriteReply> reply = put.get();
      ASSERT_TRUE(reply) << wire::Code_Name(code) << ": " << reply.error();
    }
  }
}

TEST_F(TimedWriteOrder, OneAcceptedWriteEndsTheRoundsAfterAFreeze) {
  Client client(ClientOptions());
  first_.SetScript(Rejecting(wire::FROZEN));
  Submit(client, 300, 1ms);
  first_.SetScript([this](FakeSession& session, const FakeRequest& request) {
    session.After(80ms, [=, this](FakeSession& later) { Execute(later, request); });
  });
  puts_.front().wait();
  const Stopwatch watch;
  ExpectAllInOrder();
  EXPECT_LT(watch.elapsed(), 200ms);
}

// The last write is of another kind, and the backlog outlasts the time for separating the kinds.
TEST_F(TimedWriteOrder, OneRejectionKeepsTheOrderOfAllKeysOnASlowLink) {
  Client client(ClientOptions());
  first_.SetScript(Rejecting(wire::OVERLOADED, {}, 100ms));
  Submit(client, 30, 0ms);
  puts_.push_back(client.AsyncPut("other", "30", {.timeout = 600s}, boost::asio::use_future));
  std::this_thread::sleep_for(50ms);
  first_.SetScript([this](FakeSession& session, const FakeRequest& request) {
    session.After(80ms, [=, this](FakeSession& later) { Execute(later, request); });
  });
  ExpectAllInOrder();
}

TEST_F(TimedWriteOrder, WritesThatAreHeldUntilTheirDeadlinesHaveAKnownOutcome) {
  for (const auto& [rejection, error] : {std::pair(wire::FROZEN, ErrorCode::kFrozen),
                                         std::pair(wire::NO_LEADER, ErrorCode::kDeadline)}) {
    first_.SetScript(Rejecting(rejection));
    second_.SetScript(Rejecting(wire::NO_LEADER));
    Client client(ClientOptions().Timeout(500ms));
    Submit(client, 700, 1ms);
    ExpectAllNotExecuted(error);
  }
}

TEST_F(TimedWriteOrder, HeldWritesFailEarlyIfAllNodesAreDown) {
  first_.SetScript(testing::Refuse(wire::OVERLOADED));
  Client client(ClientOptions());
  Submit(client, 200, 1ms);
  std::this_thread::sleep_for(500us);
  second_.Stop();
  first_.Stop();
  const Stopwatch watch;
  for (auto& put : puts_) EXPECT_FALSE(put.get());
  EXPECT_LT(watch.elapsed(), 2s);
}

TEST_F(TimedWriteOrder, ADeadNodeHoldsUpOnlyTheWritesThatArePinnedToIt) {
  second_.Stop();
  Client client(ClientOptions().WaitForNodes());
  Submit(client, 1, 10ms, {.node = 2});
  const Stopwatch watch;
  EXPECT_TRUE(client.Put("k", "1"));
  EXPECT_LT(watch.elapsed(), 10ms);
}

TEST_F(TimedWriteOrder, AGatewayHoldsNoCallerBehindAnother) {
  const auto is_first = [](const FakeRequest& request) {
    return request.command().put().value() == "0";
  };
  first_.SetScript(RejectingIf(is_first, wire::OVERLOADED));
  Client client(ClientOptions().Gateway());
  Submit(client, 1, 10ms);
  const Stopwatch watch;
  EXPECT_TRUE(client.Put("k", "1"));
  EXPECT_LT(watch.elapsed(), 10ms);
}

}  // namespace
}  // namespace quorate::client_order_test
