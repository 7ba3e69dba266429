#include "base/progress.h"

#include <mutex>

namespace quorate {
namespace {

struct WatchedThreads {
  std::mutex mutex;
  std::vector<const WatchedThread*> all;
  std::uint64_t last_id = 0;
};

// It is never destroyed, because threads may outlive main().
WatchedThreads& AllWatchedThreads() {
  static auto* const threads = new WatchedThreads;
  return *threads;
}

WatchedThread*& ThisWatchedThread() {
  thread_local WatchedThread* thread = nullptr;
  return thread;
}

}  // namespace

WatchedThread::WatchedThread(const char* name) : name_(name) {
  WatchedThreads& threads = AllWatchedThreads();
  const std::lock_guard lock(threads.mutex);
  id_ = ++threads.last_id;
  threads.all.push_back(this);
  ThisWatchedThread() = this;
}

WatchedThread::~WatchedThread() {
  WatchedThreads& threads = AllWatchedThreads();
  const std::lock_guard lock(threads.mutex);
  std::erase(threads.all, this);
  ThisWatchedThread() = nullptr;
}

std::vector<WatchedThread::Sample> WatchedThread::SampleAll() {
  WatchedThreads& threads = AllWatchedThreads();
  const std::lock_guard lock(threads.mutex);
  std::vector<Sample> samples;
  samples.reserve(threads.all.size());
  for (const WatchedThread* thread : threads.all) {
    samples.push_back({thread->id_, thread->name_, thread->steps_.load(std::memory_order_relaxed),
                       thread->busy_.load(std::memory_order_relaxed)});
  }
  return samples;
}

// Only the thread itself writes its fields.
void NoteProgress() {
  WatchedThread* const thread = ThisWatchedThread();
  if (thread == nullptr) return;
  thread->steps_.store(thread->steps_.load(std::memory_order_relaxed) + 1,
                       std::memory_order_relaxed);
}

bool ThreadBusy::Set(bool busy) {
  WatchedThread* const thread = ThisWatchedThread();
  if (thread == nullptr) return false;
  NoteProgress();
  const bool before = thread->busy_.load(std::memory_order_relaxed);
  thread->busy_.store(busy, std::memory_order_relaxed);
  return before;
}

}  // namespace quorate
