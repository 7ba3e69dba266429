#include "src/server/protocol/database_growth.h"

#include <algorithm>

#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"
#include "src/server/protocol/operations.h"
#include "storage/state/ranges/range_shape.h"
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

template <typename AnyTransaction, typename Predicate>
bool InEitherBranch(const AnyTransaction& transaction, const Predicate& holds) {
  return std::ranges::any_of(transaction.then(), holds) ||
         std::ranges::any_of(transaction.otherwise(), holds);
}

// A touch in a transaction is exempt for the same reason as a single touch (see operations.cc).
bool AddsData(const wire::Command& command, const storage::HistoryStatus& history,
              const ReserveUse& use) {
  if (command.has_compare_and_set()) return AddsData(command.compare_and_set(), history, use);
  if (command.has_transaction()) {
    return InEitherBranch(command.transaction(), [](const wire::Operation& entry) {
      return !entry.has_delete_() && !entry.has_get() && !entry.has_touch();
    });
  }
  if (command.has_range_transaction()) {
    return !storage::AllParts(
        command.range_transaction(), [](const wire::RangeCompare&) { return true; },
        [](const wire::RangeOperation& operation) {
          return !operation.has_put() || operation.put().update() == wire::RangePut::TOUCH;
        });
  }
  const Operation* const operation = OperationOf(command);
  return operation != nullptr && operation->kind == Operation::Kind::kGrowingWrite;
}

template <typename AnyTransaction>
std::uint64_t TransactionResponseBytes(const AnyTransaction& transaction) {
  const bool may_return_values = InEitherBranch(transaction, [](const auto& operation) {
    if constexpr (requires { operation.has_touch(); }) {
      if (operation.has_touch()) return false;
    } else if (operation.put().update() == wire::RangePut::TOUCH) {
      return operation.put().return_previous();
    }
    return !operation.has_delete_() || operation.delete_().return_previous();
  });
  if (may_return_values) return wire::kMaxRangeResultBytes;
  const int operations = std::max(transaction.then_size(), transaction.otherwise_size());
  return kBareResponseBytes * (1 + static_cast<std::uint64_t>(operations));
}

// For a command that adds no data. The response to a range delete names one key, and a session may
// always keep one such response.
std::uint64_t EstimateResponseBytes(const wire::Command& command) {
  if (command.has_transaction()) return TransactionResponseBytes(command.transaction());
  if (command.has_range_transaction()) return TransactionResponseBytes(command.range_transaction());
  if (command.has_delete_range()) return kGuaranteedResponseBytes;
  return command.delete_().return_previous() ? wire::kMaxRangeResultBytes : kBareResponseBytes;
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
  if (command.has_idempotency() && use.grown_bytes > use.reserve_bytes) return true;
  return AddsData(command, history, use) || KeepsTooManyResponses(command, use);
}

}  // namespace quorate::server
