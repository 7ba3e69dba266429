#include "jepsen/simulator/world/scheduler.h"

#include <algorithm>
#include <new>

namespace quorate::whole {

Thread& Scheduler::AddProcess() {
  processes_.push_back(new (AllocateShared(sizeof(Process))) Process);
  return AddThread(*processes_.back());
}

Thread& Scheduler::AddThread(Process& process) {
  auto* const thread = new (AllocateShared(sizeof(Thread))) Thread{.process = &process};
  process.threads.push_back(thread);
  runnable_.push_back(thread);
  return *thread;
}

void Scheduler::RemoveThread(Thread& thread) {
  Wake(thread);
  std::erase(runnable_, &thread);
  std::erase(thread.process->threads, &thread);
}

void Scheduler::RemoveThreads(Process& process, const Thread* survivor) {
  for (Thread* thread : SharedVector<Thread*>(process.threads)) {
    if (thread != survivor) RemoveThread(*thread);
  }
  if (survivor == nullptr) std::erase(processes_, &process);
}

Process* Scheduler::Find(int pid) const {
  const auto found = std::ranges::find(processes_, pid, &Process::pid);
  return found == processes_.end() ? nullptr : *found;
}

void Scheduler::SetPaused(Process& process, bool paused) {
  process.paused = paused;
  for (Thread* thread : process.threads) {
    std::erase(runnable_, thread);
    if (!paused && !thread->blocked) runnable_.push_back(thread);
  }
}

void Scheduler::Block(Thread& thread, const void* key, Time deadline) {
  thread.blocked = true;
  thread.key = key;
  thread.deadline = deadline;
  std::erase(runnable_, &thread);
  if (deadline != kNever) deadlines_.emplace(deadline, &thread);
}

void Scheduler::Wake(Thread& thread) {
  if (!std::exchange(thread.blocked, false)) return;
  thread.key = nullptr;
  if (thread.deadline != kNever) deadlines_.erase({thread.deadline, &thread});
  if (!thread.process->paused) runnable_.push_back(&thread);
}

int Scheduler::WakeAll(const Process& process, const void* key) {
  int woken = 0;
  for (Thread* thread : process.threads) {
    if (thread->key != key) continue;
    Wake(*thread);
    ++woken;
  }
  return woken;
}

void Scheduler::WakeOne(const Process& process, const void* key) {
  Thread* chosen = nullptr;
  std::uint64_t waiting = 0;
  for (Thread* thread : process.threads) {
    if (thread->key == key && chance_.OneIn(++waiting)) chosen = thread;
  }
  if (chosen != nullptr) Wake(*chosen);
}

Time Scheduler::WakeDue() {
  while (!deadlines_.empty()) {
    const auto [deadline, thread] = *deadlines_.begin();
    if (deadline > now_) return deadline;
    Wake(*thread);
  }
  return kNever;
}

Thread* Scheduler::Pick() {
  return runnable_.empty() ? nullptr : runnable_[chance_.Below(runnable_.size())];
}

}  // namespace quorate::whole
