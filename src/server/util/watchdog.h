// Watches the progress of every thread that requests depend on. lifecycle/stall_handler.h decides
// what follows from a stall.
#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/progress.h"
#include "client/common/mutex.h"

namespace quorate::server {

class Logger;

// For how long each thread has had work and made no progress.
class ThreadDelays {
 public:
  using Delays = std::map<std::string, std::chrono::milliseconds>;  // by name

  static constexpr std::chrono::milliseconds kInterval{250};
  // A node with such a delay does not take over from a stalled leader.
  static constexpr std::chrono::milliseconds kSlow{1'000};
  static constexpr std::chrono::milliseconds kStalled{3'000};

  // Each call counts as one interval, so a paused process or a clock jump is no stall.
  void Add(const std::vector<WatchedThread::Sample>& samples);

  const Delays& all() const { return delays_; }
  Delays Stalled() const;
  bool IsStalled(const std::string& thread) const { return Stalled().contains(thread); }
  bool AnyIsSlow() const;
  // Names the stalled threads. Empty if there is none.
  std::string DescribeStall() const;

 private:
  struct Seen {
    std::uint64_t steps = 0;
    std::chrono::milliseconds delay{0};
  };

  std::map<std::uint64_t, Seen> seen_;  // by id
  Delays delays_;
};

// Samples all WatchedThreads on a thread of its own, and logs their stalls. Thread-safe.
class Watchdog {
 public:
  explicit Watchdog(const Logger& log) : log_(log) {}
  ~Watchdog() { Stop(); }
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;

  // Also watches the thread that runs `context`, which must exist until Stop().
  void Watch(const char* name, boost::asio::io_context& context);
  // These two are for one thread.
  void Start();
  void Stop();

  ThreadDelays delays() const;

 private:
  // An event loop always has work: a handler that counts a step.
  struct Probe {
    const char* name;
    boost::asio::io_context* context;
    std::shared_ptr<std::atomic<std::uint64_t>> answered;
    std::uint64_t posted = 0;
  };

  void Run();
  std::vector<WatchedThread::Sample> TakeSamples() QUORATE_REQUIRES(mutex_);

  const Logger& log_;
  mutable Mutex mutex_;
  std::condition_variable_any stop_requested_;
  bool stopping_ QUORATE_GUARDED_BY(mutex_) = false;
  std::vector<Probe> probes_ QUORATE_GUARDED_BY(mutex_);
  ThreadDelays delays_ QUORATE_GUARDED_BY(mutex_);
  std::thread thread_;
};

}  // namespace quorate::server
