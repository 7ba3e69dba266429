// When a corrupt database gets an extra flush.
#pragma once

#include <chrono>

#include "raft/types.h"

namespace quorate::server {

// Frequent flushes limit the writes that a crash can make unreadable. But each adds tables to level
// 0, which a corrupt database may never compact. The pause therefore grows by an eighth each time,
// which allows about 40 flushes in the first hour, and 80 in the first week.
class FlushSchedule {
 public:
  // Returns true if a flush is due, and then schedules the next one.
  bool TakeTurn(raft::Time now) {
    if (now < next_) return false;
    next_ = now + pause_;
    pause_ += pause_ / 8;
    return true;
  }

 private:
  raft::Time next_{0};
  raft::Duration pause_ = std::chrono::seconds(4);
};

}  // namespace quorate::server
