// A mutex that Clang's thread-safety analysis understands, and the annotations for the data that it
// protects. libstdc++ does not annotate std::mutex. `./run lint` runs the analysis.
// https://clang.llvm.org/docs/ThreadSafetyAnalysis.html
#pragma once

#include <mutex>

#ifdef __clang__
#define QUORATE_THREAD_ANNOTATION(attribute) __attribute__((attribute))
#else
#define QUORATE_THREAD_ANNOTATION(attribute)
#endif

// On a field: it is read and written only while `mutex` is held.
#define QUORATE_GUARDED_BY(mutex) QUORATE_THREAD_ANNOTATION(guarded_by(mutex))
// On a function or lambda: the caller holds the mutexes.
#define QUORATE_REQUIRES(...) QUORATE_THREAD_ANNOTATION(requires_capability(__VA_ARGS__))
// On a function: the caller does not hold the mutexes.
#define QUORATE_EXCLUDES(...) QUORATE_THREAD_ANNOTATION(locks_excluded(__VA_ARGS__))
// On a function that is safe for a reason that the analysis cannot see. A comment gives the reason.
#define QUORATE_NO_THREAD_SAFETY_ANALYSIS QUORATE_THREAD_ANNOTATION(no_thread_safety_analysis)

namespace quorate {

// Not recursive. The lower-case names let std::condition_variable_any wait on it directly.
class QUORATE_THREAD_ANNOTATION(capability("mutex")) Mutex {
 public:
  void lock() QUORATE_THREAD_ANNOTATION(acquire_capability()) { mutex_.lock(); }
  void unlock() QUORATE_THREAD_ANNOTATION(release_capability()) { mutex_.unlock(); }
  bool try_lock() QUORATE_THREAD_ANNOTATION(try_acquire_capability(true)) {
    return mutex_.try_lock();
  }
  // For a wait on a std::condition_variable.
  std::mutex& native() QUORATE_REQUIRES(this) { return mutex_; }

 private:
  std::mutex mutex_;
};

// Holds a Mutex until the end of the scope.
class QUORATE_THREAD_ANNOTATION(scoped_lockable) MutexLock {
 public:
  explicit MutexLock(Mutex& mutex) QUORATE_THREAD_ANNOTATION(acquire_capability(mutex))
      : mutex_(mutex) {
    mutex_.lock();
  }
  // Takes over a mutex that this thread has locked, for example with try_lock().
  MutexLock(Mutex& mutex, std::adopt_lock_t) QUORATE_REQUIRES(mutex) : mutex_(mutex) {}
  ~MutexLock() QUORATE_THREAD_ANNOTATION(release_capability()) { mutex_.unlock(); }
  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;

 private:
  Mutex& mutex_;
};

}  // namespace quorate
