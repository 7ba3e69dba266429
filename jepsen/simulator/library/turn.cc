#include "jepsen/simulator/library/turn.h"

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstdlib>
#include <utility>

namespace quorate::whole {
namespace {

constexpr Time kTimeSlice = 1ms;  // ends a loop that waits for another thread without blocking
constexpr std::uint64_t kClientPreemptOneIn = 256;
// The limit of a stall is a microsecond times a power of two, up to 32 ms and 4 ms respectively.
constexpr std::uint64_t kStallMagnitudes = 16;
constexpr std::uint64_t kSlowMagnitudes = 13;

[[gnu::tls_model("initial-exec")]] thread_local Thread* self = nullptr;
bool joined = false;
Machine* machine = nullptr;

Process::Role RoleOf(std::string_view program) {
  if (program.starts_with("quorated")) return Process::Role::kNode;
  return program.starts_with("quorate") ? Process::Role::kClient : Process::Role::kHarness;
}

[[gnu::constructor]] void Join() {
  if (std::exchange(joined, true)) return;
  if (!MapSharedMemory(/*create=*/false)) std::abort();
  World& world = TheWorld();
  if (world.spawned != nullptr) {
    Become(*world.spawned);
    world.spawned = nullptr;
  } else {  // after exec(), which keeps the turn
    self = world.running;
    self->tid = self->process->pid;
    world.Release(*self->process, self);
  }
  self->process->role = RoleOf(program_invocation_short_name);
  if (const char* const id = std::getenv("SIMULATED_MACHINE"))
    self->process->machine = std::atoi(id);
  machine = &world.machines[self->process->machine];
  self->slow = std::string_view(world.conditions.slow_thread.data()) == "main";
}

void AwaitTurn() {
  self->turn.Pass();
  if (const Thread* const exiting = std::exchange(TheWorld().exiting, nullptr)) {
    while (Syscall(SYS_tgkill, exiting->process->pid, exiting->tid.load(), 0) == 0)
      Syscall(SYS_sched_yield);
  }
}

void HaltIfDue(World& world) {
  if (world.scheduler.now() < world.halt_at) return;
  world.halt_at = kNever;
  Syscall(SYS_kill, TheWorld().launcher_pid, kHaltedSignal);
  world.resume.Pass();
}

Thread& NextThread() {
  Thread* const next = TheWorld().ChooseNext();
  if (next == nullptr) Abandon("all threads are blocked without a timeout");
  HaltIfDue(TheWorld());
  return *next;
}

// Returns false if there was none.
bool RaisePendingSignals() {
  Process& process = *self->process;
  if (process.pending_signals == 0 || self != process.threads.front()) return false;
  const int saved_errno = errno;
  while (process.pending_signals != 0) {
    const int signal = std::countr_zero(process.pending_signals) + 1;
    process.pending_signals &= process.pending_signals - 1;
    Syscall(SYS_tgkill, process.pid, self->tid.load(), signal);
  }
  errno = saved_errno;
  return true;
}

void Stall(std::uint64_t magnitudes) {
  Chance& chance = TheWorld().stalls;
  SleepFor(chance.Below(1us * (1 << chance.Below(magnitudes))));
}

}  // namespace

World& JoinedWorld() {
  if (!joined) Join();
  return TheWorld();
}

Thread* Self() {
  if (!joined) Join();
  return self;
}

void SetSelf(Thread* thread) {
  self = thread;
}

Machine& ThisMachine() {
  if (!joined) Join();
  return *machine;
}

Time ToTime(const timespec& time) {
  constexpr std::time_t kMaxSeconds = 4'000'000'000;  // A sum of two times cannot overflow.
  return std::chrono::seconds(std::min(time.tv_sec, kMaxSeconds)) + Time(time.tv_nsec);
}

timespec ToTimespec(Time time) {
  return {time / 1s, (time % 1s).count()};
}

Time OffsetOf(clockid_t clock) {
  return clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE
             ? ThisMachine().clock.Offset(Now())
             : Time(0);
}

Time DeadlineOf(clockid_t clock, const timespec* time) {
  return time != nullptr ? ToTime(*time) - OffsetOf(clock) : kNever;
}

void Spend(Time cost) {
  if (Self() == nullptr) return;
  TheWorld().scheduler.Advance(cost);
  self->cpu_time += cost;
  HaltIfDue(TheWorld());
}

void Step(Time cost) {
  if (Self() == nullptr) return;
  Spend(cost);
  World& world = TheWorld();
  bool preempted = world.scheduler.now() - world.running_since >= kTimeSlice;
  if (self->process->role == Process::Role::kNode) {
    if (world.stalls.OneIn(world.conditions.stall_one_in)) return Stall(kStallMagnitudes);
    if (self->slow && world.stalls.OneIn(world.conditions.slow_one_in))
      return Stall(kSlowMagnitudes);
    preempted = preempted || world.stalls.OneIn(world.conditions.preempt_one_in);
  } else if (self->process->role == Process::Role::kClient) {
    preempted = preempted || world.stalls.OneIn(kClientPreemptOneIn);
  }
  if (!preempted) return;
  SwitchTo(NextThread());
  RaisePendingSignals();
}

bool Wait(const void* key, Time deadline) {
  if (Self() == nullptr) Abandon("a thread blocks during fork() or after its last destructor");
  if (RaisePendingSignals()) return false;
  TheWorld().scheduler.Block(*self, key, deadline);
  SwitchTo(NextThread());
  return !RaisePendingSignals();
}

void SleepFor(Time duration) {
  for (const Time end = Now() + duration; Now() < end;) Wait(nullptr, end);
}

void Become(Thread& thread) {
  self = &thread;
  thread.tid = static_cast<int>(Syscall(SYS_gettid));
  AwaitTurn();
  if (thread.tid == thread.process->pid)
    Syscall(SYS_kill, TheWorld().launcher_pid, kNewProcessSignal);
}

void SwitchTo(Thread& next) {
  if (&next == self) return;
  TheWorld().GiveTurn(next);
  AwaitTurn();
}

void Leave() {
  World& world = TheWorld();
  world.scheduler.RemoveThread(*self);
  world.exiting = std::exchange(self, nullptr);
  world.GiveTurn(NextThread());
}

void Abandon(std::string_view reason) {
  JoinedWorld().failure.append(program_invocation_short_name).append(": ").append(reason);
  Syscall(SYS_kill, TheWorld().launcher_pid, kFailedSignal);
  for (;;) Syscall(SYS_pause);
}

}  // namespace quorate::whole
