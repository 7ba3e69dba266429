// Carries the reports of delayed gateway calls to the node's request log.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "client/common/mutex.h"
#include "src/gateway/message/waits.h"

namespace quorate::gateway {

// The first bytes of a text, without an allocation.
class ShortText {
 public:
  void Assign(std::string_view text) { size_ = text.copy(bytes_.data(), bytes_.size()); }
  std::string_view view() const { return {bytes_.data(), size_}; }

 private:
  std::array<char, 64> bytes_{};  // the limit of a request id and of a traceparent
  std::size_t size_ = 0;
};

// One whole call on the HTTP or etcd port, however many native requests it has made.
struct CallReport {
  enum class Outcome : std::uint8_t { kAnswered, kTimedOut, kRejected };

  std::string_view port{};       // a literal: "http" or "etcd"
  std::string_view operation{};  // a literal: the name of the nearest native operation
  ShortText request_id{};
  ShortText key{};
  ShortText traceparent{};
  Waits::Clock::time_point arrived{};
  Waits::Clock::time_point ended{};
  Waits waits{};
  Outcome outcome = Outcome::kAnswered;
  bool is_open_ended = false;  // a lock or a stream, which lasts as long as clients make it
};

// Thread-safe. The reader polls, so a report costs no allocation and wakes no thread.
class CallInbox {
 public:
  // Further reports are dropped, which keeps the inbox near 1 MiB while its reader is stalled.
  static constexpr std::size_t kCapacity = 4'096;

  void Add(const CallReport& report) {
    const MutexLock lock(mutex_);
    if (reports_.size() < kCapacity) reports_.push_back(report);
    has_reports_ = true;
  }
  // Replaces the contents of `batch`, and reuses its storage.
  void Take(std::vector<CallReport>& batch) {
    batch.clear();
    if (!has_reports_) return;
    const MutexLock lock(mutex_);
    reports_.swap(batch);
    has_reports_ = false;
  }

 private:
  Mutex mutex_;
  std::vector<CallReport> reports_ QUORATE_GUARDED_BY(mutex_);
  std::atomic<bool> has_reports_ = false;
};

}  // namespace quorate::gateway
