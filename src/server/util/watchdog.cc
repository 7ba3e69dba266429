#include "src/server/util/watchdog.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <utility>

#include "src/server/util/logger.h"
#include "src/server/util/worker.h"

namespace quorate::server {

void ThreadDelays::Add(const std::vector<WatchedThread::Sample>& samples) {
  const std::map<std::uint64_t, Seen> before = std::exchange(seen_, {});
  delays_.clear();
  for (const WatchedThread::Sample& sample : samples) {
    Seen& seen = seen_[sample.id];
    seen.steps = sample.steps;
    const auto last = before.find(sample.id);
    if (sample.busy && last != before.end() && last->second.steps == sample.steps) {
      seen.delay = last->second.delay + kInterval;
    }
    std::chrono::milliseconds& delay = delays_[sample.name];
    delay = std::max(delay, seen.delay);
  }
}

ThreadDelays::Delays ThreadDelays::Stalled() const {
  Delays stalled = delays_;
  std::erase_if(stalled, [](const auto& thread) { return thread.second < kStalled; });
  return stalled;
}

bool ThreadDelays::AnyIsSlow() const {
  return std::ranges::any_of(delays_, [](const auto& thread) { return thread.second >= kSlow; });
}

std::string ThreadDelays::DescribeStall() const {
  std::string text;
  for (const auto& [name, delay] : Stalled()) {
    if (!text.empty()) text += ", and ";
    text += "the " + name + " thread has made no progress for " +
            std::to_string(delay.count() / 1000) + " s";
  }
  return text;
}

void Watchdog::Watch(const char* name, boost::asio::io_context& context) {
  const MutexLock lock(mutex_);
  probes_.push_back({name, &context, std::make_shared<std::atomic<std::uint64_t>>(0)});
}

void Watchdog::Start() {
  thread_ = StartThread("watchdog", [this] { Run(); });
}

void Watchdog::Stop() {
  if (!thread_.joinable()) return;
  {
    const MutexLock lock(mutex_);
    stopping_ = true;
    delays_ = {};
  }
  stop_requested_.notify_all();
  thread_.join();
}

ThreadDelays Watchdog::delays() const {
  const MutexLock lock(mutex_);
  return delays_;
}

void Watchdog::Run() {
  const auto stopping = [this]() QUORATE_REQUIRES(mutex_) { return stopping_; };
  const MutexLock lock(mutex_);
  while (!stop_requested_.wait_for(mutex_, ThreadDelays::kInterval, stopping)) {
    const ThreadDelays::Delays before = delays_.Stalled();
    delays_.Add(TakeSamples());
    for (const auto& [name, delay] : delays_.Stalled()) {
      if (before.contains(name)) continue;
      log_.Error("a thread has stalled, and this node is not ready: check its disk",
                 {{"thread", name}});
    }
    for (const auto& [name, delay] : before) {
      if (delays_.IsStalled(name)) continue;
      log_.Info("a stalled thread continues", {{"thread", name}, {"after_ms", delay.count()}});
    }
  }
}

std::vector<WatchedThread::Sample> Watchdog::TakeSamples() {
  std::vector<WatchedThread::Sample> samples = WatchedThread::SampleAll();
  std::uint64_t id = 0;  // counts down, and so differs from those of the other threads
  for (Probe& probe : probes_) {
    const std::uint64_t answered = probe.answered->load();
    samples.push_back({.id = --id, .name = probe.name, .steps = answered, .busy = true});
    if (answered < probe.posted) continue;
    ++probe.posted;
    boost::asio::post(*probe.context, [count = probe.answered] { ++*count; });
  }
  return samples;
}

}  // namespace quorate::server
