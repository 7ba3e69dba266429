// How a replica reports latencies and events to the server's metrics and log.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <utility>

#include "raft/types.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// Callbacks that run on the event loop. Each may be null.
struct ReplicaObserver {
  // One write and fsync of the log: `entries` entries that end at index `last`.
  struct LogSync {
    raft::Index last = 0;
    std::size_t entries = 0;
    std::size_t bytes = 0;
    raft::Duration took{0};
    raft::Index first = 0;  // the lowest index written
  };
  std::function<void(const LogSync&)> on_log_sync;
  std::function<void(raft::Duration took, std::span<const storage::Applied> results)> on_apply;
  // One line for the operator. kBad is a new problem. kGood is any other event, including the end
  // of a problem.
  enum class News { kGood, kBad };
  std::function<void(News news, const std::string& text)> on_news;
};

// Gives the parts of a replica access to its observer. Event loop only.
class Reporter {
 public:
  void set_observer(ReplicaObserver observer) { observer_ = std::move(observer); }
  const ReplicaObserver& observer() const { return observer_; }

  void Info(const std::string& text) const {
    if (observer_.on_news) observer_.on_news(ReplicaObserver::News::kGood, text);
  }
  void Warn(const std::string& text) const {
    if (observer_.on_news) observer_.on_news(ReplicaObserver::News::kBad, text);
  }
  // Suppresses the warning if the previous call had the same text.
  void WarnOnce(const std::string& text) {
    if (std::exchange(last_warning_, text) != text) Warn(text);
  }

 private:
  ReplicaObserver observer_;
  std::string last_warning_;
};

}  // namespace quorate::server
