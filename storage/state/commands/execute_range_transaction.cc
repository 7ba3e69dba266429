#include "storage/state/commands/execute_range_transaction.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/proto/duplicate_keys.h"
#include "client/proto/limits.h"
#include "raft/injected_bugs.h"
#include "storage/state/commands/range_put.h"
#include "storage/state/ranges/gap_skipping_state.h"
#include "storage/state/ranges/range_compare.h"
#include "storage/state/ranges/range_reader.h"
#include "storage/state/ranges/range_selector.h"
#include "storage/state/ranges/range_shape.h"
#include "storage/state/ranges/result_size.h"
#include "storage/state/ranges/selected_values.h"
#include "storage/state/ranges/staged_writes.h"

namespace quorate::storage {
namespace {

// A selection copies no longer stored value before the command has paid for it.
constexpr std::size_t kMaxUnpaidValueBytes = 2 << 10;

Checked<> CheckResultSize(std::size_t bytes) {
  if (bytes <= wire::kMaxRangeResultBytes) return {};
  return Refuse(Outcome::kResultTooLarge, bytes);
}

// Writes are only staged until Commit(), so the reader always sees the state before the command.
class RangeExecution {
 public:
  RangeExecution(const MutationContext& context, const HistoryStatus& history,
                 const wire::RangeTransaction& whole)
      : context_(context),
        history_(history),
        blind_(whole.blind()),
        deleted_(whole.max_deleted_bytes()),
        state_(context.keys),
        reader_(state_, context.index - 1, history, context.visits,
                context.features.Has(feature::kBoundedWork)),
        size_(context.max_result_bytes) {}

  Checked<> Run(const wire::RangeTransaction& transaction, wire::RangeTransactionResult& result);
  Checked<> CheckLimits(const wire::RangeTransactionResult& result) const;
  void Commit();
  // Has the effect of Run() and Commit() for a blind transaction that names no key twice.
  Checked<> ApplyDistinctPuts(const wire::RangeTransaction& transaction,
                              wire::RangeTransactionResult& result);

 private:
  void Commit(std::string_view key, const StagedWrite& write) const;
  Checked<bool> AllHold(const wire::RangeTransaction& transaction) const;
  Checked<> Run(const wire::RangeOperation& operation, wire::RangeOperationResult& result);
  Checked<> Run(const wire::RangePut& put, wire::RangeOperationResult& result);
  Checked<> Run(const wire::RangeDelete& deletion, wire::RangeOperationResult& result);
  Checked<> Run(const wire::RangeRead& read, wire::RangeOperationResult& result);
  Checked<> Change(const wire::RangePut& put, StagedWrite& key, wire::RangeOperationResult& result);
  Checked<std::optional<SharedRecord>> ReadReplaced(const wire::RangePut& put) const;
  Checked<> Revisit(std::string_view key, const StagedWrite& staged) const;
  bool CountDeletion(std::string_view key, ValueView value);
  template <typename Visit>
  Checked<> ForEachAfterWrites(const wire::KeyRange& range, bool with_values, const Visit& visit);
  Checked<> Select(const wire::RangeRead& read, RangeSelector& selector);
  Checked<> AddItem(std::string key, Record record, wire::RangeOperationResult& result);

  const MutationContext& context_;
  const HistoryStatus& history_;
  const bool blind_;
  ResultSize deleted_;  // as if the deletes returned their records
  const bool one_transaction_ = context_.features.Has(feature::kOneTransaction);
  const bool known_versions_ = context_.features.Has(feature::kKnownVersions);
  const bool large_deletes_ = context_.features.Has(feature::kLargeDeletes);
  const GapSkippingState state_;
  const RangeReader reader_;
  StagedWrites staged_;
  ResultSize size_;
  std::size_t deleted_key_bytes_ = 0;
  bool has_updates_ = false;    // see Run() of a delete
  std::size_t item_bytes_ = 0;  // a lower bound on the size of the encoded result
};

// As in a plain transaction, a value that is not a number is an error even after a false
// comparison.
Checked<bool> RangeExecution::AllHold(const wire::RangeTransaction& transaction) const {
  bool all = true;
  for (const wire::RangeCompare& compare : transaction.compare()) {
    if (!all && !compare.has_number()) continue;
    Checked<bool> holds = context_.pricer.Visit(UsesValues(compare), [&] {
      return Evaluate(compare, reader_, known_versions_, context_.failed_comparison);
    });
    if (!holds) return holds;
    all = all && *holds;
  }
  return all;
}

Checked<> RangeExecution::Run(const wire::RangeTransaction& transaction,
                              wire::RangeTransactionResult& result) {
  const Checked<bool> holds = AllHold(transaction);
  if (!holds) return Forward(holds);
  result.set_succeeded(*holds);
  for (const auto& operation : *holds ? transaction.then() : transaction.otherwise()) {
    QUORATE_RETURN_IF_ERROR(Run(operation, *result.add_results()));
    QUORATE_INJECTED_BUG(kPartialTransaction) {
      const bool increments = operation.put().update() == wire::RangePut::INCREMENT;
      if (increments && result.results().rbegin()->number() == 0) break;
    }
  }
  return {};
}

Checked<> RangeExecution::Run(const wire::RangeOperation& operation,
                              wire::RangeOperationResult& result) {
  if (operation.has_put()) return Run(operation.put(), result);
  if (operation.has_delete_()) return Run(operation.delete_(), result);
  if (operation.has_read()) return Run(operation.read(), result);
  return Run(operation.transaction(), *result.mutable_transaction());
}

Checked<> RangeExecution::Run(const wire::RangePut& put, wire::RangeOperationResult& result) {
  has_updates_ = has_updates_ || IsUpdate(put);
  if (StagedWrite* const staged = staged_.Find(put.key())) {
    if (!blind_) QUORATE_RETURN_IF_ERROR(Revisit(put.key(), *staged));
    if (one_transaction_ && put.update() != wire::RangePut::TOUCH) staged_.MoveToEnd(*staged);
    return Change(put, *staged, result);
  }
  Checked<std::optional<SharedRecord>> found = ReadReplaced(put);
  if (!found) return Forward(found);
  StagedWrite write{.previous = *std::move(found)};
  if (write.previous) write.head = write.previous->head;
  QUORATE_RETURN_IF_ERROR(Change(put, write, result));
  // Only exempt records exceed the limit. Old and new values must then not both stay in memory.
  if (context_.visits.bytes() > context_.limits.visited_bytes) write.ReleasePrevious();
  if (write.head) staged_.Add(put.key(), std::move(write));
  return {};
}

// A blind put takes a key without history for absent.
Checked<std::optional<SharedRecord>> RangeExecution::ReadReplaced(const wire::RangePut& put) const {
  const auto get = [&] { return reader_.Get(put.key(), UsesValues(put)); };
  if (!one_transaction_ || !NeedsOnlyOldHead(put) || history_.Covers(put.key())) return get();
  if (blind_) return std::nullopt;
  return context_.pricer.Visit(/*with_values=*/false, get);
}

Checked<> RangeExecution::Revisit(std::string_view key, const StagedWrite& staged) const {
  const bool counts_value = staged.head || !one_transaction_;
  context_.visits.SpendOnNamedKey(key.size() + (counts_value ? staged.value().size() : 0));
  return context_.visits.Check();
}

// As in a plain transaction, a named key that has a write is not read again.
template <typename Visit>
Checked<> RangeExecution::ForEachAfterWrites(const wire::KeyRange& range, bool with_values,
                                             const Visit& visit) {
  const bool is_named = one_transaction_ && !range.has_last();
  const StagedWrite* const staged = is_named ? staged_.Find(range.first()) : nullptr;
  if (staged == nullptr) return staged_.ForEach(reader_, range, with_values, std::cref(visit));
  QUORATE_RETURN_IF_ERROR(Revisit(range.first(), *staged));
  if (staged->head) visit(range.first(), *staged->head, staged->value());
  return {};
}

Checked<> RangeExecution::Change(const wire::RangePut& put, StagedWrite& key,
                                 wire::RangeOperationResult& result) {
  result.set_count(key.head && !blind_ ? 1 : 0);
  std::optional<Record> replaced;
  if (key.head && put.return_previous())
    replaced = Record{*key.head, std::string(key.value().text())};
  QUORATE_RETURN_IF_ERROR(StageRangePut(put, context_, key, result));
  return replaced ? AddItem(put.key(), *std::move(replaced), result) : Checked<>();
}

// Returns false if the deletions exceed a limit that max_deleted_bytes sets.
bool RangeExecution::CountDeletion(std::string_view key, ValueView value) {
  deleted_.AddRecord(key.size() + value.size());
  deleted_key_bytes_ += key.size() + wire::kBytesPerDeletedKey;
  const bool limits_keys = large_deletes_ && deleted_.has_limit();
  return deleted_.fits() && (!limits_keys || deleted_key_bytes_ <= wire::kMaxDeletedKeyBytes);
}

Checked<> RangeExecution::Run(const wire::RangeDelete& deletion,
                              wire::RangeOperationResult& result) {
  // In earlier feature versions, only an update lets a delete meet a put.
  const bool merges = one_transaction_ ? staged_.MayHavePutIn(deletion.range()) : has_updates_;
  Checked<> added;
  const auto stage = [&](std::string_view key, const RecordHead& head, ValueView value) {
    if (!added) return false;
    QUORATE_INJECTED_BUG(kPartialRangeDelete) {
      if (deleted_.has_limit() && result.count() == wire::kMaxDeleteRangeKeys) return false;
    }
    StagedWrite* const staged = merges ? staged_.Find(key) : nullptr;
    // An earlier delete may have covered the key too.
    if (staged == nullptr && !staged_.AddDeletion(key, head, value)) return true;
    result.set_count(result.count() + 1);
    if (!CountDeletion(key, value)) {
      added = Checked<>(Refuse(Outcome::kResultTooLarge));
    } else if (deletion.return_previous()) {
      added = AddItem(std::string(key), {head, std::string(value.text())}, result);
    }
    if (staged != nullptr) staged->head.reset();
    if (staged != nullptr && one_transaction_) staged_.MoveToEnd(*staged);
    return added.has_value();
  };
  const bool with_values = deletion.return_previous();
  context_.visits.set_exempts_values(large_deletes_ && !with_values);
  QUORATE_RETURN_IF_ERROR(merges
                              ? ForEachAfterWrites(deletion.range(), with_values, stage)
                              : reader_.ForEach(deletion.range(), with_values, std::cref(stage)));
  context_.visits.set_exempts_values(false);
  return added;
}

Checked<> RangeExecution::Select(const wire::RangeRead& read, RangeSelector& selector) {
  const bool with_values = ScansValues(read);
  bool lacks_version = false;
  const auto add = [&](std::string_view key, const RecordHead& head, ValueView value) {
    lacks_version = lacks_version || (UsesVersionOf(read, head) && !history_.Covers(key));
    const bool postpones = !with_values && value.size() > kMaxUnpaidValueBytes &&
                           (read.as_of() != 0 || staged_.Find(key) == nullptr);
    selector.Add(key, head, postpones ? ValueView({}, value.size()) : value);
  };
  if (read.as_of() == 0) {
    QUORATE_RETURN_IF_ERROR(ForEachAfterWrites(read.range(), with_values, add));
    if (lacks_version && known_versions_) return Refuse(Outcome::kNoHistory);
    return {};
  }
  return reader_.ForEachAsOf(read.range(), read.as_of(), with_values, [&](const PastKey& past) {
    if (past.head) add(past.key, *past.head, {past.value, past.value_bytes});
    return true;
  });
}

Checked<> RangeExecution::Run(const wire::RangeRead& read, wire::RangeOperationResult& result) {
  RangeSelector selector(read);
  const auto select = [&] { return Select(read, selector); };
  const bool is_visit = !ScansValues(read);
  QUORATE_RETURN_IF_ERROR(is_visit ? context_.pricer.Visit(/*with_values=*/false, select)
                                   : select());
  RangeSelection selection = std::move(selector).Finish();
  if (is_visit) QUORATE_RETURN_IF_ERROR(context_.pricer.PayForReturned(selection));
  QUORATE_RETURN_IF_ERROR(ReadSelectedValues(context_.keys, read, selection));
  result.set_count(selection.count);
  result.set_more(selection.more);
  for (RangeSelection::Item& item : selection.items) {
    QUORATE_RETURN_IF_ERROR(AddItem(std::move(item.key), std::move(item.record), result));
  }
  return {};
}

Checked<> RangeExecution::AddItem(std::string key, Record record,
                                  wire::RangeOperationResult& result) {
  size_.Add(key, record.value);
  if (!size_.fits() || item_bytes_ > wire::kMaxRangeResultBytes) return {};
  wire::ScanPage::Item& item = *result.add_items();
  item.set_mod_index(record.mod_index);
  if (history_.Covers(key)) {
    item.set_create_index(record.create_index);
    item.set_version(record.version);
  }
  if (record.deadline_us != 0) {
    const std::uint64_t clock_us = context_.clock_us;
    item.set_ttl_us(std::max(record.deadline_us, clock_us + wire::kMinKeyTtlUs) - clock_us);
  }
  item.set_attached(record.owner != 0);
  item.set_lease(record.lease);
  item.set_key(std::move(key));
  if (!record.value.empty()) item.set_value(std::move(record.value));
  item_bytes_ += item.ByteSizeLong();
  return size_.has_limit() ? Checked<>() : CheckResultSize(item_bytes_);
}

// A result that lacks any item exceeds one of the two limits.
Checked<> RangeExecution::CheckLimits(const wire::RangeTransactionResult& result) const {
  QUORATE_RETURN_IF_ERROR(size_.Check());
  QUORATE_RETURN_IF_ERROR(CheckResultSize(item_bytes_));
  return CheckResultSize(result.ByteSizeLong());
}

void RangeExecution::Commit(std::string_view key, const StagedWrite& write) const {
  if (write.previous) context_.RemoveIndexRows(key, write.previous->head);
  const SharedRecord* const previous = write.whole_previous();
  if (write.head) {
    context_.Write(key, *write.head, write.value().text(), previous);
  } else if (previous != nullptr) {
    context_.keys.DeleteRecord(key, *previous);
  } else if (write.previous) {
    context_.keys.Delete(key);
  }
}

// Watchers see the keys in the order of their last changes, or before feature::kOneTransaction, of
// their first writes.
void RangeExecution::Commit() {
  const auto commit = [this](std::string_view key, const StagedWrite& write) {
    Commit(key, write);
  };
  staged_.Consume(commit, [this](std::string_view key, const SharedRecord& deleted) {
    context_.RemoveIndexRows(key, deleted.head);
    context_.keys.DeleteRecord(key, deleted);
  });
}

// Imports spend much of their time in the ordered map of StagedWrites, which these puts do not
// need. Their result has no items, so it exceeds no limit.
Checked<> RangeExecution::ApplyDistinctPuts(const wire::RangeTransaction& transaction,
                                            wire::RangeTransactionResult& result) {
  std::vector<StagedWrite> writes;
  writes.reserve(static_cast<std::size_t>(transaction.then_size()));
  for (const wire::RangeOperation& operation : transaction.then()) {
    const wire::RangePut& put = operation.put();
    StagedWrite& write = writes.emplace_back();
    if (history_.Covers(put.key())) {
      Checked<std::optional<SharedRecord>> found = ReadReplaced(put);
      if (!found) return Forward(found);
      write.previous = *std::move(found);
    }
    write.new_value = put.value();
    write.head = NextVersion(
        {.mod_index = context_.index, .deadline_us = context_.DeadlineFor(put.ttl_us())},
        write.previous ? &write.previous->head : nullptr);
    if (context_.visits.bytes() > context_.limits.visited_bytes) write.ReleasePrevious();
  }
  result.set_succeeded(true);
  result.mutable_results()->Reserve(transaction.then_size());
  for (int at = 0; StagedWrite& write : writes) {
    Commit(transaction.then(at++).put().key(), write);
    write.previous.reset();
    result.add_results();
  }
  return {};
}

// Two keys with the same hash count as equal, which only makes their transaction slower.
bool HasDistinctPuts(const wire::RangeTransaction& transaction) {
  std::vector<std::size_t> hashes;
  hashes.reserve(static_cast<std::size_t>(transaction.then_size()));
  for (const wire::RangeOperation& operation : transaction.then()) {
    hashes.push_back(std::hash<std::string>()(operation.put().key()));
  }
  std::sort(hashes.begin(), hashes.end());
  return std::adjacent_find(hashes.begin(), hashes.end()) == hashes.end();
}

bool IsSupported(const wire::RangeTransaction& transaction, Features features) {
  if (!features.Has(feature::kRecordDigests) && ComparesDigest(transaction)) return false;
  if (features.Has(feature::kOneTransaction)) return true;
  return !transaction.blind() && transaction.max_deleted_bytes() == 0 &&
         !wire::HasDuplicateKey(transaction) &&
         (features.Has(feature::kRangeUpdates) || !NeedsRangeUpdates(transaction));
}

}  // namespace

Checked<> ExecuteRangeTransaction(const wire::RangeTransaction& transaction,
                                  const MutationContext& context, const HistoryStatus& history,
                                  wire::RangeTransactionResult& result) {
  if (!ValidateShape(transaction) || !IsSupported(transaction, context.features)) {
    return Refuse(Outcome::kRejected);
  }
  if (context.features.Has(feature::kOneTransaction) && NamesFewKeys(transaction)) {
    context.visits.ExemptNamedKeys();
  }
  RangeExecution execution(context, history, transaction);
  if (transaction.blind() && HasDistinctPuts(transaction)) {
    return execution.ApplyDistinctPuts(transaction, result);
  }
  QUORATE_RETURN_IF_ERROR(execution.Run(transaction, result));
  QUORATE_RETURN_IF_ERROR(execution.CheckLimits(result));
  execution.Commit();
  return {};
}

}  // namespace quorate::storage
