// Support for fork(), which copies all memory but only the calling thread. A mutex that another
// thread held at that moment stays locked in the child.
#pragma once

#include <pthread.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <thread>

#include "client/common/mutex.h"

namespace quorate {

// Delays fork() in other threads until the end of the scope, which must be short and must not call
// the application. Guards may be nested, and do not exclude each other. Create the guard before
// locking a mutex.
class ForkGuard {
 public:
  ForkGuard() {
    if (depth_++ > 0) return;
    InstallHandlers();
    ++guarded_threads_;
    for (int i = 0; i < kMaxPolls && pending_forks_ > 0; ++i) {
      --guarded_threads_;
      std::this_thread::sleep_for(kPollInterval);
      ++guarded_threads_;
    }
  }
  ~ForkGuard() {
    if (--depth_ == 0) --guarded_threads_;
  }
  ForkGuard(const ForkGuard&) = delete;
  ForkGuard& operator=(const ForkGuard&) = delete;

  // Waits for a moment at which no other thread has a guard.
  static void AwaitOtherThreads() {
    BeforeFork();
    InParent();
  }

 private:
  friend class ForkCounter;

  // Polling needs no mutex that the child would have to repair. A fork takes about this long.
  static constexpr std::chrono::microseconds kPollInterval{200};
  // Waits end after about a second. A guarded thread may be stuck on a file, and the application's
  // own fork handler may need a mutex that a waiting thread holds.
  static constexpr int kMaxPolls = 5000;

  // Unlike the initialization of a static variable, pthread_once() survives a concurrent fork.
  static void InstallHandlers() {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    if (installed_) return;
    pthread_once(&once, [] { pthread_atfork(BeforeFork, InParent, InChild); });
    installed_ = true;
  }

  static int OwnGuards() { return depth_ > 0 ? 1 : 0; }
  static void BeforeFork() {
    ++pending_forks_;
    for (int i = 0; i < kMaxPolls && guarded_threads_ > OwnGuards(); ++i) {
      std::this_thread::sleep_for(kPollInterval);
    }
  }
  static void InParent() { --pending_forks_; }
  static void InChild() {
    ++generation_;
    pending_forks_ = 0;
    guarded_threads_ = OwnGuards();
  }

  static inline thread_local int depth_ = 0;
  static inline std::atomic<bool> installed_ = false;
  static inline std::atomic<int> guarded_threads_ = 0;
  static inline std::atomic<int> pending_forks_ = 0;
  static inline std::atomic<std::uint32_t> generation_ = 1;
};

// Tells a process from its ancestors. Unlike the process ID, it costs no system call.
//
// A program and its shared libraries may each contain a copy of this library, and pass objects to
// each other. Each copy counts forks from its own first use, so their numbers are not comparable.
// An object that stores a generation therefore also stores the counter, which keeps reading the
// count of the copy that constructed it.
class ForkCounter {
 public:
  ForkCounter() { ForkGuard::InstallHandlers(); }

  // A number above 0 that differs between this process and its ancestors.
  std::uint32_t generation() const { return count_->load(std::memory_order_relaxed); }
  // Whether another copy of the library than the caller's constructed this counter.
  bool is_of_other_copy() const { return count_ != &ForkGuard::generation_; }

 private:
  const std::atomic<std::uint32_t>* count_ = &ForkGuard::generation_;
};

// A MutexLock for a mutex that a forked child may lock too.
class QUORATE_THREAD_ANNOTATION(scoped_lockable) ForkSafeLock {
 public:
  explicit ForkSafeLock(Mutex& mutex) QUORATE_THREAD_ANNOTATION(acquire_capability(mutex))
      : mutex_(mutex) {
    mutex_.lock();
  }
  ~ForkSafeLock() QUORATE_THREAD_ANNOTATION(release_capability()) { mutex_.unlock(); }
  ForkSafeLock(const ForkSafeLock&) = delete;
  ForkSafeLock& operator=(const ForkSafeLock&) = delete;

 private:
  const ForkGuard guard_;
  Mutex& mutex_;
};

// Returns this process's instance of T. A forked child gets a new one. It is never destroyed, so
// threads may use it while the process exits.
template <typename T>
T& PerProcess() {
  struct Instance {
    std::uint32_t generation;
    const Instance* inherited;  // stays reachable for leak checkers
    T value{};
  };
  static std::atomic<Instance*> latest = nullptr;
  const std::uint32_t generation = ForkCounter().generation();
  Instance* known = latest;
  if (known != nullptr && known->generation == generation) return known->value;
  std::unique_ptr<Instance> made(new Instance{generation, known});
  return latest.compare_exchange_strong(known, made.get()) ? made.release()->value : known->value;
}

}  // namespace quorate
