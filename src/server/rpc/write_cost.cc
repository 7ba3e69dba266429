#include "src/server/rpc/write_cost.h"

#include <algorithm>
#include <string_view>

#include "client/proto/wire.pb.h"
#include "storage/state/ranges/range_shape.h"

namespace quorate::server {
namespace {

// A range steps over every deleted key in it until a compaction removes them.
constexpr std::uint32_t kRangeCost = 32 * kRewriteCost;
// The most that one command can do within wire::kMaxVisitedKeys and wire::kMaxVisitedBytes.
constexpr std::uint32_t kVisitLimitCost = 2 * kRangeCost;

// `plain` is the cost if the key has no history.
std::uint32_t CostOfReplacing(std::string_view key, std::uint32_t plain,
                              const storage::HistoryStatus& history) {
  return history.Covers(key) ? kHistoryCopyCost : plain;
}

// `message` is a command or an operation of a transaction.
template <typename Message>
std::uint32_t CostOfOne(const Message& message, const storage::HistoryStatus& history) {
  if (message.has_put()) {
    const wire::Put& put = message.put();
    const bool reads = put.return_previous() || put.ttl_us() != 0 || put.lease() != 0;
    return CostOfReplacing(put.key(), reads ? kReadCost : 0, history);
  }
  if (message.has_delete_()) return CostOfReplacing(message.delete_().key(), kReadCost, history);
  return message.has_append() || message.has_touch() ? kRewriteCost : kReadCost;
}

std::uint32_t CostOfTransaction(const wire::Transaction& transaction,
                                const storage::HistoryStatus& history) {
  const auto cost_of = [&](const auto& branch) {
    std::uint32_t cost = 0;
    for (const wire::Operation& operation : branch) cost += CostOfOne(operation, history);
    return cost;
  };
  return static_cast<std::uint32_t>(transaction.compare_size()) * kReadCost +
         std::max(cost_of(transaction.then()), cost_of(transaction.otherwise()));
}

std::uint32_t CostOfReading(const wire::KeyRange& range) {
  return range.has_last() ? kRangeCost : kReadCost;
}

std::uint32_t CostOfRangeOperation(const wire::RangeOperation& operation,
                                   const storage::HistoryStatus& history) {
  if (operation.has_read()) return CostOfReading(operation.read().range());
  if (operation.has_put()) {
    const wire::RangePut& put = operation.put();
    return put.keep_value() ? kRewriteCost : CostOfReplacing(put.key(), kReadCost, history);
  }
  const wire::KeyRange& range = operation.delete_().range();
  return range.has_last() ? kVisitLimitCost : CostOfReplacing(range.first(), kReadCost, history);
}

// Counts the parts of both branches.
std::uint32_t CostOfRangeTransaction(const wire::RangeTransaction& transaction,
                                     const storage::HistoryStatus& history) {
  std::uint32_t cost = 0;
  const auto add = [&cost](std::uint32_t part) {
    cost += part;
    return cost < kVisitLimitCost;
  };
  storage::AllParts(
      transaction,
      [&](const wire::RangeCompare& compare) { return add(CostOfReading(compare.range())); },
      [&](const wire::RangeOperation& operation) {
        return add(CostOfRangeOperation(operation, history));
      });
  return std::min(cost, kVisitLimitCost);
}

std::uint32_t CostWithoutGuard(const wire::Command& command,
                               const storage::HistoryStatus& history) {
  switch (command.operation_case()) {
    case wire::Command::kOpenSession:
    case wire::Command::kKeepSession:
    case wire::Command::kGrantLease:
    case wire::Command::kKeepLease:
      return 0;
    case wire::Command::kCompareAndSet:
      return CostOfReplacing(command.compare_and_set().key(), kReadCost, history);
    case wire::Command::kDeleteRange:
      return kRangeCost;
    case wire::Command::kRevokeLease:
      return kVisitLimitCost;
    case wire::Command::kTransaction:
      return CostOfTransaction(command.transaction(), history);
    case wire::Command::kRangeTransaction:
      return CostOfRangeTransaction(command.range_transaction(), history);
    case wire::Command::kPut:
    case wire::Command::kDelete:
    case wire::Command::kIncrement:
    case wire::Command::kAppend:
    case wire::Command::kTouch:
      return CostOfOne(command, history);
    case wire::Command::kCloseSession:
    case wire::Command::kChangeAccess:
    case wire::Command::kRevokeSessions:
    case wire::Command::kVerify:
    case wire::Command::kChangeHistory:
    case wire::Command::kCompactHistory:
    case wire::Command::kEndSessions:
    case wire::Command::kExpire:
    case wire::Command::kMaintainHistory:
    case wire::Command::kExpireLeases:
    case wire::Command::OPERATION_NOT_SET:
      break;
  }
  return kReadCost;
}

}  // namespace

std::uint32_t WorstCaseCost(const wire::Command& command, const storage::HistoryStatus& history) {
  return CostWithoutGuard(command, history) +
         (command.session().guard_key().empty() ? 0 : kReadCost);
}

}  // namespace quorate::server
