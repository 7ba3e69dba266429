// Holds the writes of late/last and late/between, and delivers each just before a chosen later
// call.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>

#include "client/testing/faults/calls.h"

namespace quorate::testing::internal {

// late/between follows one to this many calls, which covers a check, a retry and a cleanup.
inline constexpr std::uint32_t kLateGaps = 6;

// Thread-safe. A write is named by its CallRecord::number.
class LateWrites {
 public:
  // The variant of late/last counts the writes that go first, apart from one retry.
  void Hold(const CallRecord& write);
  void AwaitTurn(std::uint64_t write);
  void OnEnded(std::uint64_t write);
  // Counts a read or a write of the program. If held writes are due, it waits for their execution.
  void BeforeCall(CallKind kind, const CallText& text);
  // Ends all waits, for good.
  void Stop();

 private:
  struct Held {
    bool follows_writes = false;  // and precedes a read. Otherwise all calls count.
    std::uint32_t calls_left = 0;
    std::optional<std::uint64_t> retry;  // its fingerprint, until it has been seen
    Clock::time_point last_call;
    bool is_released = false;

    void Count(CallKind kind, const CallText& text);
  };

  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<std::uint64_t, Held> held_;
  bool stopped_ = false;
};

}  // namespace quorate::testing::internal
