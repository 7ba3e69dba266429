#include "storage/state/commands/read_keys.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "client/proto/field_cursor.h"
#include "client/proto/field_tags.h"
#include "storage/state/commands/execute_value.h"
#include "storage/state/ranges/range_compare.h"
#include "storage/state/ranges/range_shape.h"

namespace quorate::storage {
namespace {

// No allowance pays for the prediction of a branch, so it gives up after about a millisecond.
constexpr std::size_t kMaxPredictionBytes = 256 << 10;
constexpr int kMaxPredictedCompares = 256;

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

bool PartUsesValues(const wire::Compare& compare) {
  return !compare.has_mod_index();
}

bool PartUsesValues(const wire::Operation& operation) {
  return operation.has_get() || WriteUsesValue(operation);
}

bool PartUsesValues(const wire::RangeCompare& compare) {
  return UsesValues(compare);
}

bool PartUsesValues(const wire::RangeOperation& operation) {
  const auto compares_heads = [](const wire::RangeCompare& compare) {
    return !UsesValues(compare);
  };
  const auto needs_only_heads = [](const wire::RangeOperation& plain) {
    if (plain.has_put()) return !UsesValues(plain.put());
    if (plain.has_delete_()) return !plain.delete_().return_previous();
    return !UsesValues(plain.read());
  };
  if (!operation.has_transaction()) return !needs_only_heads(operation);
  return !AllParts(operation.transaction(), compares_heads, needs_only_heads);
}

template <typename Parts>
bool AnyUsesValues(const Parts& parts) {
  return std::ranges::any_of(parts, [](const auto& part) { return PartUsesValues(part); });
}

const std::string* OnlyComparedKey(const wire::Compare& compare) {
  return &compare.key();
}

const std::string* OnlyComparedKey(const wire::RangeCompare& compare) {
  return compare.range().has_last() ? nullptr : &compare.range().first();
}

// Recognizes optimistic updates, which compare the revisions of single keys.
template <typename Compares>
bool CertainlyHold(const Compares& compares, const ReadableState& state) {
  if (compares.size() > kMaxPredictedCompares) return false;
  std::size_t bytes = 0;
  for (const auto& compare : compares) {
    const std::string* const key = OnlyComparedKey(compare);
    if (key == nullptr || !compare.has_mod_index() || bytes > kMaxPredictionBytes) return false;
    const Result<std::optional<SharedRecord>> found = state.GetShared(*key, /*with_value=*/false);
    if (!found) return false;
    const std::optional<SharedRecord>& record = *found;
    const raft::Index mod_index = record ? record->head.mod_index : 0;
    if (!Related<std::uint64_t>(mod_index, compare.relation(), compare.mod_index())) return false;
    if (record) bytes += record->stored.size();
  }
  return true;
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

bool UsesValuesOnSuccess(const wire::Command& command) {
  const auto uses_values = [](const auto& transaction) {
    return AnyUsesValues(transaction.compare()) || AnyUsesValues(transaction.then());
  };
  if (command.has_transaction()) return uses_values(command.transaction());
  if (command.has_range_transaction()) return uses_values(command.range_transaction());
  return command.compare_and_set().has_expected_value() || WriteUsesValue(command);
}

bool MayFailAndUseValues(const wire::Command& command, const ReadableState& state) {
  const auto may_use_values = [&](const auto& transaction) {
    return AnyUsesValues(transaction.otherwise()) && !CertainlyHold(transaction.compare(), state);
  };
  if (command.has_transaction()) return may_use_values(command.transaction());
  return command.has_range_transaction() && may_use_values(command.range_transaction());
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
