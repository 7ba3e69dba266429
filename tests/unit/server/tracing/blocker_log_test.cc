#include "src/server/tracing/blocker_log.h"

#include <gtest/gtest.h>

namespace quorate::server::blocker_log_test {
namespace {

using std::chrono::milliseconds;

class Caller : public Client {
  void Close(const wire::Error&) override {}
};

class Blockers : public ::testing::Test {
 protected:
  static Request From(const std::string& user, int received_ms) {
    Request request;
    request.client = std::make_shared<Caller>();
    request.client->user = user;
    request.operation = &OperationOf(wire::FrameType::kWrite);
    request.received = milliseconds(received_ms);
    return request;
  }
  void Add(const Request& request, int took_ms, int ended_ms) {
    log_.Add(request, {.took = milliseconds(took_ms)}, milliseconds(ended_ms));
  }
  // The user behind which `request` has waited from its arrival until `now_ms`.
  std::string Behind(const Request& request, int now_ms, bool includes_rests = false) const {
    const raft::Time now = milliseconds(now_ms);
    const auto blocker = log_.Find(request, now - request.received, includes_rests, now).blocker;
    return blocker == nullptr ? "nobody" : blocker->user;
  }

  BlockerLog log_;
  const Request batch_ = From("batch", 0);
};

TEST_F(Blockers, TheHeaviestWorkDuringTheWaitIsNamed) {
  const Request earlier = From("earlier", 0);
  const Request light = From("light", 0);
  Add(earlier, 900, 1'000);
  Add(light, 1, 5'400);
  const Request heavy = From("batch", 5'000);
  Add(heavy, 400, 5'500);
  Add(light, 1, 5'510);
  EXPECT_EQ(Behind(From("shop", 5'000), 5'530), "batch");
  EXPECT_EQ(Behind(From("shop", 5'505), 5'600), "nobody") << "1 ms does not explain 95 ms";
  EXPECT_EQ(Behind(From("shop", 5'505), 5'600, /*includes_rests=*/true), "batch");
  EXPECT_EQ(Behind(heavy, 5'530), "nobody") << "a request does not wait behind itself";
}

TEST_F(Blockers, SmallWorkAddsUpAmongManySenders) {
  for (int ms = 0; ms < 60'000; ++ms) {
    Add(batch_, 1, ms);
    if (ms % 5 == 0) Add(From("other" + std::to_string(ms), 0), 2, ms);
  }
  EXPECT_EQ(Behind(From("shop", 59'000), 60'000), "batch");
}

TEST_F(Blockers, AWriteThatStillRunsIsNamed) {
  log_.OnStarted(7, batch_, /*is_expensive=*/true, milliseconds(100));
  EXPECT_EQ(Behind(From("shop", 200), 2'200), "batch");
  log_.OnEnded(7, /*request=*/nullptr, {.took = milliseconds(2'900)}, milliseconds(3'000));
  EXPECT_EQ(Behind(From("shop", 2'500), 3'001), "batch") << "although its caller has left";
  EXPECT_EQ(Behind(From("shop", 3'001), 4'000), "nobody");
}

TEST_F(Blockers, TheDelayIsOnlyWhatTheBlockerExplains) {
  Add(batch_, 100, 100);
  const auto found = log_.Find(From("shop", 0), milliseconds(750), false, milliseconds(750));
  EXPECT_EQ(found.delay, milliseconds(100));
}

TEST_F(Blockers, OnlyTheSameConnectionIsTheSameSender) {
  batch_.client->address = "10.0.0.7:4000";
  Add(batch_, 100, 100);
  const Request other = From("batch", 0);
  const auto blocker = log_.Find(other, milliseconds(100), false, milliseconds(100)).blocker;
  EXPECT_FALSE(blocker->IsFromSenderOf(other));
  EXPECT_TRUE(blocker->IsFromSenderOf(batch_));
  batch_.client->is_gateway = true;
  EXPECT_FALSE(blocker->IsFromSenderOf(batch_));
}

TEST_F(Blockers, OnlyCpuTimeMakesARequestExpensive) {
  const Request victim = From("shop", 0);
  const auto is_expensive = [&](int now_ms) {
    return log_.Find(victim, milliseconds(100), false, milliseconds(now_ms)).blocker->is_expensive;
  };
  log_.Add(batch_, {.took = milliseconds(200), .cpu = milliseconds(1)}, milliseconds(200));
  EXPECT_FALSE(is_expensive(200));
  log_.Add(batch_, {.took = milliseconds(300), .cpu = milliseconds(250)}, milliseconds(500));
  EXPECT_TRUE(is_expensive(500));
}

}  // namespace
}  // namespace quorate::server::blocker_log_test
