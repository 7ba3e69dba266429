// The queue of a lock, elections and Update, against a real node.
#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/use_future.hpp>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/proto/limits.h"
#include "client/recipes/lock_keys.h"
#include "client/recipes/lock_queue.h"
#include "quorate/client.h"
#include "quorate/testing.h"

namespace quorate::client_lock_queue_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using boost::asio::use_future;

constexpr auto kPatience = 30s;

bool Eventually(const std::function<bool()>& condition) {
  const auto end = std::chrono::steady_clock::now() + kPatience;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::sleep_for(2ms);
  }
  return true;
}

struct Waiter {
  Cancellation cancellation = Cancellation::Make();
  std::future<Result<Lock>> lock{};
  LockHolder blocked_by{};
};

class RealNode : public ::testing::Test {
 protected:
  static void SetUpTestSuite() { cluster = std::make_unique<testing::Cluster>(); }
  static void TearDownTestSuite() { cluster.reset(); }

  Options CountingOptions() {
    Options options = cluster->client_options();
    options.observer.on_call = [this](const CallEvent& call) {
      if (call.operation == "keep_session" || call.operation == "members") return;
      if (call.operation == "scan") ++scans_;
      ++(call.operation == "watch" ? watches_ : calls_);
    };
    return options;
  }

  // Returns when the waiter has its place in the queue.
  Waiter Enqueue(LockOptions options = {.wait = kPatience}) {
    Waiter waiter;
    const auto queued = std::make_shared<std::promise<LockHolder>>();
    std::future<LockHolder> holder = queued->get_future();
    options.cancellation = waiter.cancellation;
    options.on_wait = [queued, first = true](const LockHolder& seen) mutable {
      if (std::exchange(first, false)) queued->set_value(seen);
    };
    waiter.lock = client_.AsyncAcquireLock(key_, options, use_future);
    if (holder.wait_for(kPatience) == std::future_status::ready) waiter.blocked_by = holder.get();
    return waiter;
  }

  // Each waiter must be the next to acquire the lock, because it is held until then.
  static void ExpectServedInOrder(std::vector<Waiter>& waiters) {
    for (Waiter& waiter : waiters) {
      const Result<Lock> lock = waiter.lock.get();
      ASSERT_TRUE(lock) << lock.error().detail;
    }
  }

  std::vector<Item> QueueKeys() {
    return client_.ScanAll(Range::Prefix(internal::WaiterPrefix(key_))).value().items;
  }

  inline static std::unique_ptr<testing::Cluster> cluster;
  std::string key_ = ::testing::UnitTest::GetInstance()->current_test_info()->name();
  std::atomic<int> calls_ = 0;
  std::atomic<int> watches_ = 0;
  std::atomic<int> scans_ = 0;
  Client client_{CountingOptions()};
};

TEST_F(RealNode, AFreeLockCostsOneWrite) {
  calls_ = 0;
  int acquiring = 0;
  std::promise<void> done;
  client_.AsyncAcquireLock(key_, [&](const Result<Lock>& lock) {
    acquiring = lock ? calls_ + watches_ : -1;
    done.set_value();
  });
  done.get_future().wait();
  EXPECT_EQ(acquiring, 1);
}

TEST_F(RealNode, WaitersAreServedInOrderAndNobodyOvertakesThem) {
  for (const std::string& key : {key_, std::string(wire::kMaxKeyBytes, 'k'),
                                 std::string(wire::kMaxKeyBytes, '\xff'), std::string(4032, 'k')}) {
    key_ = key;
    const auto first = client_.AcquireLock(key_, {.holder = "first"});
    ASSERT_TRUE(first) << first.error().detail;
    std::vector<Waiter> waiters(4);
    for (Waiter& waiter : waiters) waiter = Enqueue();
    EXPECT_EQ(waiters.back().blocked_by, (LockHolder{true, "first", first->fencing_token()}));
    ASSERT_TRUE(client_.CloseSession(first->session()));
    EXPECT_EQ(client_.AcquireLock(key_, {.wait = 0ms}).error().code, ErrorCode::kCompareFailed);
    ExpectServedInOrder(waiters);
    EXPECT_TRUE(Eventually([&] { return QueueKeys().empty(); }));
  }
}

// The first waiter stands for a disconnected client, which does not write the `last` key again.
TEST_F(RealNode, ANewcomerWaitsBehindAQueueWhoseLastWaiterHasExpired) {
  const Session silent = client_.OpenSession({.ttl = kPatience}).value();
  const Session expired = client_.OpenSession({.ttl = kPatience}).value();
  for (const Session& session : {silent, expired}) {
    const internal::LockQueue queue(key_, session.id());
    ASSERT_TRUE(client_.Execute(queue.Join("waiter"), {.session = session}));
  }
  ASSERT_TRUE(client_.CloseSession(expired));
  ASSERT_EQ(QueueKeys().size(), 1U);
  const auto overtaking = client_.AcquireLock(key_, {.wait = 0ms});
  ASSERT_FALSE(overtaking);
  EXPECT_EQ(overtaking.error().code, ErrorCode::kCompareFailed);
  ASSERT_TRUE(client_.CloseSession(silent));
  EXPECT_TRUE(client_.AcquireLock(key_, {.wait = 0ms}));
}

TEST(LockQueue, AWaiterWatchesOnlyItsNeighbours) {
  const auto key = [](std::uint64_t ticket) { return internal::LockQueue("l", ticket).own_key(); };
  internal::LockQueue queue("l", 30);
  for (const std::uint64_t ticket : {10U, 20U, 40U, 50U}) queue.Set(key(ticket), "", ticket);
  queue.EndScan();
  EXPECT_EQ(queue.WatchedRange().first, key(20));
  EXPECT_EQ(queue.WatchedRange().last, key(40) + '\0');
}

TEST_F(RealNode, TheCostOfAHandOverDoesNotGrowWithTheQueue) {
  constexpr int kWaiters = 30;
  auto first = client_.AcquireLock(key_);
  std::vector<Waiter> waiters(kWaiters);
  for (Waiter& waiter : waiters) waiter = Enqueue();
  calls_ = 0;
  first->Release();
  ExpectServedInOrder(waiters);
  EXPECT_LE(calls_, 6 * kWaiters);
}

TEST_F(RealNode, WaitersThatArriveTogetherNeedFewScans) {
  auto first = client_.AcquireLock(key_);
  std::atomic<int> queued = 0;
  const LockOptions options{.wait = kPatience, .on_wait = [&](const LockHolder&) { ++queued; }};
  std::vector<Waiter> waiters(40);
  for (Waiter& waiter : waiters) waiter.lock = client_.AsyncAcquireLock(key_, options, use_future);
  EXPECT_TRUE(Eventually([&] { return queued == 40; }));
  EXPECT_LT(scans_, 20);
  first->Release();
  ExpectServedInOrder(waiters);
}

TEST_F(RealNode, TheQueueClosesUpAfterWaitersLeave) {
  auto first = client_.AcquireLock(key_, {.holder = "first"});
  std::vector<Waiter> leaving;
  std::vector<Waiter> staying;
  for (int i = 0; i < 5; ++i) (i % 2 == 0 ? leaving : staying).push_back(Enqueue());
  for (Waiter& waiter : leaving) {
    waiter.cancellation.Cancel();
    EXPECT_EQ(waiter.lock.get().error().code, ErrorCode::kCancelled);
  }
  const Error timeout = client_.AcquireLock(key_, {.wait = 200ms}).error();
  EXPECT_EQ(timeout.have, first->fencing_token());
  EXPECT_NE(timeout.detail.find("\"first\""), std::string::npos) << timeout.detail;
  // The last remaining waiter takes over the key that keeps newcomers out.
  EXPECT_TRUE(Eventually([&] {
    const std::vector<Item> keys = QueueKeys();
    return keys.size() == 3 && keys[1].key.ends_with(keys[2].value) && !keys[2].ttl;
  }));
  first->Release();
  ExpectServedInOrder(staying);
}

TEST_F(RealNode, AWaiterKeepsItsPlaceWithoutItsKeyOrSession) {
  auto first = client_.AcquireLock(key_);
  std::atomic<int> losses = 0;
  std::vector<Waiter> waiters(3);
  for (Waiter& waiter : waiters)
    waiter = Enqueue({.wait = kPatience, .on_lost = [&] { ++losses; }});
  const std::string second = QueueKeys().at(1).key;
  ASSERT_TRUE(client_.DeleteAll(Range::Prefix(internal::WaiterPrefix(key_))));
  ASSERT_TRUE(Eventually([&] { return QueueKeys().size() == 4; }));
  const std::uint64_t session = std::stoull(second.substr(second.size() - 16), nullptr, 16);
  ASSERT_EQ(client_.RevokeSessions({.ids = {session}}).value().revoked, 1u);
  ASSERT_TRUE(Eventually([&] { return client_.Get(second).value().found; }));
  first->Release();
  ExpectServedInOrder(waiters);
  EXPECT_EQ(losses, 0) << "on_lost is for holders";
}

TEST_F(RealNode, QueueKeysThatAnImportMadePermanentBlockNobody) {
  auto first = client_.AcquireLock(key_);
  std::vector<Waiter> waiters(1);
  waiters.front() = Enqueue();
  const std::string prefix = internal::WaiterPrefix(key_);
  const std::string early = internal::FormatTicket(1);
  const std::string late = internal::FormatTicket(std::uint64_t{1} << 60U);
  Transaction copies;
  copies.Then(Change::Put(QueueKeys().at(0).key, ""));
  copies.Then(Change::Put(prefix + early, "")).Then(Change::Put(prefix + late, ""));
  ASSERT_TRUE(client_.Execute(copies));
  first->Release();
  ExpectServedInOrder(waiters);
  for (const std::string& last : {early, late}) {
    for (const std::chrono::seconds wait : {kPatience, 0s}) {
      ASSERT_TRUE(client_.Put(prefix + "last", last));
      const auto lock = client_.AcquireLock(key_, {.wait = wait});
      ASSERT_TRUE(lock) << lock.error().detail;
      ASSERT_TRUE(client_.CloseSession(lock->session()));
    }
  }
}

TEST_F(RealNode, ALockWithoutTheQueueExcludesAndIsExcluded) {
  const Session old = client_.OpenSession().value();
  const WriteOptions attached{.session = old, .attach = true};
  ASSERT_TRUE(client_.CompareAndSet(key_, Absent{}, "old", attached));
  Waiter waiter = Enqueue();
  EXPECT_EQ(waiter.blocked_by.value, "old");
  ASSERT_TRUE(client_.Delete(key_));
  const auto lock = waiter.lock.get();
  ASSERT_TRUE(lock);
  EXPECT_EQ(client_.CompareAndSet(key_, Absent{}, "old", attached).error().have,
            lock->fencing_token());
}

TEST_F(RealNode, AHolderValueOfTheMaximumSizeStillWorks) {
  auto first = client_.AcquireLock(key_, {.holder = std::string(wire::kMaxValueBytes, 'h')});
  ASSERT_TRUE(first) << first.error().detail;
  Waiter waiter = Enqueue();
  first->Release();
  EXPECT_TRUE(waiter.lock.get());
}

TEST_F(RealNode, TheHolderIsToldWhenItsKeyIsDeletedOrOverwritten) {
  for (const bool overwrite : {true, false}) {
    std::promise<void> told;
    const auto lock = client_.AcquireLock(key_, {.ttl = 1h, .on_lost = [&] { told.set_value(); }});
    ASSERT_TRUE(lock);
    ASSERT_TRUE(overwrite ? client_.Put(key_, "") : client_.Delete(key_));
    ASSERT_EQ(told.get_future().wait_for(kPatience), std::future_status::ready);
    EXPECT_TRUE(lock->lost());
    EXPECT_EQ(client_.Put("data", "v", {.session = lock->session()}).error().because,
              ErrorCode::kLockLost);
    ASSERT_TRUE(client_.Delete(key_));
  }
}

TEST_F(RealNode, TheHolderMayRewriteItsOwnKey) {
  const auto lock = client_.AcquireLock(key_);
  ASSERT_TRUE(client_.Put(key_, "progress", {.session = lock->session(), .attach = true}));
  ASSERT_TRUE(Eventually([&] { return calls_ >= 4; })) << "the key is read and its owner checked";
  EXPECT_FALSE(lock->lost());
  ASSERT_TRUE(client_.Put(key_, "taken"));
  EXPECT_TRUE(Eventually([&] { return lock->lost(); }));
}

TEST_F(RealNode, AnExceptionFromOnWaitLeavesTheQueue) {
  const auto lock = client_.AcquireLock(key_);
  const LockOptions options{.on_wait = [](const LockHolder&) { throw std::runtime_error("no"); }};
  EXPECT_THROW(static_cast<void>(client_.AcquireLock(key_, options)), std::runtime_error);
  EXPECT_TRUE(Eventually([&] { return QueueKeys().empty(); }));
}

TEST_F(RealNode, AnObserverSeesEveryLeaderAndValue) {
  const Election election(client_, key_);
  std::vector<LeaderInfo> seen;
  std::promise<void> started;
  const auto each = [&](const LeaderInfo& leader) {
    if (seen.empty()) started.set_value();
    seen.push_back(leader);
    return leader.value != "c";
  };
  auto observed = client_.AsyncObserve(key_, each, use_future);
  started.get_future().wait();
  const ElectedLeader first = election.Campaign("a").value();
  EXPECT_EQ(election.Campaign("x", {.wait = 0ms}).error().code, ErrorCode::kCompareFailed);
  ASSERT_TRUE(election.Proclaim(first, "b"));
  ASSERT_TRUE(client_.Delete(key_));
  const ElectedLeader second = election.Campaign("c").value();
  EXPECT_EQ(election.Proclaim(first, "late").error().code, ErrorCode::kSessionExpired);
  const LeaderInfo last{true, "c", second.fencing_token()};
  EXPECT_EQ(observed.get().value(), last);
  EXPECT_EQ(election.Leader().value(), last);
  const std::uint64_t token = first.fencing_token();
  EXPECT_EQ(seen, (std::vector<LeaderInfo>{{}, {true, "a", token}, {true, "b", token}, {}, last}));
  EXPECT_EQ(election.Campaign(std::string(kMaxElectionValueBytes + 1, 'v')).error().code,
            ErrorCode::kTooLarge);
}

std::string Incremented(const std::optional<std::string>& number) {
  return std::to_string(std::stoi(number.value_or("0")) + 1);
}

TEST_F(RealNode, ConcurrentUpdatesAreEachAppliedOnce) {
  std::vector<std::future<Result<UpdateReply>>> updates(20);
  for (auto& update : updates) {
    update = client_.AsyncUpdate(key_, &Incremented, {.timeout = kPatience}, use_future);
  }
  for (auto& update : updates) EXPECT_TRUE(update.get());
  EXPECT_EQ(client_.Get(key_).value().value, "20");
}

TEST_F(RealNode, AnUpdateKeepsTheTtlUnlessItIsGivenOne) {
  ASSERT_TRUE(client_.Put(key_, "1", {.ttl = 1h}));
  ASSERT_TRUE(client_.Update(key_, Incremented));
  EXPECT_GT(client_.Get(key_).value().ttl.value_or(0ms), 50min);
  ASSERT_TRUE(client_.Update(key_, Incremented, {.ttl = 0ms}));
  EXPECT_FALSE(client_.Get(key_).value().ttl);
}

TEST_F(RealNode, AnUpdateKeepsTheSessionUnlessATtlReplacesIt) {
  const auto ends_with_session = [&](const UpdateOptions& options) {
    const Session session = client_.OpenSession().value();
    client_.Put(key_, "1", {.session = session, .attach = true, .ttl = 1h}).value();
    client_.Update(key_, Incremented, options).value();
    client_.CloseSession(session).value();
    return !client_.Get(key_).value().found;
  };
  EXPECT_TRUE(ends_with_session({}));
  EXPECT_TRUE(ends_with_session({.ttl = 0ms}));
  EXPECT_FALSE(ends_with_session({.ttl = 1h}));
}

TEST_F(RealNode, AnAppendDoesNotBlockALockForEver) {
  {
    const Lock lock = client_.AcquireLock(key_).value();
    client_.Append(key_, "more").value();
  }
  EXPECT_TRUE(client_.AcquireLock(key_, {.wait = kPatience}));
}

TEST_F(RealNode, AnUpdateEndsAfterConflictsOrAnException) {
  const auto conflicts = [&](const std::optional<std::string>& /*old*/) {
    EXPECT_TRUE(client_.Put(key_, "other"));
    return NewValue::Delete();
  };
  ASSERT_TRUE(client_.Put(key_, "other"));
  EXPECT_FALSE(client_.Update(key_, conflicts, {.timeout = 200ms}));
  const auto throws = [](const auto& /*old*/) -> NewValue { throw std::runtime_error("no"); };
  EXPECT_THROW(static_cast<void>(client_.Update(key_, throws)), std::runtime_error);
  EXPECT_EQ(client_.AsyncUpdate(key_, throws, use_future).get().error().code,
            ErrorCode::kCallbackFailed);
  EXPECT_EQ(client_.Get(key_).value().value, "other");
}

}  // namespace
}  // namespace quorate::client_lock_queue_test
