// The stop tokens of handles, and Client::AsyncWaitForStop(), against a real node.
#include <gtest/gtest.h>

#include <utility>
// Boost 1.74's awaitable.hpp needs std::exchange and does not include it.
#include <atomic>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/use_future.hpp>
#include <chrono>
#include <cstdint>
#include <exception>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <variant>

#include "quorate/client.h"
#include "tests/unit/client/recipes/lock_faults.h"
#include "tests/unit/client/recipes/session_fixture.h"

// GCC reports a false positive when it inlines Boost 1.74's coroutine frame allocation.
#pragma GCC diagnostic ignored "-Wmismatched-new-delete"

namespace quorate::stop_token_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using namespace lock_tests;            // NOLINT(google-build-using-namespace)
using boost::asio::use_awaitable;
using boost::asio::use_future;

using Handle = std::variant<Session, Lock, ElectedLeader, LeaseKeeper>;

std::stop_token StopTokenOf(const Handle& handle) {
  return std::visit([](const auto& any) { return any.stop_token(); }, handle);
}

// The parameter names the kind of `handle_`.
class StopTokenOfHandle : public SessionFixture,
                          public ::testing::WithParamInterface<std::string_view> {
 protected:
  void SetUp() override {
    handle_ = std::make_unique<Handle>(MakeHandle());
    token_ = StopTokenOf(*handle_);
    on_stop_.emplace(token_, [this] { stopped_ = true; });
    ASSERT_TRUE(token_.stop_possible());
    ASSERT_FALSE(token_.stop_requested());
  }

  Handle MakeHandle() {
    const auto on_lost = [this](const auto&... /*reason*/) {
      stopped_before_loss_ = stopped_.load();
      ++losses_;
    };
    if (GetParam() == "LeaseKeeper") {
      id_ = client_.GrantLease(kShortTtl).value().id;
      return client_.KeepLeaseAlive(id_, {.on_lost = on_lost}).value();
    }
    if (GetParam() == "Session") {
      Session session = client_.OpenSession({.ttl = kShortTtl, .on_lost = on_lost}).value();
      id_ = session.id();
      return session;
    }
    Session shared;
    if (GetParam().starts_with("Shared")) shared = client_.OpenSession({.ttl = kShortTtl}).value();
    if (GetParam().ends_with("Lock")) {
      return client_.AcquireLock(key_, {.ttl = kShortTtl, .on_lost = on_lost, .session = shared})
          .value();
    }
    return client_.Campaign(key_, "a", {.ttl = kShortTtl, .on_lost = on_lost, .session = shared})
        .value();
  }

  // Another client ends what the handle stands for.
  void TakeAway() {
    if (GetParam() == "LeaseKeeper") {
      EXPECT_TRUE(other_.RevokeLease(id_));
    } else if (GetParam() == "Session") {
      EXPECT_TRUE(other_.RevokeSessions({.ids = {id_}}));
    } else {
      EXPECT_TRUE(other_.Delete(key_));
    }
  }

  void ExpectStoppedBeforeLoss() {
    ASSERT_TRUE(Eventually([&] { return losses_ > 0; }));
    EXPECT_TRUE(stopped_before_loss_);
    EXPECT_TRUE(StopTokenOf(*handle_).stop_requested());
  }

  // The call lets the loop run an on_lost that was already posted.
  void ExpectStoppedWithoutLoss() {
    EXPECT_TRUE(token_.stop_requested());
    static_cast<void>(client_.Get(key_));
    EXPECT_EQ(losses_, 0);
  }

  // Runs `action` as a stop callback, and returns when `cause` has led to that.
  void RunOnStop(const std::function<void()>& action, const std::function<void()>& cause) {
    std::atomic<bool> done = false;
    const std::stop_callback callback(token_, [&] {
      action();
      done = true;
    });
    cause();
    EXPECT_TRUE(Eventually([&] { return done.load(); }));
  }

  std::uint64_t id_ = 0;  // of the session or the lease
  std::atomic<bool> stopped_ = false;
  std::atomic<bool> stopped_before_loss_ = false;
  std::atomic<int> losses_ = 0;
  std::stop_token token_;
  std::optional<std::stop_callback<std::function<void()>>> on_stop_;
  std::unique_ptr<Handle> handle_;
};

INSTANTIATE_TEST_SUITE_P(Kinds, StopTokenOfHandle,
                         ::testing::Values("Session", "Lock", "SharedLock", "Leader",
                                           "SharedLeader", "LeaseKeeper"),
                         [](const auto& test) { return std::string(test.param); });

TEST_P(StopTokenOfHandle, IsNotStoppedByAMoveOrByTime) {
  const Handle moved = std::move(*handle_);
  handle_.reset();
  std::this_thread::sleep_for(kShortTtl + 500ms);
  EXPECT_FALSE(token_.stop_requested());
  EXPECT_TRUE(StopTokenOf(moved) == token_);
}

TEST_P(StopTokenOfHandle, IsStoppedBeforeTheLossToAnotherClient) {
  TakeAway();
  ExpectStoppedBeforeLoss();
}

TEST_P(StopTokenOfHandle, IsStoppedBeforeTheLossByExpiry) {
  faults_.Lose(Step::kKeepAlive, Part::kRequest);
  ExpectStoppedBeforeLoss();
}

TEST_P(StopTokenOfHandle, IsStoppedByStopAndWait) {
  std::visit([](auto& any) { any.StopAndWait(); }, *handle_);
  ExpectStoppedWithoutLoss();
}

TEST_P(StopTokenOfHandle, IsStoppedByAnAssignment) {
  std::visit([]<typename Any>(Any& any) { any = Any(); }, *handle_);
  ExpectStoppedWithoutLoss();
}

TEST_P(StopTokenOfHandle, IsStoppedByTheDestructor) {
  handle_.reset();
  ExpectStoppedWithoutLoss();
}

TEST_P(StopTokenOfHandle, IsStoppedWhenCloseReturns) {
  // Close() must not rely on the loop, which is busy here.
  std::atomic<bool> busy = false;
  std::promise<void> resume;
  client_.AsyncGet(key_, [&busy, resumed = resume.get_future()](const Result<GetReply>&) {
    busy = true;
    resumed.wait();
  });
  ASSERT_TRUE(Eventually([&] { return busy.load(); }));
  client_.Close();
  EXPECT_TRUE(token_.stop_requested());
  resume.set_value();
  ExpectStoppedWithoutLoss();
}

TEST_P(StopTokenOfHandle, ItsCallbackMayDestroyTheHandleAfterALoss) {
  RunOnStop([&] { handle_.reset(); }, [&] { TakeAway(); });
  ExpectStoppedWithoutLoss();
  ExpectSessionLives();
}

TEST_P(StopTokenOfHandle, ItsCallbackMayDestroyTheHandleDuringClose) {
  RunOnStop([&] { handle_.reset(); }, [&] { client_.Close(); });
  ExpectStoppedWithoutLoss();
}

TEST_P(StopTokenOfHandle, ItsCallbackMayCloseTheClientAfterALoss) {
  RunOnStop([&] { client_.Close(); }, [&] { TakeAway(); });
  EXPECT_TRUE(session_.stop_token().stop_requested());
  EXPECT_EQ(CodeOf(client_.Get(key_)), ErrorCode::kClosed);
  ExpectStoppedWithoutLoss();
}

TEST_P(StopTokenOfHandle, ItsCallbackMayCloseTheClientInTheDestructor) {
  RunOnStop([&] { client_.Close(); }, [&] { handle_.reset(); });
  EXPECT_EQ(CodeOf(client_.Get(key_)), ErrorCode::kClosed);
}

TEST_P(StopTokenOfHandle, CanBeAwaitedWithAFuture) {
  auto stopped = client_.AsyncWaitForStop(token_, use_future);
  EXPECT_EQ(stopped.wait_for(100ms), std::future_status::timeout);
  TakeAway();
  ASSERT_EQ(stopped.wait_for(kPatience), std::future_status::ready);
  EXPECT_TRUE(stopped.get());
}

class StopTokens : public SessionFixture {};

TEST_F(StopTokens, AReleaseStopsTheTokenWhileACopyOfItsSessionExists) {
  for (const Session& shared : {Session(), session_}) {
    Lock lock = client_.AcquireLock(key_, {.session = shared}).value();
    ElectedLeader leader = client_.Campaign(key_ + "/leader", "a", {.session = shared}).value();
    const Session of_lock = lock.session();
    const Session of_leader = leader.session();
    lock.Release();
    EXPECT_TRUE(of_lock.stop_token().stop_requested());
    EXPECT_TRUE(lock.stop_token().stop_requested());
    EXPECT_FALSE(leader.stop_token().stop_requested());
    leader.Resign();
    EXPECT_TRUE(of_leader.stop_token().stop_requested());
  }
  ExpectSessionLives();
}

TEST_F(StopTokens, OnlyTheLastCopyOfASessionStopsIt) {
  const std::stop_token token = session_.stop_token();
  Session copy = session_;
  session_ = {};
  EXPECT_FALSE(token.stop_requested());
  copy = {};
  EXPECT_TRUE(token.stop_requested());
}

TEST_F(StopTokens, StoppingAKeeperStopsAllItsCopies) {
  const LeaseKeeper keeper = client_.KeepLeaseAlive(client_.GrantLease(1h).value().id).value();
  static_cast<void>(LeaseKeeper(keeper));
  EXPECT_FALSE(keeper.stop_token().stop_requested());
  LeaseKeeper(keeper).Stop();
  EXPECT_TRUE(keeper.stop_token().stop_requested());
}

TEST_F(StopTokens, CloseSessionStopsItBeforeAnotherClientCanTakeOver) {
  const Lock own = client_.AcquireLock(key_ + "/own").value();
  const Lock shared = Acquire(key_ + "/shared");
  const Lock remaining = Acquire(key_ + "/remaining");
  // The last session stands for all its locks.
  for (const auto& [lock, session] :
       {std::pair(&own, own.session()), std::pair(&shared, shared.session()),
        std::pair(&remaining, session_)}) {
    EXPECT_FALSE(session_.stop_token().stop_requested());
    const std::string key = lock->Held().key;
    bool was_held = false;
    const std::stop_callback callback(lock->stop_token(),
                                      [&] { was_held = other_.Get(key).value().found; });
    EXPECT_FALSE(was_held);
    EXPECT_TRUE(client_.CloseSession(session));
    EXPECT_TRUE(was_held);
  }
  EXPECT_TRUE(session_.stop_token().stop_requested());
}

TEST_F(StopTokens, ACallbackMayDestroyALockDuringItsRelease) {
  auto lock = std::make_unique<Lock>(Acquire(key_));
  const std::stop_callback callback(lock->stop_token(), [&] { lock.reset(); });
  lock->Release();
  EXPECT_EQ(lock, nullptr);
  EXPECT_TRUE(LeavesNoKey(key_));
}

TEST_F(StopTokens, AnEmptyLockIsStoppedAndOtherEmptyHandlesNeverAre) {
  EXPECT_TRUE(Lock().stop_token().stop_requested());
  EXPECT_TRUE(ElectedLeader().stop_token().stop_requested());
  EXPECT_FALSE(Session().stop_token().stop_possible());
  EXPECT_FALSE(LeaseKeeper().stop_token().stop_possible());
}

class WaitForStop : public SessionFixture {};

boost::asio::awaitable<void> HoldUntilLost(Client& client, std::string key) {
  const auto lock = co_await client.AsyncAcquireLock(key, use_awaitable);
  EXPECT_FALSE(lock.value().lost());
  client.AsyncDelete(key, [](const Result<WriteReply>& deleted) { EXPECT_TRUE(deleted); });
  const Result<void> stopped = co_await client.AsyncWaitForStop(lock->stop_token(), use_awaitable);
  EXPECT_TRUE(stopped);
  EXPECT_TRUE(lock->lost());
}

TEST_F(WaitForStop, ResumesACoroutine) {
  boost::asio::io_context loop;
  Client client(loop, cluster->client_options());
  bool ended = false;
  boost::asio::co_spawn(loop, HoldUntilLost(client, key_), [&](const std::exception_ptr& thrown) {
    if (thrown) std::rethrow_exception(thrown);
    ended = true;
    client.Close();
  });
  loop.run_for(kPatience);
  EXPECT_TRUE(ended);
}

TEST_F(WaitForStop, AcceptsAnyTokenAndHasNoTimeout) {
  std::stop_source source;
  auto first = client_.AsyncWaitForStop(source.get_token(), use_future);
  auto second = client_.AsyncWaitForStop(source.get_token(), use_future);
  EXPECT_EQ(first.wait_for(kCallTimeout + 500ms), std::future_status::timeout);
  source.request_stop();
  EXPECT_TRUE(first.get());
  EXPECT_TRUE(second.get());
}

TEST_F(WaitForStop, CompletesOnTheLoopForAStoppedToken) {
  std::stop_source source;
  source.request_stop();
  boost::asio::io_context loop;
  Client client(loop, cluster->client_options());
  bool stopped = false;
  client.AsyncWaitForStop(source.get_token(), [&](const Result<void>& result) {
    stopped = result.has_value();
    client.Close();
  });
  EXPECT_FALSE(stopped);
  loop.run_for(kPatience);
  EXPECT_TRUE(stopped);
}

TEST_F(WaitForStop, ClosingTheClientFailsOnlyTheWaitsForOtherTokens) {
  const std::stop_source source;
  const auto start = [&](const std::stop_token& token) {
    return client_.AsyncWaitForStop(token, use_future);
  };
  auto own = start(session_.stop_token());
  auto foreign = start(source.get_token());
  auto endless = start(std::stop_token());
  client_.Close();
  EXPECT_TRUE(own.get());
  EXPECT_EQ(CodeOf(foreign.get()), ErrorCode::kClosed);
  EXPECT_EQ(CodeOf(endless.get()), ErrorCode::kClosed);
  EXPECT_TRUE(start(session_.stop_token()).get());
  EXPECT_EQ(CodeOf(start(source.get_token()).get()), ErrorCode::kClosed);
}

TEST_F(WaitForStop, ATokenMayOutliveTheClient) {
  std::stop_source source;
  auto stopped = Client(cluster->client_options()).AsyncWaitForStop(source.get_token(), use_future);
  EXPECT_EQ(CodeOf(stopped.get()), ErrorCode::kClosed);
  source.request_stop();
}

}  // namespace
}  // namespace quorate::stop_token_test
