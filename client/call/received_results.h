// Decides when a client tells the cluster that it may drop the long results of a session.
//
// A write acknowledges only the results below the oldest open write. That frees nothing while the
// session is idle, while one write is slow, or while the leader works through a burst. The client
// then names the results in KeepSession.received.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "client/proto/limits.h"
#include "client/types/boot_clock.h"

namespace quorate::internal {

class ReceivedResults {
 public:
  // A full window of shorter results stays far below a session's limit, so they are not tracked.
  static constexpr std::size_t kLongResultBytes = 1 << 10;
  // Fewer bytes are not worth a log entry.
  static constexpr std::size_t kIdleBytes = 64 << 10;
  // Within this time, the session's next write usually acknowledges the results for free.
  static constexpr std::chrono::milliseconds kIdleTime{500};
  // This much is reported at once, because it is all that a session is guaranteed.
  static constexpr std::size_t kUrgentBytes = 4 << 20;

  bool empty() const { return bytes_by_seq_.empty(); }
  // The time at which to report the results, or the maximum.
  BootTime due() const { return due_; }

  void Add(std::uint64_t seq, std::size_t bytes, BootTime now) {
    bytes_by_seq_.emplace(seq, bytes);
    bytes_ += bytes;
    if (bytes_ >= kIdleBytes) ReportBy(bytes_ >= kUrgentBytes ? now : now + kIdleTime);
  }

  void ReportBy(BootTime time) {
    if (!empty()) due_ = std::min(due_, time);
  }

  // The cluster has applied a write with this acknowledgement.
  void ForgetBelow(std::uint64_t acked_below) {
    while (!empty() && bytes_by_seq_.begin()->first < acked_below) TakeFirst();
  }

  // Removes as many results as one KeepSession can name.
  std::vector<std::uint64_t> TakeBatch() {
    std::vector<std::uint64_t> batch;
    while (!empty() && batch.size() < wire::kMaxReceivedResults) batch.push_back(TakeFirst());
    return batch;
  }

 private:
  std::uint64_t TakeFirst() {
    const auto [seq, bytes] = *bytes_by_seq_.begin();
    bytes_by_seq_.erase(bytes_by_seq_.begin());
    bytes_ -= bytes;
    if (bytes_ < kIdleBytes) due_ = BootTime::max();
    return seq;
  }

  std::map<std::uint64_t, std::size_t> bytes_by_seq_;
  std::size_t bytes_ = 0;
  BootTime due_ = BootTime::max();
};

}  // namespace quorate::internal
