// Locks and elections in the caller's session, against a real node.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "quorate/client.h"
#include "tests/unit/client/recipes/lock_faults.h"
#include "tests/unit/client/recipes/session_fixture.h"

namespace quorate::shared_session_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using namespace lock_tests;            // NOLINT(google-build-using-namespace)

class SharedSession : public SessionFixture {
 protected:
  void ExpectWritesRejected(const Lock& lock) {
    const std::string written = "written/" + key_;
    const Result<WriteReply> put = client_.Put(written, "", {.session = lock.session()});
    ASSERT_EQ(CodeOf(put), ErrorCode::kSessionExpired);
    EXPECT_EQ(put.error().because, ErrorCode::kLockLost);
    EXPECT_FALSE(other_.Get(written).value().found);
    EXPECT_TRUE(lock.lost());
  }

  void AwaitRelease(int number = 1) {
    EXPECT_TRUE(Eventually([&] { return faults_.replies(Step::kRelease) >= number; }));
  }

  // `end` ends a session with a lock, a leadership and a waiter.
  void ExpectAllEndTogether(const std::function<void(const Session&)>& end, int expected_losses) {
    std::atomic<int> losses = 0;
    const auto count = [&] { ++losses; };
    const std::string name = key_ + "/election";
    const Session session = client_.OpenSession({.ttl = kShortTtl, .on_lost = count}).value();
    const Lock lock =
        client_.AcquireLock(key_ + "/lock", {.on_lost = count, .session = session}).value();
    const ElectedLeader leader =
        client_.Campaign(name, "a", {.on_lost = count, .session = session}).value();
    ASSERT_TRUE(client_.Proclaim(leader, "b"));
    const Lock taken = AcquireAsOther(key_);
    auto waiter = Enqueue(client_, {.on_lost = count, .session = session});

    end(session);
    EXPECT_EQ(CodeOf(waiter.get()), ErrorCode::kSessionExpired);
    EXPECT_TRUE(session.lost() && lock.lost() && leader.lost());
    for (const auto& token : {session.stop_token(), lock.stop_token(), leader.stop_token()}) {
      EXPECT_TRUE(Eventually([&] { return token.stop_requested(); }));
    }
    EXPECT_TRUE(LeavesNoKey(key_ + "/lock"));
    EXPECT_TRUE(LeavesNoKey(name));
    EXPECT_TRUE(Eventually([&] { return KeysOf(key_).size() == 1; }));
    EXPECT_EQ(CodeOf(client_.AcquireLock(name, {.session = session})), ErrorCode::kSessionExpired);
    EXPECT_TRUE(Eventually([&] { return losses == expected_losses; })) << losses;
    ExpectSessionLives();
  }
};

TEST_F(SharedSession, ReleasingALockLeavesTheOtherAndTheSession) {
  Lock released = Acquire(key_);
  const Lock kept = Acquire(key_ + "/kept");
  EXPECT_EQ(released.session().id(), session_.id());
  const std::string attached = key_ + "/attached";
  ASSERT_TRUE(client_.Put(attached, "", {.session = released.session(), .attach = true}));
  released.Release();
  EXPECT_TRUE(LeavesNoKey(key_));
  ExpectHolds(kept);

  ASSERT_TRUE(client_.CloseSession(kept.session()));
  EXPECT_TRUE(KeysOf(key_ + "/kept").empty());
  EXPECT_TRUE(other_.Get(attached).value().found);
  ExpectSessionLives();
}

TEST_F(SharedSession, LosingALockLeavesTheOtherAndTheSession) {
  const Lock kept = Acquire(key_ + "/kept");
  for (const bool overwritten : {false, true}) {
    std::atomic<int> losses = 0;
    const Lock lost =
        client_.AcquireLock(key_, {.on_lost = [&] { ++losses; }, .session = session_}).value();
    ASSERT_TRUE(overwritten ? other_.Put(key_, "foreign") : other_.Delete(key_));
    ASSERT_TRUE(Eventually([&] { return losses > 0; }));
    ExpectWritesRejected(lost);
    AwaitRelease(overwritten ? 2 : 1);
    EXPECT_EQ(other_.Get(key_).value().found, overwritten);
    ExpectHolds(kept);
    ExpectSessionLives();
    EXPECT_EQ(losses, 1);
  }
}

TEST_F(SharedSession, ALockKeepsItsSessionOpen) {
  Lock lock = Acquire(key_);
  session_ = {};
  ExpectHolds(lock);
  EXPECT_TRUE(other_.Get(member_).value().found);
  lock.Release();
  EXPECT_TRUE(LeavesNoKey(key_));
  EXPECT_TRUE(LeavesNoKey(member_));
}

TEST_F(SharedSession, WaitersHaveTheirOwnTicketsAndAreServedInOrder) {
  Lock holder = Acquire(key_);
  std::vector<std::future<Result<Lock>>> waiters;
  waiters.push_back(Enqueue(client_, {.holder = "first", .session = session_}));
  waiters.push_back(Enqueue(other_, {.holder = "second"}));
  waiters.push_back(Enqueue(client_, {.holder = "third", .session = session_}));
  const std::vector<Item> keys = KeysOf(key_);
  ASSERT_EQ(keys.size(), 5U);  // with the lock's key and the `last` key
  EXPECT_EQ(keys[1].value + keys[2].value + keys[3].value, "firstsecondthird");

  // Each waiter must be the next to acquire the lock, because it is held until then.
  for (auto& waiter : waiters) {
    EXPECT_FALSE(IsReady(waiter));
    const auto previous = holder.fencing_token();
    holder.Release();
    holder = waiter.get().value();
    EXPECT_GT(holder.fencing_token(), previous);
  }
  ExpectHolds(holder);
  holder.Release();
  EXPECT_TRUE(LeavesNoKey(key_));
  ExpectSessionLives();
}

TEST_F(SharedSession, ACancelledWaiterLeavesTheOtherInItsPlace) {
  Lock holder = AcquireAsOther(key_);
  const Cancellation cancellation = Cancellation::Make();
  auto leaving = Enqueue(client_, {.cancellation = cancellation, .session = session_});
  auto staying = Enqueue(client_, {.session = session_});
  const Item place = KeysOf(key_).at(2);
  cancellation.Cancel();
  EXPECT_EQ(CodeOf(leaving.get()), ErrorCode::kCancelled);
  ASSERT_TRUE(Eventually([&] { return KeysOf(key_).size() == 3; }));
  EXPECT_EQ(KeysOf(key_).at(1).key, place.key);
  EXPECT_EQ(KeysOf(key_).at(1).revision, place.revision);
  holder.Release();
  ExpectHolds(staying.get().value());
  EXPECT_TRUE(LeavesNoKey(key_));
}

TEST_F(SharedSession, ATimeoutOrACancellationLeavesOnlyTheHolder) {
  const Lock holder = Acquire(key_);
  const auto only_the_holder = [&] { return KeysOf(key_).size() == 1; };
  for (const auto wait : {0ms, 300ms}) {
    const auto lock = client_.AcquireLock(key_, {.wait = wait, .session = session_});
    EXPECT_EQ(CodeOf(lock), ErrorCode::kCompareFailed);
    EXPECT_TRUE(Eventually(only_the_holder));
  }
  std::stop_source stop;
  auto waiter = Enqueue(client_, {.cancellation = stop.get_token(), .session = session_});
  EXPECT_FALSE(only_the_holder());
  stop.request_stop();
  EXPECT_EQ(CodeOf(waiter.get()), ErrorCode::kCancelled);
  EXPECT_TRUE(Eventually(only_the_holder));
  ExpectHolds(holder);
  ExpectSessionLives();
}

// Only the operation refers to the options' Cancellation by then.
TEST_F(SharedSession, AStopTokenEndsAnAsynchronousWait) {
  const Lock holder = AcquireAsOther(key_);
  std::stop_source stop;
  auto waiter = Enqueue(client_, {.cancellation = stop.get_token(), .session = session_});
  stop.request_stop();
  EXPECT_EQ(CodeOf(waiter.get()), ErrorCode::kCancelled);
  EXPECT_TRUE(Eventually([&] { return KeysOf(key_).size() == 1; }));
  ExpectSessionLives();
}

TEST_F(SharedSession, AReleaseIsNotCancelledByItsOwnToken) {
  const Lock lock = Acquire(key_);
  EXPECT_EQ(CodeOf(client_.CloseSession(lock.session(), {.cancellation = lock.stop_token()})),
            std::nullopt);
  EXPECT_TRUE(KeysOf(key_).empty());
}

TEST_F(SharedSession, ADeposedLeaderRemovesItsValue) {
  ElectedLeader leader = client_.Campaign(key_, "first", {.session = session_}).value();
  ASSERT_TRUE(client_.Proclaim(leader, "proclaimed"));
  ASSERT_TRUE(other_.Put(key_, "an ordinary key"));
  leader.Resign();
  EXPECT_TRUE(Eventually([&] { return KeysOf(key_).size() == 1; }));
  EXPECT_EQ(other_.Get(key_).value().value, "an ordinary key");
}

TEST_F(SharedSession, AReleasedAcquisitionCannotWriteOrReleaseAgain) {
  const Lock first = Acquire(key_);
  ASSERT_TRUE(client_.CloseSession(first.session()));
  const Lock second = Acquire(key_);
  EXPECT_GT(second.fencing_token(), first.fencing_token());
  ExpectWritesRejected(first);
  EXPECT_EQ(CodeOf(client_.CloseSession(first.session())), ErrorCode::kSessionExpired);
  ExpectHolds(second);
  ExpectSessionLives();
}

// The key is attached to the same session again, so only its revision tells the holders apart.
TEST_F(SharedSession, TheClusterRejectsAnAcquisitionThatHasNotNoticedItsLoss) {
  faults_.Lose(Step::kRead, Part::kRequest);
  const Lock first = Acquire(key_);
  ASSERT_TRUE(other_.Delete(key_));
  const Lock second = Acquire(key_);
  ASSERT_FALSE(first.lost());
  ExpectWritesRejected(first);
  AwaitRelease();
  ExpectHolds(second);
  ExpectSessionLives();
}

TEST_F(SharedSession, AReleaseLeavesALaterAcquisition) {
  faults_.Lose(Step::kRead, Part::kRequest);
  Lock first = Acquire(key_);
  ASSERT_TRUE(other_.Delete(key_));
  const Lock second = Acquire(key_);
  ASSERT_FALSE(first.lost());
  first.Release();
  AwaitRelease();
  ExpectHolds(second);
}

TEST_F(SharedSession, AnElectionLeavesNoKey) {
  const Election election(client_, key_);
  const ElectedLeader first = election.Campaign("a", {.session = session_}).value();
  ASSERT_TRUE(election.Proclaim(first, "b"));
  EXPECT_EQ(election.Leader().value(), (LeaderInfo{true, "b", first.fencing_token()}));
  ASSERT_TRUE(election.Resign(first));
  EXPECT_EQ(CodeOf(election.Proclaim(first, "late")), ErrorCode::kSessionExpired);
  EXPECT_TRUE(KeysOf(key_).empty());

  ElectedLeader second = election.Campaign("c", {.session = session_}).value();
  ASSERT_TRUE(election.Proclaim(second, "d"));
  second.Resign();
  EXPECT_TRUE(LeavesNoKey(key_));

  const ElectedLeader deposed = election.Campaign("e", {.session = session_}).value();
  ASSERT_TRUE(election.Proclaim(deposed, "f"));
  ASSERT_TRUE(other_.Delete(key_));
  EXPECT_TRUE(LeavesNoKey(key_));
  ExpectSessionLives();
}

TEST_F(SharedSession, AFormerLeaderLeavesTheValueOfItsSuccessor) {
  faults_.Lose(Step::kRead, Part::kRequest);
  ElectedLeader first = client_.Campaign(key_, "a", {.session = session_}).value();
  ASSERT_TRUE(client_.Proclaim(first, "b"));
  ASSERT_TRUE(other_.Delete(key_));
  const ElectedLeader second = client_.Campaign(key_, "c", {.session = session_}).value();
  ASSERT_TRUE(client_.Proclaim(second, "d"));
  first.Resign();
  AwaitRelease();
  EXPECT_EQ(other_.Leader(key_).value(), (LeaderInfo{true, "d", second.fencing_token()}));
  ExpectHolds(second);
}

TEST_F(SharedSession, ARevocationEndsItsLocksAndWaits) {
  const auto revoke = [&](const Session& session) {
    EXPECT_TRUE(other_.RevokeSessions({.ids = {session.id()}}));
  };
  ExpectAllEndTogether(revoke, /*expected_losses=*/3);
}

TEST_F(SharedSession, ItsExpiryEndsItsLocksAndWaits) {
  const auto starve = [&](const Session&) { faults_.Lose(Step::kKeepAlive, Part::kRequest); };
  ExpectAllEndTogether(starve, /*expected_losses=*/3);
}

TEST_F(SharedSession, ClosingItEndsItsLocksAndWaitsWithoutALoss) {
  const auto close = [&](const Session& session) { EXPECT_TRUE(client_.CloseSession(session)); };
  ExpectAllEndTogether(close, /*expected_losses=*/0);
}

TEST_F(SharedSession, UnsuitableSessionsAreRejected) {
  const Lock own = client_.AcquireLock(key_ + "/own").value();
  const Lock shared = Acquire(key_ + "/shared");
  Lock released = Acquire(key_ + "/released");
  released.Release();
  const Session ordered = client_.OpenSession({.ordered = true}).value();
  const Session foreign = other_.OpenSession().value();
  int number = 0;
  for (const Session& session :
       {ordered, own.session(), shared.session(), released.session(), foreign}) {
    SCOPED_TRACE(number++);
    EXPECT_EQ(CodeOf(client_.AcquireLock(key_, {.session = session})), ErrorCode::kInvalid);
    EXPECT_EQ(CodeOf(client_.Campaign(key_, "a", {.session = session})), ErrorCode::kInvalid);
  }
  EXPECT_TRUE(KeysOf(key_).empty());
  ExpectHolds(own);
  ExpectHolds(shared);
  EXPECT_TRUE(other_.Put(key_, "", {.session = foreign}));
}

TEST_F(SharedSession, ADestroyedClientStillReleases) {
  const std::string attached = key_ + "/attached";
  Session survivor;  // Its handle outlives the client, so the session is left to expire.
  {
    Client client(cluster->client_options());
    survivor = client.OpenSession({.ttl = 1h}).value();
    ASSERT_TRUE(client.Put(attached, "", {.session = survivor, .attach = true}));
    const ElectedLeader leader = client.Campaign(key_, "a", {.session = survivor}).value();
    ASSERT_TRUE(client.Proclaim(leader, "b"));
  }
  EXPECT_TRUE(LeavesNoKey(key_));
  EXPECT_TRUE(other_.Get(attached).value().found);
}

}  // namespace
}  // namespace quorate::shared_session_test
