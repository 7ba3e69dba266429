#include "src/etcd_api/snapshot/jobs.h"

#include <pthread.h>

namespace quorate::etcd_api {

storage::Status Job::Check() const {
  if (!cancelled_) return {};
  return storage::Fail(storage::ErrorCode::kExpired, "the call was cancelled");
}

void Job::Send(std::vector<std::string> messages) {
  {
    const MutexLock lock(mutex_);
    for (std::string& message : messages) messages_.push_back(std::move(message));
  }
  on_messages_();
}

storage::Status Job::Flush(const Patience& patience) {
  constexpr std::chrono::milliseconds kPatienceInterval{100};
  const Clock::time_point began = Clock::now();
  while (!AwaitTaken(kPatienceInterval)) QUORATE_RETURN_IF_ERROR(patience(Clock::now() - began));
  return Check();
}

bool Job::AwaitTaken(Clock::duration timeout) {
  const auto done = [this]() QUORATE_REQUIRES(mutex_) { return messages_.empty() || cancelled_; };
  const MutexLock lock(mutex_);
  return taken_.wait_for(mutex_, timeout, done);
}

std::optional<std::string> Job::TakeMessage() {
  const MutexLock lock(mutex_);
  if (messages_.empty()) return std::nullopt;
  std::string message = std::move(messages_.front());
  messages_.pop_front();
  if (messages_.empty()) taken_.notify_all();
  return message;
}

void Job::Cancel() {
  const MutexLock lock(mutex_);
  cancelled_ = true;
  taken_.notify_all();
}

bool JobQueue::Add(std::shared_ptr<Job> job, std::function<void()> work) {
  const MutexLock lock(mutex_);
  RemoveCancelled();
  if (waiting_.size() >= kMaxWaiting) return false;
  if (threads_.size() < max_threads_) {
    threads_.emplace_back([this](const std::stop_token& stop) { Run(stop); });
  }
  waiting_.push_back({std::move(job), std::move(work)});
  added_.notify_one();
  return true;
}

std::size_t JobQueue::CountWaiting() {
  const MutexLock lock(mutex_);
  RemoveCancelled();
  return waiting_.size();
}

void JobQueue::RemoveCancelled() {
  std::erase_if(waiting_, [](const Entry& entry) { return entry.job->cancelled(); });
}

void JobQueue::Run(const std::stop_token& stop) {
  ::pthread_setname_np(::pthread_self(), thread_name_);
  while (const std::optional<Entry> entry = AwaitEntry(stop)) {
    Job& job = *entry->job;
    const std::stop_callback on_stop(stop, [&job] { job.Cancel(); });
    if (!job.cancelled()) entry->work();
  }
}

std::optional<JobQueue::Entry> JobQueue::AwaitEntry(const std::stop_token& stop) {
  const auto has_entry = [this]() QUORATE_REQUIRES(mutex_) { return !waiting_.empty(); };
  const MutexLock lock(mutex_);
  if (!added_.wait(mutex_, stop, has_entry)) return std::nullopt;
  Entry entry = std::move(waiting_.front());
  waiting_.pop_front();
  return entry;
}

}  // namespace quorate::etcd_api
