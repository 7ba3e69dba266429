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
  std::array<char, 64> bytes_{};  // the limit of a request id, a user name and a traceparent
  std::size_t size_ = 0;
};

// One whole call on the HTTP or etcd port, however many native requests it has made.
struct CallReport {
  enum class Outcome : std::uint8_t { kAnswered, kTimedOut, kRejected };

  std::string_view port{};       // a literal: "http" or "etcd"
  std::string_view operation{};  // a literal: the name of the nearest native operation
  ShortText request_id{};
  ShortText user{};  // empty unless the credentials are known to be valid
  ShortText key{};
  ShortText traceparent{};
  Waits::Clock::time_point arrived{};
  Waits::Clock::time_point ended{};
  Waits::Clock::time_point previous_ended{};  // the connection's last reply before its input
  Waits waits{};
  Outcome outcome = Outcome::kAnswered;
  bool is_open_ended = false;  // a lock or a stream, which lasts as long as clients make it
};

// Thread-safe. The reader polls, so a report costs no allocation and wakes no thread.
class CallInbox {
 public:
  // Further reports are dropped, which keeps the inbox near 1 MiB while its reader is stalled.
  static constexpr std::size_t kCapacity = 4'096;

  // The node announces a period in which it is not recovering from a stall, and keeps extending it.
  // A call that arrives at another time may have waited unread, so it is reported.
  void SetCalmPeriod(Waits::Clock::time_point from, Waits::Clock::time_point until) {
    calm_from_ = from;
    calm_until_ = until;
  }
  bool IsCalmAt(Waits::Clock::time_point time) const {
    return time < calm_until_.load() && time >= calm_from_.load();  // the reverse order of stores
  }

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
  std::atomic<Waits::Clock::time_point> calm_from_ = Waits::Clock::time_point::min();
  std::atomic<Waits::Clock::time_point> calm_until_ = Waits::Clock::time_point::max();
};

}  // namespace quorate::gateway
