// The cost of ending a call or a session does not depend on how many others the client has.
// Real time: the tests compare the CPU time of one thread, to which waiting adds nothing.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <functional>
#include <memory>
#include <vector>

#include "client/call/session.h"
#include "quorate/client.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_scaling_test {
namespace {

using std::chrono::nanoseconds;

constexpr int kRounds = 5;
constexpr int kEndedPerRound = 50;
constexpr int kBystanders = 30'000;
// A scan would visit about a thousand times as many entries beside the bystanders.
constexpr int kMaxSlowdown = 10;

nanoseconds ThreadTime() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + nanoseconds(time.tv_nsec);
}

// Starts a call or a session, and returns the function that ends it.
using Begin = std::function<std::function<void()>()>;

nanoseconds CheapestRound(const Begin& begin) {
  nanoseconds cheapest = nanoseconds::max();
  for (int round = 0; round < kRounds; ++round) {
    const nanoseconds before = ThreadTime();
    std::vector<std::function<void()>> ends(kEndedPerRound);
    std::ranges::generate(ends, begin);
    for (const auto& end : ends) end();
    cheapest = std::min(cheapest, ThreadTime() - before);
  }
  return cheapest;
}

void ExpectNoCostFromBystanders(const Begin& begin) {
  const nanoseconds alone = CheapestRound(begin);
  for (int i = 0; i < kBystanders; ++i) begin();
  EXPECT_LT(CheapestRound(begin).count(), kMaxSlowdown * alone.count());
}

// Lease keepers, watches, mirrors and lock waiters all end by cancelling their current call.
TEST(ClientScaling, CancellingACall) {
  const testing::FakeNode node({.answer_hello = false}, testing::Silence);
  int cancelled = 0;
  boost::asio::io_context loop;
  Options options = testing::At({node.address()});
  options.timeout = options.dial_timeout = std::chrono::hours(1);
  Client client(loop, options);
  ExpectNoCostFromBystanders([&] {
    const Cancellation cancellation = Cancellation::Make();
    client.AsyncGet("k", {.cancellation = cancellation}, [&](const Result<GetReply>& got) {
      cancelled += !got && got.error().code == ErrorCode::kCancelled;
    });
    return [&loop, cancellation] {
      cancellation.Cancel();
      loop.poll();
    };
  });
  EXPECT_EQ(cancelled, 2 * kRounds * kEndedPerRound);
}

// Each lock and each elected leader has a session.
TEST(ClientScaling, KeepingAndDroppingASession) {
  boost::asio::io_context loop;
  internal::SessionKeeper keeper(internal::Strand(loop), nullptr, nullptr, nullptr);
  ExpectNoCostFromBystanders([&] {
    const auto session = std::make_shared<internal::SessionState>(nullptr, 1, 1, SessionOptions());
    keeper.Add(session, internal::BootClock::now(), {});
    return [&keeper, session] {
      keeper.Kept(*session, /*answered=*/true);
      keeper.Abandoned(*session);
    };
  });
}

}  // namespace
}  // namespace quorate::client_scaling_test
