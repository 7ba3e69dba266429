// Knows which threads can run, and lets the seed choose among them.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

#include "jepsen/simulator/world/chance.h"
#include "jepsen/simulator/world/kernel.h"
#include "jepsen/simulator/world/machine.h"
#include "jepsen/simulator/world/shared_memory.h"

namespace quorate::whole {

struct Thread;

// Threads and processes are never freed, so a pointer to one that has ended stays valid.
struct Process {
  enum class Role : std::uint8_t { kHarness, kClient, kNode };

  int pid = 0;
  MachineId machine = 0;
  Role role = Role::kHarness;
  bool paused = false;
  std::uint64_t pending_signals = 0;  // bit N - 1 for signal N
  SharedVector<Thread*> threads{};    // The first one receives signals.
};

struct Thread {
  Process* process = nullptr;
  Gate turn{};
  std::atomic<int> tid{0};
  bool blocked = false;
  bool slow = false;
  const void* key = nullptr;  // what it waits for: an address in its process
  Time deadline = kNever;
  Time cpu_time{0};
  std::uintptr_t handle = 0;  // pthread_t
};

class Scheduler {
 public:
  explicit Scheduler(Chance chance) : chance_(chance) {}

  Time now() const { return now_; }
  void Advance(Time by) { now_ += by; }

  // Both return a runnable thread.
  Thread& AddProcess();
  Thread& AddThread(Process& process);
  void RemoveThread(Thread& thread);
  // Removes the process too, unless a thread survives.
  void RemoveThreads(Process& process, const Thread* survivor);
  Process* Find(int pid) const;
  const SharedVector<Process*>& processes() const { return processes_; }
  void SetPaused(Process& process, bool paused);

  void Block(Thread& thread, const void* key, Time deadline);
  void Wake(Thread& thread);
  int WakeAll(const Process& process, const void* key);
  void WakeOne(const Process& process, const void* key);

  // Wakes the threads whose deadlines have passed, and returns the next deadline.
  Time WakeDue();
  // Returns null if no thread can run.
  Thread* Pick();

 private:
  Chance chance_;
  Time now_ = kStartTime;
  SharedVector<Process*> processes_;
  SharedVector<Thread*> runnable_;  // including the running one
  SharedSet<std::pair<Time, Thread*>> deadlines_;
};

}  // namespace quorate::whole
