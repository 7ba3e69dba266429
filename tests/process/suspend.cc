// Clocks that jump: a suspend advances the boot clock but no timer, and the wall clock is set back.
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <ctime>
#include <thread>

#include "tests/process/host.h"

namespace {
std::atomic<std::time_t> seconds_suspended = 0;
// To a waiting thread, it is as if the wall clock were set back right after each reading.
std::atomic<std::time_t> wall_clock_lead = 0;
}  // namespace

// NOLINTNEXTLINE(readability-*): replaces the C library's function
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const auto result = static_cast<int>(::syscall(SYS_clock_gettime, clock, time));
  if (clock == CLOCK_BOOTTIME) time->tv_sec += seconds_suspended;
  if (clock == CLOCK_REALTIME) time->tv_sec += wall_clock_lead;
  return result;
}

namespace quorate::host {
namespace {

void Suspend(Client& client, std::chrono::seconds time) {
  client.Get("key").value();  // The loop has then set its timers.
  seconds_suspended += time.count();
}

void AwaitCount(const std::atomic<int>& count, int least, const std::string& expectation) {
  for (int i = 0; i < 6000 && count < least; ++i) std::this_thread::sleep_for(10ms);
  Expect(count >= least, expectation);
}

void RenewAfterSuspend() {
  std::atomic<int> session_renewals = 0;
  std::atomic<int> lease_renewals = 0;
  std::atomic<int> losses = 0;
  Options options = Settings();
  options.observer.on_call = [&](const CallEvent& call) {
    if (call.error != nullptr) return;
    if (call.operation == "keep_session") ++session_renewals;
    if (call.operation == "keep_lease") ++lease_renewals;
  };
  Client client(options);
  const auto on_lost = [&](const auto&... /*reason*/) { ++losses; };
  const Lock lock = client.AcquireLock("asleep", {.ttl = 1h, .on_lost = on_lost}).value();
  const LeaseKeeper keeper =
      client.KeepLeaseAlive(client.GrantLease(1h).value().id, {.on_lost = on_lost}).value();
  // Each suspend passes one renewal time, and together they exceed the TTL.
  for (int round = 1; round <= 3; ++round) {
    Suspend(client, 21min);
    AwaitCount(session_renewals, round, "the session is renewed");
    AwaitCount(lease_renewals, round + 1, "the lease is renewed");
    Expect(!lock.lost() && !keeper.lost() && losses == 0, "nothing is lost");
  }
  Suspend(client, 2h);
  AwaitCount(losses, 2, "a suspend beyond the TTL runs on_lost");
}

// Nothing runs the loop, so only its timeout can end a wait. One that follows the wall clock lasts
// an hour, and the test's own limit ends it.
void WaitWhileWallClockIsSetBack() {
  const auto before = std::chrono::system_clock::now();
  wall_clock_lead = 3600;
  Expect(std::chrono::system_clock::now() > before + 59min, "the wall clock has moved");
  boost::asio::io_context loop;
  Client client(loop, Settings());
  const Mirror mirror = client.Mirror(Range::All());
  Expect(!mirror.Wait(200ms), "Wait() ends without a copy");
  Expect(Outcome(mirror.WaitFor({}, 200ms)).starts_with("DEADLINE"), "WaitFor() ends at its limit");
}

}  // namespace

Scenarios SuspendScenarios() {
  return {{"suspend/renewals", RenewAfterSuspend},
          {"wall-clock/waits", WaitWhileWallClockIsSetBack}};
}

}  // namespace quorate::host
