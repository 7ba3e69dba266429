// Runs tasks in order on another thread, which exists only while there are any.
#pragma once

#include <deque>
#include <functional>
#include <future>
#include <mutex>
#include <utility>

namespace quorate::tools::app_test {

// Only one thread may use it. The destructor waits for the tasks.
class TaskQueue {
 public:
  void Add(std::function<void()> task) {
    std::unique_lock lock(mutex_);
    tasks_.push_back(std::move(task));
    if (tasks_.size() > 1) return;
    lock.unlock();
    worker_ = std::async(std::launch::async, [this] { RunTasks(); });
  }

  bool IsBusy() const {
    const std::lock_guard lock(mutex_);
    return !tasks_.empty();
  }

  void AwaitIdle() const {
    if (worker_.valid()) worker_.wait();
  }

 private:
  void RunTasks() {
    for (std::unique_lock lock(mutex_); !tasks_.empty(); tasks_.pop_front()) {
      const std::function<void()>& task = tasks_.front();
      lock.unlock();
      task();
      lock.lock();
    }
  }

  mutable std::mutex mutex_;
  std::deque<std::function<void()>> tasks_;  // the first one is running
  std::future<void> worker_;
};

}  // namespace quorate::tools::app_test
