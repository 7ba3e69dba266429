// Applies ReaderPace to a connection that is examined only by the sweep, once a second.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "raft/types.h"
#include "src/server/http/http_limits.h"
#include "src/server/net/reader_pace.h"

namespace quorate::server {

class SweptPace {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  // Each sweep calls one of these two. The first returns true if the client has made progress.
  bool OnBacklog(std::uint64_t acknowledged_bytes, TimePoint now) {
    if (!backlog_since_) {
      backlog_since_ = now;
      pace_.OnBacklog(ToTime(now - std::chrono::seconds(1)));  // at some time since the last sweep
    }
    return pace_.Observe(static_cast<std::int64_t>(acknowledged_bytes), ToTime(now));
  }
  void OnNoBacklog() { backlog_since_.reset(); }

  bool HasStalled(TimePoint now) const {
    return now - backlog_since_.value_or(now) >= kHttpScarceTimeout &&
           pace_.HasStalled(ToTime(now));
  }

 private:
  static raft::Time ToTime(TimePoint time) {
    return std::chrono::duration_cast<raft::Time>(time.time_since_epoch());
  }

  ReaderPace pace_;
  std::optional<TimePoint> backlog_since_;
};

}  // namespace quorate::server
