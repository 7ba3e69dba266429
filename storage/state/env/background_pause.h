// Leaves the CPU to a long batch of commands, for which all writes and strong reads wait.
#pragma once

#include <rocksdb/table_properties.h>

#include <atomic>
#include <chrono>
#include <memory>

namespace quorate::storage {

// Suspends one kind of background work, for at most half of the time. The applier reports its
// batches, and any thread may wait.
class BackgroundPause {
 public:
  using Clock = std::chrono::steady_clock;

  // A batch that takes longer is probably waiting for the disk.
  static constexpr Clock::duration kMaxDuration = std::chrono::seconds(2);
  // A pause outlasts its batch by half, up to this time, for the requests that have piled up.
  static constexpr Clock::duration kMaxExtension = std::chrono::milliseconds(300);

  // A pause starts when a batch has run for `delay`.
  explicit BackgroundPause(Clock::duration delay) : delay_(delay) {}

  void BeginBatch(Clock::time_point now);
  void EndBatch(Clock::time_point now);
  // Ends the pause at once, because the applier needs the background work.
  void Cancel(Clock::time_point now);

  bool IsActive(Clock::time_point now) const;
  // Cheap enough to be called for each row.
  void Wait() const;

 private:
  const Clock::duration delay_;
  // The pause of the running batch, and the extension of an earlier one. Both ends are 0 if unused.
  std::atomic<Clock::time_point> from_{};
  std::atomic<Clock::time_point> until_{};
  std::atomic<Clock::time_point> extended_until_{};
  Clock::time_point repaid_at_;  // then the work has run for as long as it was suspended
};

// Makes compactions wait for `pause`. The collectors add no property to a table.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewPausingCollectorFactory(
    std::shared_ptr<const BackgroundPause> pause);

}  // namespace quorate::storage
