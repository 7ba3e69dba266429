#include "src/server/protocol/database_growth.h"

#include <algorithm>

#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"
#include "src/server/protocol/command_traits.h"
#include "src/server/protocol/operations.h"
#include "storage/state/commands/idempotency.h"
#include "storage/state/ranges/command_parts.h"
#include "storage/state/state_machine.h"

namespace quorate::server {
namespace {

// What a session stores for a response without values, and for each operation in it.
constexpr std::uint64_t kBareResponseBytes = 16;
// What each session may keep after the reserve is used up, so that deletes and renewals continue.
constexpr std::uint64_t kGuaranteedResponseBytes = 1 << 10;
// SessionStats::response_bytes overstates a bare response about this many times.
constexpr std::uint64_t kBareResponseFactor = 8;

// Under the history prefix, the replaced value is kept. Elsewhere a value of the same size may
// still compress less well. A TTL, a lease or a session adds an index row.
bool AddsData(const wire::CompareAndSet& set, const storage::HistoryStatus& history,
              const ReserveUse& use) {
  return history.Covers(set.key()) || use.grown_bytes > use.reserve_bytes ||
         !set.has_expected_value() || set.value().size() > set.expected_value().size() ||
         set.ttl_us() != 0 || set.attach() || set.lease() != 0;
}

// A touch in a transaction is exempt for the same reason as a single touch (see operations.cc).
bool AddsData(const wire::Command& command, const storage::HistoryStatus& history,
              const ReserveUse& use) {
  if (command.has_compare_and_set()) return AddsData(command.compare_and_set(), history, use);
  if (command.has_transaction() || command.has_range_transaction()) {
    return storage::AnyPart(command, [](const storage::Part& part) {
      return part.writes() && part.verb != storage::Part::kDelete &&
             part.verb != storage::Part::kTouch;
    });
  }
  const Operation* const operation = OperationOf(command);
  return operation != nullptr && operation->kind == Operation::Kind::kGrowingWrite;
}

// A count and a nested transaction are estimated like values.
bool HasLongResult(const wire::RangeOperation& operation) {
  return operation.has_read() || operation.has_transaction();
}

template <typename AnyTransaction>
std::uint64_t BareResponseBytes(const AnyTransaction& transaction) {
  const int operations = std::max(transaction.then_size(), transaction.otherwise_size());
  return kBareResponseBytes * (1 + static_cast<std::uint64_t>(operations));
}

// For a command that adds no data. The response to a range delete names one key, and a session may
// always keep one such response.
std::uint64_t EstimateResponseBytes(const wire::Command& command) {
  const wire::RangeTransaction& ranges = command.range_transaction();
  if (MayReturnValues(command) || std::ranges::any_of(ranges.then(), HasLongResult) ||
      std::ranges::any_of(ranges.otherwise(), HasLongResult)) {
    return wire::kMaxRangeResultBytes;
  }
  if (command.has_delete_range()) return kGuaranteedResponseBytes;
  return std::max(BareResponseBytes(command.transaction()), BareResponseBytes(ranges));
}

// Longer responses use up the reserve first, so they cannot slow down another client's renewals.
bool KeepsTooManyResponses(const wire::Command& command, const ReserveUse& use) {
  if (!command.has_session() && !command.has_opening()) return false;
  const std::uint64_t bytes = EstimateResponseBytes(command);
  const std::uint64_t factor = bytes == kBareResponseBytes ? kBareResponseFactor : 1;
  if (use.response_bytes <= use.reserve_bytes * factor) return false;
  const wire::SessionRef& session = command.session();
  const std::uint64_t first_kept = std::max<std::uint64_t>(session.acked_below(), 1);
  const std::uint64_t earlier = session.seq() > first_kept ? session.seq() - first_kept : 0;
  return earlier >= kGuaranteedResponseBytes / bytes;
}

}  // namespace

std::uint64_t ChargedResponseBytes(std::uint64_t total, const storage::HeldResponses& held) {
  return 2 * std::max(held.own.stored, total - std::min(total, held.largest_stored));
}

bool MayGrowDatabase(const wire::Command& command, const storage::HistoryStatus& history,
                     const ReserveUse& use) {
  const bool stores_result = command.has_idempotency() && !storage::OnlyChecksKey(command);
  if (stores_result && use.grown_bytes > use.reserve_bytes) return true;
  return AddsData(command, history, use) || KeepsTooManyResponses(command, use);
}

}  // namespace quorate::server
