// Background work yields to long batches, and is never starved.
#include "storage/state/env/background_pause.h"

#include <gtest/gtest.h>

namespace quorate::storage::background_pause_test {
namespace {

using namespace std::chrono_literals;

constexpr BackgroundPause::Clock::time_point kStart(100s);

TEST(BackgroundPause, CoversALongBatchAndItsBacklog) {
  BackgroundPause pause(10ms);
  pause.BeginBatch(kStart);
  EXPECT_FALSE(pause.IsActive(kStart + 9ms));
  EXPECT_TRUE(pause.IsActive(kStart + 10ms));
  EXPECT_FALSE(pause.IsActive(kStart + 10ms + BackgroundPause::kMaxDuration));
  pause.EndBatch(kStart + 210ms);
  pause.BeginBatch(kStart + 211ms);
  pause.EndBatch(kStart + 212ms);
  EXPECT_TRUE(pause.IsActive(kStart + 309ms));
  EXPECT_FALSE(pause.IsActive(kStart + 310ms));
}

TEST(BackgroundPause, CancellingLastsForTheRestOfTheBatch) {
  BackgroundPause pause(10ms);
  pause.BeginBatch(kStart);
  pause.Cancel(kStart + 50ms);
  EXPECT_FALSE(pause.IsActive(kStart + 50ms));
  pause.EndBatch(kStart + 500ms);
  EXPECT_FALSE(pause.IsActive(kStart + 500ms));
}

TEST(BackgroundPause, AnUninterruptedSeriesLeavesHalfOfTheTime) {
  for (const int batch_ms : {5, 100, 1'000, 10'000}) {
    BackgroundPause pause(10ms);
    int paused_ms = 0;
    for (auto now = kStart; now < kStart + 100s; pause.EndBatch(now)) {
      pause.BeginBatch(now);
      for (int i = 0; i < batch_ms; ++i, now += 1ms) paused_ms += pause.IsActive(now) ? 1 : 0;
    }
    EXPECT_LE(paused_ms, 52'000) << batch_ms;
    EXPECT_EQ(paused_ms > 0, batch_ms > 10) << batch_ms;
  }
}

}  // namespace
}  // namespace quorate::storage::background_pause_test
