// Clocks, sleeps and timers.
#include <sys/time.h>
#include <sys/timerfd.h>

#include <algorithm>

#include "jepsen/simulator/library/open_files.h"
#include "jepsen/simulator/library/shared_calls.h"
#include "jepsen/simulator/library/turn.h"
#include "jepsen/simulator/library/wrap.h"

namespace quorate::whole {

extern "C" {

int ReadClock(clockid_t clock, timespec* time) {
  Spend(100ns);  // A loop that waits for the clock must end.
  const bool cpu = clock == CLOCK_THREAD_CPUTIME_ID || clock == CLOCK_PROCESS_CPUTIME_ID;
  *time = ToTimespec(cpu ? Self()->cpu_time : Now() + OffsetOf(clock));
  return 0;
}

int TimeOfDay(timeval* time) {
  timespec now{};
  ReadClock(CLOCK_REALTIME, &now);
  *time = {now.tv_sec, now.tv_nsec / 1000};
  return 0;
}

std::time_t UnixSeconds(std::time_t* seconds) {
  timespec now{};
  ReadClock(CLOCK_REALTIME, &now);
  if (seconds != nullptr) *seconds = now.tv_sec;
  return now.tv_sec;
}

int ClockSleep(clockid_t clock, int flags, const timespec* time, timespec* left) {
  if (Self() == nullptr) return 0;  // No other thread can run while a fork handler sleeps.
  Spend(1us);
  const Time end = (flags & TIMER_ABSTIME) != 0 ? DeadlineOf(clock, time) : Now() + ToTime(*time);
  while (Wait(nullptr, end) && Now() < end) {
  }
  if (Now() >= end) return 0;
  if (left != nullptr) *left = ToTimespec(end - Now());
  return EINTR;
}

long NanoSleep(const timespec* duration, timespec* left) {
  return SetErrno(-ClockSleep(CLOCK_MONOTONIC, 0, duration, left));
}

long MicroSleep(unsigned microseconds) {
  const timespec duration = ToTimespec(1us * microseconds);
  return NanoSleep(&duration, nullptr);
}

// The thread that the caller waits for may be stalled, so the time must advance quickly.
long Yield() {
  return MicroSleep(10);
}

long Pause() {
  while (Wait(nullptr)) {
  }
  return SetErrno(-EINTR);
}

long CreateTimer(clockid_t clock, int flags) {
  if (clock == CLOCK_REALTIME) Abandon("a timerfd on the wall clock is not simulated");
  return InstallNew(Counter{}, (flags & TFD_NONBLOCK) != 0);
}

long SetTimer(int fd, int flags, const itimerspec* setting, itimerspec* old) {
  Spend(1us);
  Descriptor* const timer = FindSimulated(fd);
  if (timer == nullptr) return SetErrno(-EBADF);
  if (ToTime(setting->it_interval) != 0s) Abandon("a periodic timerfd is not simulated");
  const Time was_due = timer->As<Counter>()->due;
  if (old != nullptr)
    *old = {{}, ToTimespec(was_due == kNever ? 0s : std::max(was_due - Now(), 1ns))};
  const Time value = ToTime(setting->it_value);
  const Time due = (flags & TFD_TIMER_ABSTIME) != 0 ? value : Now() + value;
  TheWorld().descriptors.SetTimer(*timer, value == 0s ? kNever : due);
  return 0;
}

}  // extern "C"

QUORATE_REPLACE(clock_gettime, ReadClock);
QUORATE_REPLACE(gettimeofday, TimeOfDay);
QUORATE_REPLACE(time, UnixSeconds);
QUORATE_REPLACE(clock_nanosleep, ClockSleep);
QUORATE_REPLACE(nanosleep, NanoSleep);
QUORATE_REPLACE(usleep, MicroSleep);
QUORATE_REPLACE(sched_yield, Yield);
QUORATE_REPLACE(pause, Pause);
QUORATE_REPLACE(timerfd_create, CreateTimer);
QUORATE_REPLACE(timerfd_settime, SetTimer);

}  // namespace quorate::whole
