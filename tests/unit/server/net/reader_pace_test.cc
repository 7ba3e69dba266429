#include "src/server/net/reader_pace.h"

#include <gtest/gtest.h>

namespace quorate::server::reader_pace_test {

constexpr std::int64_t kNever = -1;

// Returns the millisecond of the stall. `delivered` maps a millisecond to the bytes until then.
std::int64_t StallOf(std::int64_t (*delivered)(std::int64_t)) {
  ReaderPace pace;
  pace.OnBacklog(raft::Time(0));
  for (std::int64_t ms = 0; ms < 60'000; ms += 100) {
    const raft::Time now(ms * 1'000);
    pace.Observe(delivered(ms), now);
    if (pace.HasStalled(now)) return ms;
  }
  return kNever;
}

TEST(ReaderPace, SteadyReadersNeverStall) {
  EXPECT_EQ(StallOf([](std::int64_t ms) { return ms * 375; }), kNever);
  EXPECT_EQ(StallOf([](std::int64_t ms) { return ms * 17; }), kNever);
  EXPECT_EQ(StallOf([](std::int64_t ms) { return (ms + 1'500) / 2'000 * 65'536; }), kNever);
}

TEST(ReaderPace, AFilledReceiveBufferEarnsNoTime) {
  EXPECT_EQ(StallOf([](std::int64_t ms) { return std::min<std::int64_t>(ms, 150) << 12; }), 1'100);
}

TEST(ReaderPace, ATrickleStalls) {
  EXPECT_EQ(StallOf([](std::int64_t ms) { return ms; }), 1'100);
}

TEST(ReaderPace, EarlierSpeedEarnsLimitedTime) {
  EXPECT_EQ(StallOf([](std::int64_t ms) { return std::min<std::int64_t>(ms, 2'000) << 12; }),
            7'100);
}

}  // namespace quorate::server::reader_pace_test
