// A lock in the caller's session leaves no key, whichever of its requests or replies is lost.
#include <gtest/gtest.h>

#include <boost/asio/use_future.hpp>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "quorate/client.h"
#include "quorate/testing.h"
#include "tests/unit/client/recipes/lock_faults.h"
#include "tests/unit/client/recipes/session_fixture.h"

namespace quorate::shared_session_faults_test {
namespace {

using namespace lock_tests;  // NOLINT(google-build-using-namespace)
using boost::asio::use_future;

class FaultFixture : public SessionFixture {
 protected:
  void AwaitLosses(Step step, int count) {
    EXPECT_TRUE(Eventually([&] { return faults_.losses(step) >= count; }));
  }

  // Cancels an attempt to acquire `lock` once that part of its step is lost.
  void CancelAt(Step step, Part part, const std::string& lock) {
    faults_.Lose(step, part);
    const Cancellation cancellation = Cancellation::Make();
    const LockOptions options{.wait = kPatience, .cancellation = cancellation, .session = session_};
    auto attempt = client_.AsyncAcquireLock(lock, options, use_future);
    AwaitLosses(step, 1);
    cancellation.Cancel();
    EXPECT_EQ(CodeOf(attempt.get()), ErrorCode::kCancelled);
  }
};

// The parameter is the part of a step that is lost.
class SharedSessionLoses : public FaultFixture, public ::testing::WithParamInterface<Part> {
 protected:
  // A repeat is lost too. The lost requests reach the node after the repeat that is answered.
  void Recover(Step step) {
    AwaitLosses(step, 2);
    faults_.Heal();
    EXPECT_TRUE(Eventually([&] { return faults_.replies(step) > 0; }));
    EXPECT_TRUE(faults_.DeliverLostWrites());
  }

  // The next waiter gets the lock, and no key is left after its release.
  void ExpectHandOver(std::future<Result<Lock>> waiter) {
    waiter.get().value().Release();
    EXPECT_TRUE(LeavesNoKey(key_));
    ExpectSessionLives();
  }

  void ExpectRecovery(Step step, Lock holder = {}) {
    auto waiter = Enqueue(other_);
    holder.Release();
    Recover(step);
    ExpectHandOver(std::move(waiter));
  }
};

INSTANTIATE_TEST_SUITE_P(Parts, SharedSessionLoses, ::testing::Values(Part::kRequest, Part::kReply),
                         [](const auto& test) {
                           return test.param == Part::kRequest ? "Request" : "Reply";
                         });

TEST_P(SharedSessionLoses, TheConnectionAtEachStep) {
  Lock holder = AcquireAsOther(key_);
  for (const Step step : {Step::kAcquisition, Step::kJoin, Step::kDeparture, Step::kRelease}) {
    faults_.BreakAt(step, GetParam());
  }
  auto first = Enqueue(client_, {.session = session_});
  auto second = Enqueue(other_);
  EXPECT_EQ(faults_.losses(Step::kAcquisition), 1);
  EXPECT_EQ(faults_.losses(Step::kJoin), 1);
  faults_.BreakAt(Step::kAcquisition, GetParam());
  holder.Release();
  holder = first.get().value();
  EXPECT_EQ(faults_.losses(Step::kAcquisition), 1);
  AwaitLosses(Step::kDeparture, 1);
  ExpectHolds(holder);
  holder.Release();
  AwaitLosses(Step::kRelease, 1);
  EXPECT_TRUE(faults_.DeliverLostWrites());
  ExpectHandOver(std::move(second));
}

TEST_P(SharedSessionLoses, AnAcquisitionThatTimesOut) {
  faults_.Lose(Step::kAcquisition, GetParam());
  const Result<Lock> lock = client_.AcquireLock(key_, {.session = session_});
  ASSERT_EQ(CodeOf(lock), ErrorCode::kDeadline);
  EXPECT_TRUE(lock.error().maybe_applied());
  EXPECT_EQ(other_.Get(key_).value().found, GetParam() == Part::kReply);
  ExpectRecovery(Step::kAcquisition);
}

TEST_P(SharedSessionLoses, AnAcquisitionThatIsCancelled) {
  CancelAt(Step::kAcquisition, GetParam(), key_);
  ExpectRecovery(Step::kAcquisition);
}

// No waiter takes the lock here, so even a lost request acquires it in the end.
TEST_P(SharedSessionLoses, AnAcquisitionOfALockThatStaysFree) {
  CancelAt(Step::kAcquisition, GetParam(), key_);
  Recover(Step::kAcquisition);
  EXPECT_TRUE(LeavesNoKey(key_));
  EXPECT_TRUE(Eventually([&] { return faults_.replies(Step::kRelease) > 0; }));
  ExpectHolds(Acquire(key_));
  ExpectSessionLives();
}

TEST_P(SharedSessionLoses, AnAcquisitionOfAWaiterThatContinues) {
  Lock holder = AcquireAsOther(key_);
  auto waiter = Enqueue(client_, {.session = session_});
  faults_.Lose(Step::kAcquisition, GetParam());
  holder.Release();
  Recover(Step::kAcquisition);
  holder = waiter.get().value();
  ExpectHolds(holder);
  auto next = Enqueue(other_);
  holder.Release();
  ExpectHandOver(std::move(next));
}

TEST_P(SharedSessionLoses, AJoinThatTimesOut) {
  Lock holder = AcquireAsOther(key_);
  faults_.Lose(Step::kJoin, GetParam());
  const auto lock = client_.AcquireLock(key_, {.wait = kCallTimeout, .session = session_});
  EXPECT_EQ(CodeOf(lock), ErrorCode::kCompareFailed);
  ExpectRecovery(Step::kJoin, std::move(holder));
}

TEST_P(SharedSessionLoses, AJoinThatIsCancelled) {
  Lock holder = AcquireAsOther(key_);
  CancelAt(Step::kJoin, GetParam(), key_);
  ExpectRecovery(Step::kJoin, std::move(holder));
}

TEST_P(SharedSessionLoses, AJoinOfAWaiterThatContinues) {
  Lock holder = AcquireAsOther(key_);
  faults_.Lose(Step::kJoin, GetParam());
  auto waiter =
      client_.AsyncAcquireLock(key_, {.wait = kPatience, .session = session_}, use_future);
  Recover(Step::kJoin);
  holder.Release();
  ExpectHandOver(std::move(waiter));
}

TEST_P(SharedSessionLoses, TheDepartureOfACancelledWaiter) {
  Lock holder = AcquireAsOther(key_);
  const Cancellation cancellation = Cancellation::Make();
  auto leaving = Enqueue(client_, {.cancellation = cancellation, .session = session_});
  faults_.Lose(Step::kDeparture, GetParam());
  cancellation.Cancel();
  EXPECT_EQ(CodeOf(leaving.get()), ErrorCode::kCancelled);
  ExpectRecovery(Step::kDeparture, std::move(holder));
}

TEST_P(SharedSessionLoses, AReleaseInTheBackground) {
  faults_.Lose(Step::kRelease, GetParam());
  ExpectRecovery(Step::kRelease, Acquire(key_));
}

// The release continues although the program keeps the handle.
TEST_P(SharedSessionLoses, AReleaseThatTimesOut) {
  const Lock holder = Acquire(key_);
  faults_.Lose(Step::kRelease, GetParam());
  EXPECT_EQ(CodeOf(client_.CloseSession(holder.session())), ErrorCode::kDeadline);
  ExpectRecovery(Step::kRelease);
}

TEST_P(SharedSessionLoses, AReleaseThatIsCancelled) {
  Lock holder = Acquire(key_);
  faults_.Lose(Step::kRelease, GetParam());
  const Cancellation cancellation = Cancellation::Make();
  auto closed =
      client_.AsyncCloseSession(holder.session(), {.cancellation = cancellation}, use_future);
  AwaitLosses(Step::kRelease, 1);
  cancellation.Cancel();
  EXPECT_EQ(CodeOf(closed.get()), ErrorCode::kCancelled);
  ExpectRecovery(Step::kRelease, std::move(holder));
}

TEST_P(SharedSessionLoses, AReleaseWhoseCopiesFollowTheNextAcquisition) {
  Lock first = Acquire(key_);
  auto waiter = Enqueue(client_, {.session = session_});
  faults_.Lose(Step::kRelease, GetParam());
  first.Release();
  AwaitLosses(Step::kRelease, 1);
  faults_.Heal();
  const Lock second = waiter.get().value();
  EXPECT_TRUE(Eventually([&] { return faults_.replies(Step::kRelease) > 0; }));
  EXPECT_TRUE(faults_.DeliverLostWrites());
  ExpectHolds(second);
}

class SharedSessionOnThreeNodes : public FaultFixture {
 protected:
  static void SetUpTestSuite() {
    cluster = std::make_unique<testing::Cluster>(testing::ClusterOptions{.nodes = 3});
  }
};

// Only the first leader is behind the relay.
TEST_F(SharedSessionOnThreeNodes, TheNextLeaderCompletesEveryCleanUp) {
  const std::string joined = key_ + "/joined";
  const std::string acquired = key_ + "/acquired";
  const Lock kept = Acquire(key_ + "/kept");
  Lock released = Acquire(key_);
  auto waiter = Enqueue(client_, {.session = session_});
  Lock taken = AcquireAsOther(joined);
  CancelAt(Step::kJoin, Part::kReply, joined);
  CancelAt(Step::kAcquisition, Part::kReply, acquired);
  faults_.Lose(Step::kRelease, Part::kRequest);
  released.Release();
  AwaitLosses(Step::kRelease, 1);

  const std::uint64_t killed = cluster->KillLeader();
  EXPECT_NE(cluster->Leader(), killed);
  ExpectHolds(waiter.get().value());
  taken.Release();
  for (const std::string& lock : {key_, joined, acquired}) {
    EXPECT_TRUE(LeavesNoKey(lock)) << lock;
    EXPECT_TRUE(AcquireAsOther(lock));
  }
  ExpectHolds(kept);
  ExpectSessionLives();
}

}  // namespace
}  // namespace quorate::shared_session_faults_test
