#include "storage/state/commands/read_keys.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "client/proto/field_cursor.h"
#include "client/proto/field_tags.h"
#include "storage/state/operation_traits.h"
#include "storage/state/ranges/command_parts.h"
#include "storage/state/ranges/range_compare.h"

namespace quorate::storage {
namespace {

// No allowance pays for the prediction of a branch, so it gives up after about a millisecond.
constexpr std::size_t kMaxPredictionBytes = 256 << 10;
constexpr int kMaxPredictedCompares = 256;

bool ReadsOnlyItsParts(const wire::Command& command) {
  if (command.has_opening()) return false;      // a failed opening write closes its session
  if (command.has_idempotency()) return false;  // it reads rows
  return TraitsOf(command).reads == OperationTraits::kReadsParts;
}

bool AnyUsesValues(const auto& parts) {
  return AnyPart(parts, [](const Part& part) { return part.uses_values; });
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
void GuessKeysOfRangeTransaction(std::string_view parts, const HistoryStatus& history,
                                 std::vector<std::string_view>& keys) {
  const auto earlier = static_cast<std::ptrdiff_t>(keys.size());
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
  if (cursor.tag() != wire::VarintTag(wire::RangeTransaction::kBlindFieldNumber)) return;
  const auto is_blind = [&history](std::string_view key) { return !history.Covers(key); };
  keys.erase(std::remove_if(keys.begin() + earlier, keys.end(), is_blind), keys.end());
}

}  // namespace

bool ListReadKeys(const wire::Command& command, const HistoryStatus& history,
                  std::vector<ReadKey>& keys) {
  if (!ReadsOnlyItsParts(command)) return false;
  const std::string_view guard_key = command.session().guard_key();
  if (!guard_key.empty()) keys.push_back({guard_key});
  return !AnyPart(command, [&](const Part& part) {
    if (!part.blind || history.Covers(part.key)) keys.push_back({part.key, part.uses_values});
    return part.last || part.as_of || part.lease != 0;
  });
}

bool UsesValuesOnSuccess(const wire::Command& command) {
  const auto uses_values = [](const auto& transaction) {
    return AnyUsesValues(transaction.compare()) || AnyUsesValues(transaction.then());
  };
  if (command.has_transaction()) return uses_values(command.transaction());
  if (command.has_range_transaction()) return uses_values(command.range_transaction());
  return AnyUsesValues(command);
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
    GuessKeysOfRangeTransaction(operation.bytes, history, keys);
  } else {
    GuessKey(operation.bytes, keys);
  }
}

}  // namespace quorate::storage
