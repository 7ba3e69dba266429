#include "src/server/protocol/command_traits.h"

#include <algorithm>

#include "client/proto/wire.pb.h"
#include "src/server/protocol/operations.h"
#include "storage/state/ranges/range_shape.h"

namespace quorate::server {
namespace {

std::string_view KeyOf(const wire::Operation& operation) {
  switch (operation.operation_case()) {
    case wire::Operation::kPut:
      return operation.put().key();
    case wire::Operation::kDelete:
      return operation.delete_().key();
    case wire::Operation::kIncrement:
      return operation.increment().key();
    case wire::Operation::kAppend:
      return operation.append().key();
    case wire::Operation::kGet:
      return operation.get();
    case wire::Operation::kTouch:
      return operation.touch().key();
    case wire::Operation::OPERATION_NOT_SET:
      break;
  }
  return {};
}

std::string_view FirstKey(const wire::Transaction& transaction) {
  if (transaction.compare_size() > 0) return transaction.compare(0).key();
  if (transaction.then_size() > 0) return KeyOf(transaction.then(0));
  return transaction.otherwise_size() > 0 ? KeyOf(transaction.otherwise(0)) : std::string_view();
}

std::string_view FirstKey(const wire::RangeTransaction& transaction) {
  std::string_view key;
  storage::AllParts(
      transaction,
      [&](const wire::RangeCompare& compare) {
        key = compare.range().first();
        return false;
      },
      [&](const wire::RangeOperation& operation) {
        const wire::KeyRange& range =
            operation.has_read() ? operation.read().range() : operation.delete_().range();
        key = operation.has_put() ? operation.put().key() : range.first();
        return false;
      });
  return key;
}

// Applies `holds` to a single write, or to each operation of a Transaction.
template <typename Predicate>
bool AnyWrite(const wire::Command& command, const Predicate& holds) {
  if (!command.has_transaction()) return holds(command);
  return std::ranges::any_of(command.transaction().then(), holds) ||
         std::ranges::any_of(command.transaction().otherwise(), holds);
}

}  // namespace

std::string_view FirstKey(const wire::Command& command) {
  switch (command.operation_case()) {
    case wire::Command::kPut:
      return command.put().key();
    case wire::Command::kDelete:
      return command.delete_().key();
    case wire::Command::kCompareAndSet:
      return command.compare_and_set().key();
    case wire::Command::kIncrement:
      return command.increment().key();
    case wire::Command::kAppend:
      return command.append().key();
    case wire::Command::kTouch:
      return command.touch().key();
    case wire::Command::kDeleteRange:
      return command.delete_range().first();
    case wire::Command::kTransaction:
      return FirstKey(command.transaction());
    case wire::Command::kRangeTransaction:
      return FirstKey(command.range_transaction());
    case wire::Command::kOpenSession:
    case wire::Command::kKeepSession:
    case wire::Command::kCloseSession:
    case wire::Command::kChangeAccess:
    case wire::Command::kRevokeSessions:
    case wire::Command::kVerify:
    case wire::Command::kUpdateBackups:
    case wire::Command::kChangeGlobal:
    case wire::Command::kUpdateNotices:
    case wire::Command::kChangeHistory:
    case wire::Command::kCompactHistory:
    case wire::Command::kGrantLease:
    case wire::Command::kKeepLease:
    case wire::Command::kRevokeLease:
    case wire::Command::kEndSessions:
    case wire::Command::kExpire:
    case wire::Command::kMaintainHistory:
    case wire::Command::kExpireLeases:
    case wire::Command::OPERATION_NOT_SET:
      break;
  }
  return {};
}

bool ChangesTtl(const wire::Command& command) {
  return command.compare_and_set().ttl_us() != 0 || AnyWrite(command, [](const auto& write) {
           return write.has_touch() || write.put().ttl_us() != 0;
         });
}

bool AttachesLease(const wire::Command& command) {
  return command.compare_and_set().lease() != 0 ||
         AnyWrite(command, [](const auto& write) { return write.put().lease() != 0; });
}

bool NeedsStamp(const wire::Command& command) {
  const Operation* const operation = OperationOf(command);
  return (operation != nullptr && operation->needs_stamp) || command.has_session() ||
         command.has_opening() || command.has_idempotency() || ChangesTtl(command);
}

bool IsKeepAlive(const wire::Command& command) {
  return command.has_keep_session() || (command.has_keep_lease() && !command.has_session());
}

}  // namespace quorate::server
