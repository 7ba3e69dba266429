// Per-user quotas and fair shares.
#include "src/server/auth/quotas.h"

#include <gtest/gtest.h>

#include <vector>

#include "src/server/auth/fair_share.h"

namespace quorate::server::quotas_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr raft::Time kNow = std::chrono::hours(1);

struct FakeClient final : Client {
  FakeClient() { user = "shop"; }
  void Close(const wire::Error& /*why*/) override {}
};

wire::User Shop() {
  wire::User user;
  user.set_name("shop");
  return user;
}

testing::AssertionResult IsOver(const Validation<wire::Error>& result, const char* limit) {
  if (result) return testing::AssertionFailure() << "it was admitted";
  const wire::Error& error = result.error();
  const bool named = error.message().find(limit) != std::string::npos;
  return testing::AssertionResult(error.code() == wire::OVERLOADED && named) << error.message();
}

TEST(Quotas, RequestsAndBytesComeBackWithTime) {
  wire::User user = Shop();
  user.set_requests_per_second(2);
  user.set_bytes_per_second(1000);
  Quotas quotas;
  EXPECT_TRUE(quotas.AdmitRequest(user, 1, kNow));
  EXPECT_TRUE(quotas.AdmitRequest(user, 1, kNow));
  EXPECT_TRUE(IsOver(quotas.AdmitRequest(user, 1, kNow), "2 requests per second"));
  EXPECT_TRUE(quotas.AdmitRequest(user, 3000, kNow + milliseconds(500)))
      << "a large one gets through";
  EXPECT_TRUE(IsOver(quotas.AdmitRequest(user, 1, kNow + seconds(2)), "1000 bytes per second"));
  EXPECT_TRUE(quotas.AdmitRequest(user, 1, kNow + seconds(3)));
}

TEST(Quotas, ConnectionsAndWatchesCountUntilTheyGo) {
  wire::User user = Shop();
  user.set_connections(1);
  user.set_watches(2);
  Quotas quotas;
  FakeClient first;
  FakeClient second;
  EXPECT_TRUE(quotas.AdmitClient(user, first));
  EXPECT_TRUE(IsOver(quotas.AdmitClient(user, second), "1 connections"));
  first.watches = 2;
  EXPECT_TRUE(IsOver(quotas.ValidateWatchQuota(user), "2 watches"));
  quotas.ReleaseClient(first);
  EXPECT_TRUE(quotas.AdmitClient(user, second));
  EXPECT_TRUE(quotas.ValidateWatchQuota(user));
}

class FairShareTest : public testing::Test {
 protected:
  static constexpr std::size_t kWholeQueue = FairShare::kQueueBytes / FairShare::kRequestBytes;

  // Sends empty requests until one is rejected, and returns how many were admitted.
  std::size_t Flood(const std::string& user, std::size_t requests, raft::Time now = kNow) {
    std::size_t admitted = 0;
    for (; admitted < requests && shares_.Admit(user, now); ++admitted) {
      reservations_.push_back(shares_.Reserve(user, 0));
    }
    return admitted;
  }

  FairShare shares_;
  std::vector<FairShare::Reservation> reservations_;
};

TEST_F(FairShareTest, ASingleUserGetsTheWholeQueue) {
  EXPECT_EQ(Flood("batch", 5 * kWholeQueue), 5 * kWholeQueue);
}

TEST_F(FairShareTest, OnlyTheFloodingUserIsRejected) {
  EXPECT_TRUE(shares_.Admit("shop", kNow));
  EXPECT_EQ(Flood("batch", 5 * kWholeQueue), kWholeQueue) << "what others leave is not wasted";
  EXPECT_TRUE(IsOver(shares_.Admit("batch", kNow), "fair share"));
  EXPECT_EQ(Flood("shop", kWholeQueue), kWholeQueue / 2 + 1);
  reservations_.clear();
  EXPECT_TRUE(shares_.Admit("batch", kNow));
}

TEST_F(FairShareTest, OrdinaryBurstsFitWhileNothingCommits) {
  EXPECT_TRUE(shares_.Admit("shop", kNow));
  for (int put = 0; put < 300; ++put) reservations_.push_back(shares_.Reserve("batch", 20'000));
  EXPECT_EQ(Flood("batch", 5'000), 5'000U);
}

TEST_F(FairShareTest, AnIdleUserNeedsNoShare) {
  EXPECT_TRUE(shares_.Admit("shop", kNow));
  EXPECT_EQ(Flood("batch", 2 * kWholeQueue, kNow + seconds(1)), kWholeQueue);
  EXPECT_EQ(Flood("batch", kWholeQueue, kNow + seconds(2)), kWholeQueue);
}

}  // namespace
}  // namespace quorate::server::quotas_test
