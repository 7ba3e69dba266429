// Lets a watchdog tell a blocked thread from one with long work. A watched thread says when it has
// work, and counts its steps, such as completed file operations. Nothing here reads a clock.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

namespace quorate {

// Watches the calling thread for as long as it exists. The thread starts without work.
class WatchedThread {
 public:
  struct Sample {
    std::uint64_t id = 0;  // unique within the process
    const char* name = "";
    std::uint64_t steps = 0;
    bool busy = false;
  };

  // `name` must be a literal.
  explicit WatchedThread(const char* name);
  ~WatchedThread();
  WatchedThread(const WatchedThread&) = delete;
  WatchedThread& operator=(const WatchedThread&) = delete;

  // Thread-safe.
  static std::vector<Sample> SampleAll();

 private:
  friend class ThreadBusy;
  friend void NoteProgress();

  const char* const name_;
  std::uint64_t id_ = 0;
  std::atomic<std::uint64_t> steps_{0};
  std::atomic<bool> busy_{false};
};

// These two do nothing in a thread that is not watched.

// Counts a step. A thread that polls for another watched thread calls it too.
void NoteProgress();

// Says whether the calling thread has work, until it is destroyed. A thread that waits for another
// watched thread has none, so that only the cause of a stall is reported.
class ThreadBusy {
 public:
  explicit ThreadBusy(bool busy) : before_(Set(busy)) {}
  ~ThreadBusy() { Set(before_); }
  ThreadBusy(const ThreadBusy&) = delete;
  ThreadBusy& operator=(const ThreadBusy&) = delete;

 private:
  static bool Set(bool busy);

  const bool before_;
};

}  // namespace quorate
