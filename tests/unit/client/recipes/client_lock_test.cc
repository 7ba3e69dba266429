// Locks, and sessions that end with their last handle.
#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/use_future.hpp>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "quorate/client.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_lock_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using boost::asio::use_future;
using testing::At;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;
using testing::Stopwatch;
using testing::Success;

// A minimal store for locks: keys are deleted when the session that wrote them ends. It denies
// transactions and watches, so waiters poll. client_lock_queue_test.cc tests the queue.
class Locks {
 public:
  testing::Script Script() {
    return [this](FakeSession& session, const FakeRequest& request) {
      const std::lock_guard lock(mutex_);
      wire::ReplyHeader header = Success(1, ++index_);
      header.set_mod_index(index_);
      if (request.type == wire::FrameType::kGet) {
        header.set_found(holders_.contains(request.body));
        header.set_mod_index(header.found() ? revisions_[request.body] : 0);
        return session.Reply(request, header);
      }
      const wire::Command command = request.command();
      if (request.type == wire::FrameType::kWatch || command.has_range_transaction() ||
          command.has_opening()) {
        return session.Refuse(request, wire::DENIED);
      }
      if (command.has_open_session()) ++open_;
      if (command.has_close_session()) Close(command.close_session().id());
      if (command.has_compare_and_set()) {
        const auto& key = command.compare_and_set().key();
        if (!holders_.emplace(key, command.session().id()).second) {
          ++conflicts_;
          return session.Refuse(request, wire::COMPARE_FAILED);
        }
        revisions_[key] = index_;
      }
      session.Reply(request, header);
    };
  }

  int open() {
    const std::lock_guard lock(mutex_);
    return open_;
  }
  int conflicts() const { return conflicts_; }
  bool WaitForOpen(int sessions) {
    const Stopwatch watch;
    while (open() != sessions && watch.elapsed() < 5s) std::this_thread::sleep_for(1ms);
    return open() == sessions;
  }

 private:
  void Close(std::uint64_t id) {
    --open_;
    std::erase_if(holders_, [&](const auto& held) { return held.second == id; });
  }

  std::mutex mutex_;
  std::uint64_t index_ = 0;
  int open_ = 0;
  std::atomic<int> conflicts_ = 0;
  std::map<std::string, std::uint64_t> holders_;
  std::map<std::string, std::uint64_t> revisions_;
};

struct ClientLock : ::testing::Test {
  Locks locks;
  FakeNode node{{}, locks.Script()};
  Client client{At({node.address()})};
};

TEST_F(ClientLock, ASessionEndsWithItsLastHandle) {
  Result<Session> session = client.OpenSession();
  ASSERT_TRUE(session);
  std::optional<Session> copy = *session;
  session = Session();
  std::this_thread::sleep_for(20ms);
  EXPECT_EQ(locks.open(), 1);
  copy.reset();
  EXPECT_TRUE(locks.WaitForOpen(0));
}

TEST_F(ClientLock, ACallUnderWayKeepsItsSession) {
  node.SetScript([script = locks.Script()](FakeSession& session, const FakeRequest& request) {
    if (!request.command().has_put()) return script(session, request);
    session.After(50ms, [request](FakeSession& later) { later.Reply(request, Success(1, 9)); });
  });
  const auto opened_and_dropped = [&] { return *client.OpenSession(); };
  EXPECT_TRUE(client.Put("k", "v", {.session = opened_and_dropped()}));
  EXPECT_TRUE(locks.WaitForOpen(0));
}

TEST_F(ClientLock, OneThatWasClosedIsNotClosedAgain) {
  ASSERT_TRUE(client.CloseSession(*client.OpenSession()));
  std::this_thread::sleep_for(20ms);
  EXPECT_EQ(locks.open(), 0);
}

TEST_F(ClientLock, IsLetGoAtTheEndOfItsScope) {
  std::uint64_t first = 0;
  {
    const auto lock = client.AcquireLock("l", {.holder = "me"});
    ASSERT_TRUE(lock) << lock.error().detail;
    EXPECT_TRUE(*lock);
    EXPECT_FALSE(lock->lost());
    first = lock->fencing_token();
    const Compare held = lock->Held();
    EXPECT_EQ(held.key, "l");
    EXPECT_EQ(std::get<std::uint64_t>(held.with), first);
    const auto other = client.AcquireLock("l", LockOptions().Wait(0ms));
    ASSERT_FALSE(other);
    EXPECT_EQ(other.error().code, ErrorCode::kCompareFailed);
    EXPECT_EQ(other.error().error_class, ErrorClass::kNotExecuted) << "it may be free later";
  }
  const auto next = client.AcquireLock("l");
  ASSERT_TRUE(next) << next.error().detail;
  EXPECT_GT(next->fencing_token(), first);
}

TEST_F(ClientLock, MovesWithItsOwner) {
  Lock kept;
  EXPECT_FALSE(kept);
  {
    auto lock = client.AcquireLock("l");
    ASSERT_TRUE(lock);
    kept = std::move(*lock);
    EXPECT_FALSE(*lock);
  }
  EXPECT_FALSE(client.AcquireLock("l", {.wait = 60ms}));
  kept.Release();
  EXPECT_TRUE(client.AcquireLock("l"));
}

TEST_F(ClientLock, IsAcquiredAsynchronously) {
  auto lock = client.AsyncAcquireLock("l", use_future).get();
  ASSERT_TRUE(lock) << lock.error().detail;
  auto next = client.AsyncAcquireLock("l", LockOptions().Wait(10s), use_future);
  EXPECT_EQ(next.wait_for(100ms), std::future_status::timeout);
  const std::uint64_t token = lock->fencing_token();
  lock->Release();
  const auto taken = next.get();
  ASSERT_TRUE(taken) << taken.error().detail;
  EXPECT_GT(taken->fencing_token(), token);
  EXPECT_EQ(client.AsyncAcquireLock("l", LockOptions().Wait(0ms), use_future).get().error().code,
            ErrorCode::kCompareFailed);
  EXPECT_TRUE(locks.WaitForOpen(1)) << "who did not get it keeps no session";
}

TEST_F(ClientLock, ACancellationEndsTheWaitAtOnce) {
  const auto lock = client.AcquireLock("l");
  ASSERT_TRUE(lock);
  boost::asio::io_context loop;
  const auto work = boost::asio::make_work_guard(loop);
  Client waiter(loop, At({node.address()}));
  const auto run_until = [&](const auto& holds) {
    const Stopwatch watch;
    while (!holds() && watch.elapsed() < 5s) loop.run_for(1ms);
    return holds();
  };
  for (int i = 0; i < 5; ++i) {
    const int conflicts = locks.conflicts();
    const Cancellation cancellation = Cancellation::Make();
    auto next = waiter.AsyncAcquireLock("l", LockOptions().Wait(60s).Cancellation(cancellation),
                                        use_future);
    ASSERT_TRUE(run_until([&] { return locks.conflicts() > conflicts; }));
    loop.run_for(60ms);  // so that most of them are between two polls
    cancellation.Cancel();
    loop.poll();  // waits for neither a timer nor a reply
    ASSERT_EQ(next.wait_for(0s), std::future_status::ready);
    EXPECT_EQ(next.get().error().code, ErrorCode::kCancelled);
    ASSERT_TRUE(run_until([&] { return locks.open() == 1; }));
  }
}

// This holds whether or not the caller's loop ever runs again.
TEST_F(ClientLock, AnAttemptEndsWithItsClient) {
  const auto lock = client.AcquireLock("l");
  ASSERT_TRUE(lock);
  for (const bool runs_on : {true, false}) {
    const auto counted = std::make_shared<int>();
    std::optional<ErrorCode> ended;
    {
      boost::asio::io_context loop;
      {
        Client brief(loop, At({node.address()}));
        brief.AsyncAcquireLock(
            "l", [&ended, counted](const Result<Lock>& taken) { ended = taken.error().code; });
        loop.run_for(30ms);
      }
      loop.restart();
      if (runs_on) loop.run_for(1s);
    }
    EXPECT_EQ(ended, runs_on ? std::optional(ErrorCode::kClosed) : std::nullopt);
    EXPECT_EQ(counted.use_count(), 1) << "the handler is freed";
  }
}

TEST_F(ClientLock, IsLetGoEvenIfTheClientGoesRightAfter) {
  for (int i = 0; i < 20; ++i) {
    Client brief(At({node.address()}));
    ASSERT_TRUE(brief.AcquireLock("l"));
  }
  EXPECT_TRUE(locks.WaitForOpen(0));
}

}  // namespace
}  // namespace quorate::client_lock_test
