// The order in which the connections of a port start their calls.
#include "src/gateway/sharing/call_window.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "src/gateway/message/message.h"

namespace quorate::gateway::call_window_test {

constexpr std::size_t kMiB = 1 << 20;

class CallWindowTest : public ::testing::Test {
 protected:
  HttpRequest Connect(const std::string& user = "") const {
    HttpRequest request;
    request.account = std::make_shared<memory::Account>(pool_, memory::Port::kHttp);
    request.usage = std::make_shared<ConnectionUsage>();
    request.ChargeTo(user);
    return request;
  }
  // `name` appears in `started_` when the call starts, or "-" when it expires.
  void Send(const HttpRequest& from, char name, CallWindow::Demand demand = {kMiB, false}) {
    const auto start = [this, name](std::optional<CallWindow::Turn> turn) {
      started_ += turn ? name : '-';
      if (turn) turns_.push_back(*std::move(turn));
    };
    auto turn = queue_->TryStart(from.sender(), demand);
    turn ? start(std::move(turn))
         : queue_->Wait(from.sender(), demand, now_ + std::chrono::hours(1), start);
  }
  // Runs the posted start, and never the queue's timer.
  void Run() {
    loop_.restart();
    loop_.poll_one();
  }
  void EndOldest() {
    turns_.pop_front();
    Run();
  }

  const CallWindow::Clock::time_point now_ = CallWindow::Clock::now();
  boost::asio::io_context loop_;
  const std::shared_ptr<memory::Pool> pool_ = std::make_shared<memory::Pool>(64 * kMiB);
  std::shared_ptr<CallWindow> queue_ =
      std::make_shared<CallWindow>(loop_, CallWindow::Limits{4 * kMiB, 2 * kMiB, 1});
  std::string started_;
  std::deque<CallWindow::Turn> turns_;
};

TEST_F(CallWindowTest, OneConnectionCannotFillIt) {
  const HttpRequest greedy = Connect();
  for (int i = 0; i < 1'000; ++i) Send(greedy, 'g');
  Send(Connect(), 'b');
  EXPECT_EQ(started_, "ggb");
}

TEST_F(CallWindowTest, ALightCallOvertakesTheHeavyCallsOfManyConnections) {
  for (int i = 0; i < 100; ++i) Send(Connect(), 'g');
  EndOldest();
  Send(Connect(), 'b', {100, false});
  EndOldest();
  EXPECT_TRUE(started_.starts_with("gggggb")) << started_;
}

TEST_F(CallWindowTest, ATurnStartsSeveralLightCallsOfOneConnection) {
  for (int i = 0; i < 4; ++i) Send(Connect(), 'g');
  const HttpRequest first = Connect();
  const HttpRequest second = Connect();
  for (int i = 0; i < 100; ++i) {
    Send(first, 'a', {64 << 10, false});
    Send(second, 'b', {64 << 10, false});
  }
  EndOldest();
  EXPECT_EQ(started_, "ggggaaaabbbbaaaabbbb");
}

TEST_F(CallWindowTest, AReadThatWasSmallGoesFirstOnANewConnection) {
  Send(Connect(), 'b', {0, true, 7});
  turns_.back().EndWithReply(10);
  turns_.clear();
  for (int i = 0; i < 100; ++i) Send(Connect(), 'g', {0, true, 8});
  Send(Connect(), 'b', {0, true, 7});
  EndOldest();
  EXPECT_EQ(started_, "bggggggggb");
}

TEST_F(CallWindowTest, TheConnectionsOfAUserShareTheirTurns) {
  for (int i = 0; i < 100; ++i) Send(Connect("greedy"), 'g');
  Send(Connect("bystander"), 'b');
  EndOldest();
  EndOldest();
  EXPECT_EQ(started_, "gggggb");
}

TEST_F(CallWindowTest, TheReserveIsForUsersWhoHoldLittle) {
  queue_ = std::make_shared<CallWindow>(loop_, CallWindow::Limits{4 * kMiB, 2 * kMiB, 1, kMiB});
  for (int i = 0; i < 100; ++i) Send(Connect("greedy"), 'g');
  for (int i = 0; i < 1'000; ++i) Send(Connect("bystander"), 'b', {1 << 10, false});
  EXPECT_EQ(started_, "gggg" + std::string(512, 'b'));
}

TEST_F(CallWindowTest, ANewConnectionStartsAllItsSmallWrites) {
  const HttpRequest writer = Connect();
  for (int i = 0; i < 300; ++i) {
    Send(writer, 'w', {.weight = 100, .returns_values = true, .writes = true});
  }
  EXPECT_EQ(started_.size(), 300U);
}

TEST_F(CallWindowTest, ASlowStartEndsWithTheFirstResult) {
  const HttpRequest writer = Connect();
  for (int i = 0; i < 100; ++i) {
    Send(writer, 'w',
         {.weight = 4 << 10, .returns_values = true, .writes = true, .starts_slowly = true});
  }
  EXPECT_EQ(started_.size(), 16U);
  turns_.front().EndWithReply(100);
  Run();
  EXPECT_EQ(started_.size(), 100U);
}

TEST_F(CallWindowTest, ExpectsRepliesLikeTheEarlierOnes) {
  const HttpRequest reader = Connect();
  Send(reader, 'r', {0, true});
  turns_.back().EndWithReply(kMiB);
  for (int i = 0; i < 10; ++i) Send(reader, 'r', {0, true});
  EXPECT_EQ(started_, "rrr");
}

TEST_F(CallWindowTest, StuckCallsStopCountingAndWaitsExpire) {
  for (int i = 0; i < 6; ++i) Send(Connect(), 'c');
  queue_->Tick(now_);
  EXPECT_EQ(started_, "cccc");
  queue_->Tick(now_);
  Run();
  EXPECT_EQ(started_, "ccccc");
  queue_->Tick(now_ + std::chrono::hours(1));
  EXPECT_EQ(started_, "ccccc-");
}

}  // namespace quorate::gateway::call_window_test
