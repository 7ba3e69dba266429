// Expiry of keys that have a time to live (TTL).
//
// A write with a TTL gives its key a deadline on the cluster clock (sessions.h). When a deadline
// has passed, the leader proposes an Expire command, and every node deletes the same keys as it
// applies that command.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "client/proto/wire.pb.h"
#include "storage/state/commands/features.h"
#include "storage/state/commands/step_budget.h"
#include "storage/state/key_space.h"

namespace quorate::storage {

// An index of keys by deadline, stored as rows, so that due keys are found without a scan of all
// keys.
//
//   row                     value
//   deadline/DEADLINE KEY   empty; the key had this deadline and may still have it
//
// DEADLINE is in microseconds on the cluster clock, encoded as in ordered_number.h. A put without a
// TTL does not read the old record, so it leaves a stale row behind. The deadline in the record is
// authoritative.
//
// Not thread-safe: only the applier thread uses it.
class TtlExpiry {
 public:
  static constexpr std::string_view kRowPrefix = "deadline/";
  static constexpr std::uint64_t kNoDeadline = ~std::uint64_t{0};

  // Returns the deadline of a key that gets `ttl_us` at `clock_us`, or 0 if the key does not
  // expire. Every node must decide alike, so two rules can never change. A TTL is capped at
  // kMaxKeyTtlUs. TTLs are ignored until all members support them, because a leader of the first
  // release accepts such writes.
  static std::uint64_t DeadlineFor(Features features, std::uint64_t clock_us, std::uint64_t ttl_us);

  // Add and remove the index row only. The caller writes the record.
  void Add(std::uint64_t deadline_us, std::string_view key, KeySpace& keys);
  static void Remove(std::uint64_t deadline_us, std::string_view key, KeySpace& keys);

  // A lower bound on all deadlines. It is 0 before the index is first read, and kNoDeadline if the
  // index is empty.
  std::uint64_t next_deadline_us() const { return next_deadline_us_; }
  // True if Expire() has work to do. Reads the index only if next_deadline_us() has been reached.
  Result<bool> HasDueKeys(std::uint64_t clock_us, KeySpace& keys);
  // Visits the index from the deadline `from_us` on, until `visit` returns false. Any thread.
  static Status ForEach(const ReadableState& state, std::uint64_t from_us,
                        const std::function<bool(std::uint64_t, std::string_view)>& visit);
  // Deletes the keys that are due until the step is full: those that the command names, or else
  // those with the earliest deadlines.
  Status Expire(const wire::Expire& command, std::uint64_t clock_us, Features features,
                StepBudget step, KeySpace& keys);
  // The number of keys that this instance has deleted.
  std::uint64_t expired_keys() const { return expired_keys_; }
  // How long after its deadline the first key of the latest deletion was deleted.
  std::uint64_t lag_us() const { return lag_us_; }

 private:
  // Returns the deadline of the first row that is left, or kNoDeadline.
  Result<std::uint64_t> ExpireRows(const std::vector<std::string>& rows, std::uint64_t clock_us,
                                   Features features, StepBudget step, KeySpace& keys);

  std::uint64_t next_deadline_us_ = 0;
  std::uint64_t expired_keys_ = 0;
  std::uint64_t lag_us_ = 0;
};

}  // namespace quorate::storage
