// The fixture for locks in the caller's session, and for stop tokens.
#pragma once

#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/use_future.hpp>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "quorate/client.h"
#include "quorate/testing.h"
#include "tests/unit/client/recipes/lock_faults.h"

namespace quorate::lock_tests {

// This only detects hangs.
inline constexpr std::chrono::seconds kPatience{60};
// Of the calls of `client_`.
inline constexpr std::chrono::seconds kCallTimeout{2};
// For sessions and leases that a test lets expire.
inline constexpr std::chrono::seconds kShortTtl{3};

inline bool Eventually(const std::function<bool()>& condition) {
  const auto end = std::chrono::steady_clock::now() + kPatience;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  return true;
}

template <typename T>
bool IsReady(const std::future<T>& future) {
  return future.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

template <typename T>
std::optional<ErrorCode> CodeOf(const Result<T>& result) {
  return result ? std::nullopt : std::optional(result.error().code);
}

class SessionFixture : public ::testing::Test {
 protected:
  static void SetUpTestSuite() { cluster = std::make_unique<testing::Cluster>(); }
  static void TearDownTestSuite() { cluster.reset(); }

  SessionFixture() { client_.Put(member_, "", {.session = session_, .attach = true}).value(); }

  Lock Acquire(const std::string& lock) {
    return client_.AcquireLock(lock, {.wait = kPatience, .session = session_}).value();
  }
  Lock AcquireAsOther(const std::string& lock) {
    return other_.AcquireLock(lock, {.wait = kPatience}).value();
  }

  // Returns when the waiter has its place in the queue of `key_`, or has ended.
  std::future<Result<Lock>> Enqueue(Client& client, LockOptions options = {}) {
    const auto queued = std::make_shared<std::atomic<bool>>(false);
    options.Wait(kPatience).OnWait([queued](const LockHolder& /*holder*/) { *queued = true; });
    auto lock = client.AsyncAcquireLock(key_, options, boost::asio::use_future);
    EXPECT_TRUE(Eventually([&] { return *queued || IsReady(lock); }));
    return lock;
  }

  // The lock's key, and those of its waiters and its proclaimed value.
  std::vector<Item> KeysOf(const std::string& lock) {
    return other_.ScanAll(Range(lock, lock + '\1')).value().items;
  }
  bool LeavesNoKey(const std::string& lock) {
    return Eventually([&] { return KeysOf(lock).empty(); });
  }

  // `holder` is a Lock or an ElectedLeader of `client_`.
  template <typename Holder>
  void ExpectHolds(const Holder& holder) {
    const Transaction check{.when = {holder.Held()}, .then = {Change::Get(key_)}};
    EXPECT_TRUE(client_.Execute(check, {.session = holder.session()}).value().succeeded);
    EXPECT_FALSE(holder.lost());
    EXPECT_FALSE(holder.stop_token().stop_requested());
  }

  void ExpectSessionLives() {
    EXPECT_TRUE(other_.Get(member_).value().found);
    EXPECT_EQ(CodeOf(client_.Put(member_, "", {.session = session_, .attach = true})),
              std::nullopt);
    EXPECT_FALSE(session_.lost());
    EXPECT_FALSE(session_.stop_token().stop_requested());
  }

  inline static std::unique_ptr<testing::Cluster> cluster;
  std::string key_ = ::testing::UnitTest::GetInstance()->current_test_info()->name();
  const std::string member_ = "members/" + key_;  // attached to `session_`
  Client& other_ = cluster->client();             // gets no faults
  LockFaults faults_{cluster->endpoint(cluster->Leader())};
  Client client_{cluster->client_options()
                     .Timeout(kCallTimeout)
                     .Routes({{faults_.node(), faults_.address()}})};
  // It outlasts the test, so its expiry cannot remove a key that the client has left behind.
  Session session_ = client_.OpenSession({.ttl = std::chrono::hours(1)}).value();
};

}  // namespace quorate::lock_tests
