#include "src/server/util/worker.h"

#include <pthread.h>
#include <signal.h>

#include <optional>
#include <utility>

#include "base/progress.h"

namespace quorate::server {
namespace {

// Threads that are started while it lives take no signals.
class SignalsBlocked {
 public:
  SignalsBlocked() {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before_);
  }
  ~SignalsBlocked() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;

 private:
  sigset_t before_{};
};

}  // namespace

std::thread StartThread(const char* name, std::function<void()> main) {
  const SignalsBlocked blocked;
  return std::thread([name, main = std::move(main)] {
    pthread_setname_np(pthread_self(), name);
    main();
  });
}

Worker::Worker(const char* name, Finished finished, bool watched)
    : finished_(std::move(finished)), thread_(StartThread(name, [this, name, watched] {
        std::optional<WatchedThread> watch;
        if (watched) watch.emplace(name);
        Main();
      })) {}

Worker::~Worker() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void Worker::Run(std::function<void()> work, std::function<void()> done) {
  bool wake = false;
  {
    const std::lock_guard lock(mutex_);
    queue_.push_back({std::move(work), std::move(done)});
    wake = std::exchange(waiting_, false);
  }
  if (wake) wake_.notify_one();
}

void Worker::Main() {
  std::vector<Job> batch;
  for (;;) {
    {
      std::unique_lock lock(mutex_);
      while (queue_.empty() && !stopping_) {
        waiting_ = true;
        wake_.wait(lock);
      }
      waiting_ = false;
      if (queue_.empty()) return;
      batch.swap(queue_);
    }
    for (Job& job : batch) {
      const ThreadBusy busy(true);
      job.work();
      finished_(std::move(job.done));
    }
    batch.clear();
  }
}

}  // namespace quorate::server
