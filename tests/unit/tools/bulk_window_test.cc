// The window of an import, on a simulated path with one narrowest link.
#include "tools/common/bulk_window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <utility>

namespace quorate::tools::bulk_window_test {
namespace {

constexpr double kMegabit = 125'000;

// Times are in seconds.
struct Path {
  double bytes_per_second = 0;
  double round_trip = 0;
  std::size_t request_bytes = 4'000;
};

struct Outcome {
  double utilization = 0;
  double longest_queue = 0;
};

class Sender {
 public:
  Outcome Run(const Path& path, double seconds) {
    const double transfer = static_cast<double>(path.request_bytes) / path.bytes_per_second;
    const double end = now_ + seconds;
    Outcome outcome;
    while (now_ < end) {
      while (flights_.size() * path.request_bytes < window_.bytes()) {
        link_free_ = std::max(link_free_, now_) + transfer;
        outcome.longest_queue = std::max(outcome.longest_queue, link_free_ - now_);
        flights_.emplace_back(window_.OnSent(path.request_bytes, Now()),
                              link_free_ + path.round_trip);
      }
      now_ = std::max(now_, flights_.front().second);
      window_.OnAcknowledged(flights_.front().first, Now());
      flights_.pop_front();
      outcome.utilization += transfer / seconds;
    }
    return outcome;
  }

  std::size_t window() const { return window_.bytes(); }

 private:
  BulkWindow::Time Now() const {
    return BulkWindow::Time(
        std::chrono::round<std::chrono::nanoseconds>(std::chrono::duration<double>(now_)));
  }

  BulkWindow window_;
  std::deque<std::pair<BulkWindow::Flight, double>> flights_;  // with the time of each reply
  double now_ = 0;
  double link_free_ = 0;
};

TEST(BulkWindow, FillsAnyLinkAndKeepsItsQueueShort) {
  for (const double megabits : {1, 5, 20, 50}) {
    for (const double round_trip : {0.001, 0.04, 0.28, 0.6}) {
      SCOPED_TRACE(::testing::Message() << megabits << " Mbit/s, " << round_trip << " s");
      const Path path{megabits * kMegabit, round_trip};
      Sender sender;
      EXPECT_LT(sender.Run(path, 10).longest_queue, 0.6);
      const Outcome steady = sender.Run(path, 5);
      EXPECT_GT(steady.utilization, 0.95);
      EXPECT_LT(steady.longest_queue, 0.35);
    }
  }
}

TEST(BulkWindow, OpensWithinAFewRoundTripsOfALongFatLink) {
  for (const std::size_t request_bytes : {16'000U, 100'000U, 1'000'000U}) {
    Sender sender;
    sender.Run({1000 * kMegabit, 0.14, request_bytes}, 7 * 0.14);
    EXPECT_EQ(sender.window(), BulkWindow::kMaxBytes) << request_bytes;
  }
}

TEST(BulkWindow, SendsSlowRecordsOneAtATime) {
  for (const double megabits : {1, 4, 10}) {
    EXPECT_NEAR(Sender().Run({megabits * kMegabit, 0.02, 1'000'000}, 60).longest_queue,
                8 / megabits, 0.01);
  }
}

TEST(BulkWindow, FollowsAPathThatBecomesNarrowerOrLonger) {
  for (const Path& later :
       {Path{kMegabit, 0.001}, Path{20 * kMegabit, 0.5}, Path{20 * kMegabit, 0.27, 20'000}}) {
    Sender sender;
    sender.Run({20 * kMegabit, 0.001}, 2);
    sender.Run(later, 20);
    const Outcome steady = sender.Run(later, 5);
    EXPECT_GT(steady.utilization, 0.95);
    EXPECT_LT(steady.longest_queue, 0.5);
  }
}

}  // namespace
}  // namespace quorate::tools::bulk_window_test
