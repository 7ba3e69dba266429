// The scans that a node has rejected because their connection has too many.
#pragma once

#include <chrono>
#include <set>
#include <tuple>
#include <variant>

#include "client/call/call.h"
#include "client/core/call_scheduler.h"

namespace quorate::internal {

// Each page that ends wakes one waiting scan. Used only on the client's loop.
class ScanQueue {
 public:
  explicit ScanQueue(CallScheduler& scheduler) : scheduler_(scheduler) {}

  static bool Accepts(const Call& call, const Error& refusal) {
    const auto* scan = std::get_if<ScanRequest>(&call.request);
    return scan != nullptr && scan->waits_for_place && refusal.code == ErrorCode::kTooMany;
  }

  void Add(Call& call, TimePoint now) {
    waiting_.insert(EntryOf(call));
    scheduler_.WakeAt(call, now + kPollInterval);
  }
  // Returns whether the call was waiting.
  bool Remove(Call& call) { return !waiting_.empty() && waiting_.erase(EntryOf(call)) > 0; }

  void OnCallEnded(Call& call) {
    if (Remove(call) || waiting_.empty() || call.operation.type != wire::FrameType::kScan) return;
    Call* const next = std::get<Call*>(*waiting_.begin());
    waiting_.erase(waiting_.begin());
    scheduler_.WakeAt(*next, Clock::now());
  }

 private:
  // A place also becomes free without a reply, when a cursor expires or a connection breaks.
  static constexpr std::chrono::milliseconds kPollInterval{500};

  // Later pages come first, because their scans already hold a cursor.
  using Entry = std::tuple<bool, TimePoint, Call*>;
  static Entry EntryOf(Call& call) { return {!call.continues_scan(), call.times.started, &call}; }

  CallScheduler& scheduler_;
  std::set<Entry> waiting_;
};

}  // namespace quorate::internal
