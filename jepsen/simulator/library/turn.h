// quorate-simulation.so is preloaded into every process of a simulation. Reading order:
//
//   turn.h           this file: how the calling thread waits and gives up the turn
//   open_files.h     the simulated descriptors of this process
//   power_cut.h      what a disk loses with its power
//   wrap.h           how the other files replace the C library's functions
#pragma once

#include <ctime>
#include <string_view>

#include "jepsen/simulator/world/world.h"

namespace quorate::whole {

// Both join the simulation on the first call, which may precede this library's constructors.
World& JoinedWorld();
// Null while the thread is outside the simulation: during fork(), and after its last destructor.
Thread* Self();
void SetSelf(Thread* thread);
Machine& ThisMachine();

inline Time Now() {
  return JoinedWorld().scheduler.now();
}
Time ToTime(const timespec& time);
timespec ToTimespec(Time time);
// What the clock shows in addition to Now().
Time OffsetOf(clockid_t clock);
// Converts an absolute time of that clock. Null means no deadline.
Time DeadlineOf(clockid_t clock, const timespec* time);

// Computing takes no virtual time, so each replaced call takes a little.
void Spend(Time cost);
// Like Spend(), but the thread may also be preempted or stall.
void Step(Time cost = 1us);
// Waits until `key` is woken, the deadline passes or a signal arrives. Wake-ups may be spurious.
// Returns false if a signal handler has run.
bool Wait(const void* key, Time deadline = kNever);
void SleepFor(Time duration);

// Makes the calling thread `thread`, and waits for its first turn.
void Become(Thread& thread);
void SwitchTo(Thread& next);
// Gives up the turn for good.
void Leave();

// Ends the whole simulation, because it would otherwise be wrong.
[[noreturn]] void Abandon(std::string_view reason);

}  // namespace quorate::whole
