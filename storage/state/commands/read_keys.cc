#include "storage/state/commands/read_keys.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "client/proto/field_cursor.h"
#include "client/proto/field_tags.h"
#include "storage/state/commands/execute_value.h"
#include "storage/state/ranges/range_shape.h"

namespace quorate::storage {
namespace {

// `message` is a command or an operation of a transaction. Returns false if it is none of the
// single-key writes that both can be, or if it reads the rows of a lease.
template <typename Message>
bool ListKeyOfWrite(const Message& message, const HistoryStatus& history,
                    std::vector<std::string_view>& keys) {
  if (message.has_put()) {
    const wire::Put& put = message.put();
    if (put.lease() != 0) return false;
    if (ReadsOldRecord(put) || history.Covers(put.key())) keys.emplace_back(put.key());
  } else if (message.has_increment()) {
    keys.emplace_back(message.increment().key());
  } else if (message.has_delete_()) {
    keys.emplace_back(message.delete_().key());
  } else if (message.has_append()) {
    keys.emplace_back(message.append().key());
  } else if (message.has_touch()) {
    keys.emplace_back(message.touch().key());
  } else {
    return false;
  }
  return true;
}

bool ListKeysOfTransaction(const wire::Transaction& transaction, const HistoryStatus& history,
                           std::vector<std::string_view>& keys) {
  for (const wire::Compare& compare : transaction.compare()) keys.emplace_back(compare.key());
  for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
    for (const wire::Operation& operation : *branch) {
      if (operation.operation_case() == wire::Operation::kGet) {
        keys.emplace_back(operation.get());
      } else if (!ListKeyOfWrite(operation, history, keys)) {
        return false;
      }
    }
  }
  return true;
}

bool ListKeysOfRangeTransaction(const wire::RangeTransaction& transaction,
                                std::vector<std::string_view>& keys) {
  const auto list = [&](const wire::KeyRange& range) {
    keys.emplace_back(range.first());
    return !range.has_last();
  };
  const auto list_compare = [&](const wire::RangeCompare& compare) {
    return compare.target_case() != wire::RangeCompare::kUnchangedSince && list(compare.range());
  };
  const auto list_operation = [&](const wire::RangeOperation& operation) {
    if (operation.has_put()) {
      keys.emplace_back(operation.put().key());
      return operation.put().lease() == 0;
    }
    if (operation.has_delete_()) return list(operation.delete_().range());
    return operation.read().as_of() == 0 && list(operation.read().range());
  };
  return AllParts(transaction, list_compare, list_operation);
}

template <typename Message>
bool WriteUsesValue(const Message& message) {
  return message.put().return_previous() || message.delete_().return_previous() ||
         message.has_increment() || message.has_append() || message.has_touch();
}

bool TransactionUsesValues(const wire::Transaction& transaction) {
  const auto uses_value = [](const wire::Operation& operation) {
    return operation.has_get() || WriteUsesValue(operation);
  };
  return !std::ranges::all_of(transaction.compare(), &wire::Compare::has_mod_index) ||
         std::ranges::any_of(transaction.then(), uses_value) ||
         std::ranges::any_of(transaction.otherwise(), uses_value);
}

bool TransactionUsesValues(const wire::RangeTransaction& transaction) {
  const auto compares_heads = [](const wire::RangeCompare& compare) {
    return !UsesValues(compare);
  };
  const auto needs_only_heads = [](const wire::RangeOperation& operation) {
    if (operation.has_put()) return !UsesValues(operation.put());
    if (operation.has_delete_()) return !operation.delete_().return_previous();
    return !UsesValues(operation.read());
  };
  return !AllParts(transaction, compares_heads, needs_only_heads);
}

// A length-delimited Protobuf field. Its number is 0 if there is none.
struct EncodedField {
  std::uint64_t number = 0;
  std::string_view bytes;
};

EncodedField NextField(wire::FieldCursor& cursor) {
  if (!cursor.Next() || wire::WireTypeOf(cursor.tag()) != wire::WireType::kBytes) return {};
  return {wire::FieldNumberOf(cursor.tag()), cursor.bytes()};
}

EncodedField FirstField(std::string_view message) {
  wire::FieldCursor cursor(message);
  return NextField(cursor);
}

// The key is the first field of a comparison and of every single-key write.
void GuessKey(std::string_view message, std::vector<std::string_view>& keys) {
  const EncodedField key = FirstField(message);
  if (key.number == 1) keys.push_back(key.bytes);
}

void GuessKeyOfPut(std::string_view put, const HistoryStatus& history,
                   std::vector<std::string_view>& keys) {
  if (!history.enabled) return;
  const EncodedField key = FirstField(put);
  if (key.number == 1 && history.Covers(key.bytes)) keys.push_back(key.bytes);
}

void GuessKeysOfTransaction(std::string_view parts, const HistoryStatus& history,
                            std::vector<std::string_view>& keys) {
  wire::FieldCursor cursor(parts);
  for (EncodedField part = NextField(cursor); part.number != 0; part = NextField(cursor)) {
    if (part.number == wire::Transaction::kCompareFieldNumber) {
      GuessKey(part.bytes, keys);
      continue;
    }
    const EncodedField operation = FirstField(part.bytes);
    if (operation.number == wire::Operation::kGetFieldNumber) {
      keys.push_back(operation.bytes);
    } else if (operation.number == wire::Operation::kPutFieldNumber) {
      GuessKeyOfPut(operation.bytes, history, keys);
    } else {
      GuessKey(operation.bytes, keys);
    }
  }
}

// A range is the first field of a comparison, a delete and a read. Nested parts are left out.
void GuessKeysOfRangeTransaction(std::string_view parts, std::vector<std::string_view>& keys) {
  wire::FieldCursor cursor(parts);
  for (EncodedField part = NextField(cursor); part.number != 0; part = NextField(cursor)) {
    const EncodedField inner = FirstField(part.bytes);
    if (part.number == wire::RangeTransaction::kCompareFieldNumber ||
        inner.number == wire::RangeOperation::kPutFieldNumber) {
      GuessKey(inner.bytes, keys);
    } else if (inner.number != wire::RangeOperation::kTransactionFieldNumber) {
      GuessKey(FirstField(inner.bytes).bytes, keys);
    }
  }
}

}  // namespace

bool ListReadKeys(const wire::Command& command, const HistoryStatus& history,
                  std::vector<std::string_view>& keys) {
  if (command.has_opening()) return false;      // a failed opening write closes its session
  if (command.has_idempotency()) return false;  // it reads rows
  const std::string_view guard_key = command.session().guard_key();
  if (!guard_key.empty()) keys.push_back(guard_key);
  if (command.has_transaction()) return ListKeysOfTransaction(command.transaction(), history, keys);
  if (command.has_range_transaction()) {
    return ListKeysOfRangeTransaction(command.range_transaction(), keys);
  }
  if (command.has_compare_and_set()) {
    keys.emplace_back(command.compare_and_set().key());
    return command.compare_and_set().lease() == 0;
  }
  return ListKeyOfWrite(command, history, keys) || command.has_keep_session() ||
         command.has_update_notices();
}

bool MayUseValues(const wire::Command& command) {
  if (command.has_transaction()) return TransactionUsesValues(command.transaction());
  if (command.has_range_transaction()) return TransactionUsesValues(command.range_transaction());
  return command.compare_and_set().has_expected_value() || WriteUsesValue(command);
}

void GuessReadKeys(std::string_view encoded, const HistoryStatus& history,
                   std::vector<std::string_view>& keys) {
  wire::FieldCursor cursor(encoded);
  EncodedField operation = NextField(cursor);
  // Fields are encoded in the order of their numbers, so the session precedes the later operations.
  if (operation.number == wire::Command::kSessionFieldNumber) operation = NextField(cursor);
  if (operation.number == wire::Command::kPutFieldNumber) {
    GuessKeyOfPut(operation.bytes, history, keys);
  } else if (operation.number == wire::Command::kTransactionFieldNumber) {
    GuessKeysOfTransaction(operation.bytes, history, keys);
  } else if (operation.number == wire::Command::kRangeTransactionFieldNumber) {
    GuessKeysOfRangeTransaction(operation.bytes, keys);
  } else {
    GuessKey(operation.bytes, keys);
  }
}

}  // namespace quorate::storage
