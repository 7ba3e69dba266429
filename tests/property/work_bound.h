// An upper bound for the work of a command. A short command can read or rewrite many values of the
// maximum size, and their real sizes are known only when it is executed. The bound holds from
// feature::kBoundedWork on, whatever the command's outcome, and
// tests/property/work_property_test.cc checks it against the work that the state machine counts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "client/proto/limits.h"
#include "storage/state/history_status.h"
#include "storage/state/work.h"

namespace quorate::wire {
class Command;
}  // namespace quorate::wire

namespace quorate::storage {
struct AccessPolicy;
}

namespace quorate::property {

// What is known about the session of a command (session_tracker.h).
struct SessionFacts {
  static constexpr std::uint64_t kUnknown = std::numeric_limits<std::uint64_t>::max();

  bool may_be_retry = false;
  std::uint64_t acknowledged = 0;          // responses that the command may remove
  std::uint64_t attached_keys = kUnknown;  // that a close may delete
};

// Tests scale these down together with the state.
struct CostLimits {
  storage::WorkLimits work{};
  std::size_t key_bytes = wire::kMaxKeyBytes;
  std::size_t value_bytes = wire::kMaxStoredValueBytes;
  std::size_t session_responses = wire::kMaxSessionPending;
};
inline constexpr CostLimits kCostLimits;

// What is known before the command runs, besides the command itself.
struct CostFacts {
  const storage::HistoryStatus& history;
  SessionFacts session{};
  bool checks_lease_keys = false;  // the result of MayCheckLeaseKeys()
  const CostLimits& limits = kCostLimits;
  bool has_large_deletes = false;  // feature::kLargeDeletes
};

storage::Work WorstCaseWork(const wire::Command& command, const CostFacts& facts);

// Returns true if the permission of the command's user to use a lease may depend on the lease's
// keys. If `get_row` fails, that is assumed.
using RowReader = std::function<storage::Result<std::optional<std::string>>(std::string_view name)>;
bool MayCheckLeaseKeys(const wire::Command& command, const storage::AccessPolicy& access,
                       const RowReader& get_row);

}  // namespace quorate::property
