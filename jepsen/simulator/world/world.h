// The state that all processes of a simulation share. One thread has the *turn*: only it runs and
// uses this state, so there are no locks. See docs/internals/testing.md. Reading order:
//
//   chance.h          virtual time and seeded choices
//   scheduler.h       processes and threads
//   descriptors.h     sockets, epoll sets and timers
//   machine.h         disks and wall clocks
//   links.h           faults between machines
//   bottleneck.h      packets (packet.h) that wait for a narrow link
//   network.h         TCP
//   world.h           this file: all of them together
//   shared_memory.h, kernel.h
#pragma once

#include <array>
#include <atomic>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "jepsen/simulator/world/network.h"

namespace quorate::whole {

// jepsen/harness/simulation/conditions.py derives them from the seed.
struct Conditions {
  std::uint64_t seed = 1;
  // At a lock or an I/O call, another thread may get the turn, or a node's thread may stall.
  std::uint64_t preempt_one_in = 16;
  std::uint64_t stall_one_in = 0;      // 0 also rules out slow fsyncs
  std::array<char, 16> slow_thread{};  // the name of a node's thread that also stalls briefly
  std::uint64_t slow_one_in = 0;
  Time latency = 50us;
  std::uint64_t late_one_in = 0;  // of all packets, which then take up to 20 ms longer
  Time sync_time = 500us;
  std::size_t window = std::size_t{1} << 18;
};

// Signals for the launcher.
inline constexpr int kNewProcessSignal = 40;  // a real-time signal, so none is lost
inline constexpr int kHaltedSignal = SIGUSR1;
inline constexpr int kFailedSignal = SIGUSR2;

struct World {
  explicit World(const Conditions& chosen) : conditions(chosen) {}

  // Adds an event and its time to the hash.
  void Record(std::uint64_t event, std::string_view bytes = {});
  // Advances the time until a thread can run. Returns null if none ever will.
  Thread* ChooseNext();
  // The caller must not use the world afterwards, until it has the turn again.
  void GiveTurn(Thread& thread);
  void Close(Descriptor& descriptor);
  // Releases all that a process had before it exited, or before `survivor` called exec().
  void Release(Process& process, const Thread* survivor = nullptr);

  const Conditions conditions;
  int launcher_pid = 0;
  Scheduler scheduler{Chance(conditions.seed, 1)};
  Descriptors descriptors{scheduler};
  Network network{scheduler,
                  descriptors,
                  Chance(conditions.seed, 2),
                  conditions.latency,
                  conditions.late_one_in,
                  conditions.window};
  SharedMap<MachineId, Machine> machines;
  Chance stalls{conditions.seed, 3};
  Chance disk{conditions.seed, 4};
  Chance entropy{conditions.seed, 5};

  // The launcher reads these two at any time.
  std::atomic<Thread*> running{nullptr};
  std::atomic<std::uint64_t> hash{0};  // of all scheduling decisions, and all bytes sent or written

  Time running_since{0};
  Thread* spawned = nullptr;  // the first thread of a program that is being loaded without fork()
  Thread* exiting = nullptr;  // a thread that has given up the turn, but may still free memory
  Time halt_after = kNever;   // counted from the start of the operation history
  Time halt_at = kNever;
  Gate resume;
  SharedString failure;  // why the simulation cannot continue
};
static_assert(sizeof(World) <= kWorldBytes);

inline World& TheWorld() {
  return *reinterpret_cast<World*>(kSharedAddress);  // NOLINT(performance-no-int-to-ptr)
}

}  // namespace quorate::whole
