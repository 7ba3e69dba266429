// Runs long reads on threads of their own, and passes their responses to the port's thread.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/result.h"
#include "client/common/mutex.h"

namespace quorate::etcd_api {

// The state that a worker shares with its call. Thread-safe.
class Job {
 public:
  using Clock = std::chrono::steady_clock;
  // Decides whether to keep waiting for the client.
  using Patience = std::function<storage::Status(Clock::duration waited)>;

  // The worker calls `on_messages` after it has queued some.
  explicit Job(std::function<void()> on_messages) : on_messages_(std::move(on_messages)) {}

  // For the worker.

  // Fails once the job is cancelled. It is cheap.
  storage::Status Check() const;
  void Send(std::vector<std::string> messages);
  // Waits until the call has taken all messages.
  storage::Status Flush(const Patience& patience);

  // For the call.

  std::optional<std::string> TakeMessage();
  void Cancel();
  bool cancelled() const { return cancelled_; }

 private:
  bool AwaitTaken(Clock::duration timeout);

  const std::function<void()> on_messages_;
  std::atomic<bool> cancelled_ = false;
  Mutex mutex_;
  std::condition_variable_any taken_;
  std::deque<std::string> messages_ QUORATE_GUARDED_BY(mutex_);
};

// Runs jobs in order, on threads that start on demand. Thread-safe.
class JobQueue {
 public:
  static constexpr std::size_t kMaxWaiting = 16;

  JobQueue(const char* thread_name, std::size_t threads)
      : thread_name_(thread_name), max_threads_(threads) {}

  // Returns false if too many jobs wait.
  bool Add(std::shared_ptr<Job> job, std::function<void()> work);
  std::size_t CountWaiting();

 private:
  struct Entry {
    std::shared_ptr<Job> job;
    std::function<void()> work;
  };

  void RemoveCancelled() QUORATE_REQUIRES(mutex_);
  void Run(const std::stop_token& stop);
  std::optional<Entry> AwaitEntry(const std::stop_token& stop);

  const char* const thread_name_;
  const std::size_t max_threads_;
  Mutex mutex_;
  std::condition_variable_any added_;
  std::deque<Entry> waiting_ QUORATE_GUARDED_BY(mutex_);
  std::vector<std::jthread> threads_
      QUORATE_GUARDED_BY(mutex_);  // destroying them cancels their jobs
};

}  // namespace quorate::etcd_api
