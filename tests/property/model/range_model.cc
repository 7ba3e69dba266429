#include "tests/property/model/range_model.h"

#include <algorithm>
#include <charconv>
#include <compare>
#include <utility>
#include <vector>

#include "client/proto/limits.h"
#include "tests/property/model/digest_model.h"
#include "tests/property/model/result_limit_model.h"

namespace quorate::property {
namespace {

using storage::Outcome;
using Branch = google::protobuf::RepeatedPtrField<wire::RangeOperation>;
using KeyAndRecord = std::pair<std::string, ModelRecord>;

bool IsValidRange(const wire::KeyRange& range) {
  if (!range.has_last())
    return !range.first().empty() && range.first().size() <= wire::kMaxKeyBytes;
  return std::max(range.first().size(), range.last().size()) <= wire::kMaxKeyBytes + 1;
}

bool IsValidCompare(const wire::RangeCompare& compare) {
  if (compare.target_case() == wire::RangeCompare::TARGET_NOT_SET) return false;
  if (compare.has_unchanged_since() && compare.relation() != wire::Compare::EQUAL) return false;
  return wire::Compare::Relation_IsValid(compare.relation()) && IsValidRange(compare.range());
}

// An update may have only its own argument and `return_previous`.
bool IsValidUpdate(wire::RangePut put) {
  if (!wire::RangePut::Update_IsValid(put.update())) return false;
  if (put.update() == wire::RangePut::INCREMENT) put.clear_by();
  if (put.update() == wire::RangePut::APPEND) put.clear_value();
  if (put.update() == wire::RangePut::TOUCH) put.clear_ttl_us();
  put.clear_key();
  put.clear_update();
  put.clear_return_previous();
  return put.ByteSizeLong() == 0;
}

bool UsesVersion13(const wire::RangeTransaction& transaction) {
  const auto compares = [](const auto& one) { return one.has_number() || one.or_absent(); };
  const auto writes = [](const wire::RangeOperation& one) {
    return one.put().update() != wire::RangePut::NONE || one.put().attach() ||
           one.put().keep_expiry() || (one.has_transaction() && UsesVersion13(one.transaction()));
  };
  return std::any_of(transaction.compare().begin(), transaction.compare().end(), compares) ||
         std::any_of(transaction.then().begin(), transaction.then().end(), writes) ||
         std::any_of(transaction.otherwise().begin(), transaction.otherwise().end(), writes);
}

bool UsesDigest(const wire::RangeTransaction& transaction) {
  const auto nests = [](const wire::RangeOperation& one) { return UsesDigest(one.transaction()); };
  return std::ranges::any_of(transaction.compare(), &wire::RangeCompare::has_digest) ||
         std::ranges::any_of(transaction.then(), nests) ||
         std::ranges::any_of(transaction.otherwise(), nests);
}

bool IsValidPut(const wire::RangePut& put) {
  if (put.update() == wire::RangePut::NONE ? put.by() != 0 : !IsValidUpdate(put)) return false;
  const std::uint64_t ttl_us = put.ttl_us();
  if (ttl_us != 0 && (ttl_us < wire::kMinKeyTtlUs || ttl_us > wire::kMaxKeyTtlUs)) return false;
  if ((ttl_us != 0 || put.attach()) + (put.lease() != 0) + put.keep_lease() + put.keep_expiry() > 1)
    return false;
  if (put.keep_value() && !put.value().empty()) return false;
  return !put.key().empty() && put.key().size() <= wire::kMaxKeyBytes;
}

// The puts and deletes that an operation may execute.
void ListWrites(const wire::RangeOperation& operation,
                std::vector<const wire::RangeOperation*>& writes) {
  if (operation.put().update() != wire::RangePut::NONE) return;
  if (operation.has_put() || operation.has_delete_()) writes.push_back(&operation);
  for (const auto& nested : operation.transaction().then()) ListWrites(nested, writes);
  for (const auto& nested : operation.transaction().otherwise()) ListWrites(nested, writes);
}

bool Overwrites(const wire::RangeOperation& write, const wire::RangeOperation& put) {
  if (!put.has_put()) return false;
  return write.has_put() ? write.put().key() == put.put().key()
                         : InRange(write.delete_().range(), put.put().key());
}

bool WritesAKeyTwice(const Branch& branch) {
  std::vector<const wire::RangeOperation*> writes;
  for (const wire::RangeOperation& operation : branch) {
    const std::size_t earlier = writes.size();
    ListWrites(operation, writes);
    for (std::size_t i = 0; i < earlier; ++i) {
      for (std::size_t j = earlier; j < writes.size(); ++j) {
        if (Overwrites(*writes[i], *writes[j]) || Overwrites(*writes[j], *writes[i])) return true;
      }
    }
  }
  return false;
}

bool HasOnlyBarePuts(const wire::RangeTransaction& transaction) {
  const auto is_bare = [](wire::RangeOperation one) {
    if (!one.has_put()) return false;
    one.mutable_put()->clear_key();
    one.mutable_put()->clear_value();
    one.mutable_put()->clear_ttl_us();
    return one.put().ByteSizeLong() == 0;
  };
  return transaction.compare_size() + transaction.otherwise_size() == 0 &&
         std::all_of(transaction.then().begin(), transaction.then().end(), is_bare);
}

// Returns the number of parts, where a range or a look at the past counts as very many.
std::size_t NamedKeys(const wire::RangeTransaction& transaction) {
  constexpr std::size_t kMany = 1'000;
  std::size_t keys = 0;
  for (const wire::RangeCompare& one : transaction.compare()) {
    keys += one.range().has_last() || one.has_unchanged_since() ? kMany : 1;
  }
  for (const Branch* branch : {&transaction.then(), &transaction.otherwise()}) {
    for (const wire::RangeOperation& one : *branch) {
      const bool is_wide = one.delete_().range().has_last() || one.read().range().has_last() ||
                           one.read().as_of() != 0;
      keys += one.has_transaction() ? NamedKeys(one.transaction()) : is_wide ? kMany : 1;
    }
  }
  return keys;
}

// Adds the number of comparisons and operations to `parts`.
bool IsValidShape(const wire::RangeTransaction& transaction, bool has_version_23, std::size_t depth,
                  int& parts) {
  if (depth > wire::kMaxRangeTransactionDepth) return false;
  if (transaction.blind() && !(has_version_23 && depth == 1 && HasOnlyBarePuts(transaction))) {
    return false;
  }
  if (transaction.max_deleted_bytes() != 0 && !(has_version_23 && depth == 1)) return false;
  parts += transaction.compare_size() + transaction.then_size() + transaction.otherwise_size();
  const auto is_valid = [&](const wire::RangeOperation& one) {
    if (one.has_put()) return IsValidPut(one.put());
    if (one.has_delete_()) return IsValidRange(one.delete_().range());
    if (one.has_transaction())
      return IsValidShape(one.transaction(), has_version_23, depth + 1, parts);
    return one.has_read() && IsValidRange(one.read().range()) &&
           wire::RangeRead::SortBy_IsValid(one.read().sort_by());
  };
  for (const Branch* branch : {&transaction.then(), &transaction.otherwise()}) {
    if (!std::all_of(branch->begin(), branch->end(), is_valid)) return false;
    if (!has_version_23 && WritesAKeyTwice(*branch)) return false;
  }
  return std::all_of(transaction.compare().begin(), transaction.compare().end(), IsValidCompare);
}

bool HoldsFor(const wire::RangeCompare& compare, const ModelRecord& record) {
  const storage::RecordHead& head = record.head;
  const std::strong_ordering order =
      compare.has_mod_index()      ? head.mod_index <=> compare.mod_index()
      : compare.has_create_index() ? head.create_index <=> compare.create_index()
      : compare.has_version()      ? head.version <=> compare.version()
      : compare.has_lease()        ? head.lease <=> compare.lease()
                                   : record.value->compare(compare.value()) <=> 0;
  return Satisfies(order, compare.relation());
}

// Tries some of the numbers that an existing key may have.
bool DependsOnVersion(const wire::RangeCompare& compare) {
  const std::uint64_t given = compare.version() + compare.create_index();
  const auto holds = [&](std::uint64_t number) {
    return Satisfies(number <=> given, compare.relation());
  };
  return given > 1 || holds(1) != holds(2);
}

bool DependsOnVersion(const wire::RangeRead& read, raft::Index mod_index) {
  if (mod_index < read.min_mod_index()) return false;
  if (read.max_mod_index() != 0 && mod_index > read.max_mod_index()) return false;
  return read.min_create_index() > 1 || read.max_create_index() > 0 ||
         read.sort_by() == wire::RangeRead::VERSION ||
         read.sort_by() == wire::RangeRead::CREATE_INDEX;
}

bool IsFilteredOut(const wire::RangeRead& read, const storage::RecordHead& head) {
  const auto outside = [](std::uint64_t index, std::uint64_t min, std::uint64_t max) {
    return index < min || (max != 0 && index > max);
  };
  return outside(head.mod_index, read.min_mod_index(), read.max_mod_index()) ||
         outside(head.create_index, read.min_create_index(), read.max_create_index());
}

bool SortsBefore(wire::RangeRead::SortBy field, const KeyAndRecord& one,
                 const KeyAndRecord& other) {
  const storage::RecordHead& a = one.second.head;
  const storage::RecordHead& b = other.second.head;
  if (field == wire::RangeRead::VERSION) return a.version < b.version;
  if (field == wire::RangeRead::CREATE_INDEX) return a.create_index < b.create_index;
  if (field == wire::RangeRead::MOD_INDEX) return a.mod_index < b.mod_index;
  if (field == wire::RangeRead::VALUE) return *one.second.value < *other.second.value;
  return one.first < other.first;
}

// Ends the execution, and discards its changes.
struct Refused {
  Outcome outcome = Outcome::kRejected;
  std::uint64_t have = 0;
};

std::int64_t NumberOf(const ModelRecord& record) {
  std::int64_t number = 0;
  const char* const end = record.value->data() + record.value->size();
  const auto [stop, error] = std::from_chars(record.value->data(), end, number);
  if (error != std::errc() || stop != end)
    throw Refused{Outcome::kNotANumber, record.head.mod_index};
  return number;
}

// `old` is null if the key is absent.
std::string ValueAfter(const wire::RangePut& put, const ModelRecord* old) {
  if (put.update() == wire::RangePut::INCREMENT) {
    std::int64_t sum = put.by();
    if (old != nullptr && __builtin_add_overflow(NumberOf(*old), put.by(), &sum)) {
      throw Refused{Outcome::kOutOfRange, old->head.mod_index};
    }
    return std::to_string(sum);
  }
  const bool appends = put.update() == wire::RangePut::APPEND;
  std::string value =
      (old != nullptr && (appends || put.keep_value()) ? *old->value : "") + put.value();
  if (appends && value.size() > wire::kMaxValueBytes)
    throw Refused{Outcome::kValueTooLarge, value.size()};
  return value;
}

class RangeExecutor {
 public:
  RangeExecutor(const WriteContext& context, const Keys& before, Keys& keys, bool limits_bytes)
      : context_(context), before_(before), keys_(keys), limits_bytes_(limits_bytes) {}

  void Run(const wire::RangeTransaction& transaction, wire::RangeTransactionResult& result) {
    if (transaction.max_deleted_bytes() != 0) {
      deletable_bytes_ = transaction.max_deleted_bytes();
      if (context_.has_large_deletes) deletable_key_bytes_ = wire::kMaxDeletedKeyBytes;
    }
    bool holds = true;
    for (const wire::RangeCompare& compare : transaction.compare()) {
      if (holds || compare.has_number()) holds = Holds(compare) && holds;
    }
    result.set_succeeded(holds);
    for (const wire::RangeOperation& one : holds ? transaction.then() : transaction.otherwise()) {
      wire::RangeOperationResult& part = *result.add_results();
      if (one.has_put()) Put(one.put(), part);
      if (transaction.blind()) part.clear_count();
      if (one.has_delete_()) Delete(one.delete_(), part);
      if (one.has_read()) Read(one.read(), part);
      if (one.has_transaction()) Run(one.transaction(), *part.mutable_transaction());
    }
  }

  void CheckItemBytes() const {
    if (item_bytes_ > wire::kMaxRangeResultBytes) {
      throw Refused{Outcome::kResultTooLarge, item_bytes_};
    }
  }

 private:
  bool Holds(const wire::RangeCompare& compare) {
    if (compare.has_unchanged_since()) {
      RequireHistory(compare.range(), compare.unchanged_since());
      return !context_.history.ChangedSince(compare.range(), compare.unchanged_since());
    }
    const std::vector<KeyAndRecord> records = Select(before_, compare.range());
    if (compare.has_count()) {
      return Satisfies(std::uint64_t{records.size()} <=> compare.count(), compare.relation());
    }
    if (compare.has_digest()) {
      std::uint64_t digest = 0;
      for (const KeyAndRecord& one : records) digest = DigestWith(digest, one.second.head);
      return Satisfies(digest <=> compare.digest(), compare.relation());
    }
    if (compare.has_number()) {
      const auto holds = [&](std::int64_t number) {
        return Satisfies(number <=> compare.number(), compare.relation());
      };
      if (records.empty()) return holds(0);
      return std::ranges::all_of(records,
                                 [&](const auto& one) { return holds(NumberOf(one.second)); });
    }
    if (records.empty()) return compare.has_value() ? compare.or_absent() : HoldsFor(compare, {});
    return std::ranges::all_of(records, [&](const auto& one) {
      if (DependsOnVersion(compare)) RequireVersion(one.first);
      return HoldsFor(compare, one.second);
    });
  }

  void Put(const wire::RangePut& put, wire::RangeOperationResult& result) {
    wire::KeyRange key;
    key.set_first(put.key());
    const std::vector<KeyAndRecord> old = Select(keys_, key);
    const bool found = !old.empty();
    if (put.attach() && context_.session == 0) throw Refused{Outcome::kRejected};
    if (!found && (put.keep_value() || put.keep_lease())) throw Refused{Outcome::kKeyNotFound};
    if (const Outcome attach = context_.CheckAttach(put.lease(), put.key());
        attach != Outcome::kDone) {
      throw Refused{attach, attach == Outcome::kLeaseNotFound ? put.lease() : 0};
    }
    result.set_count(found ? 1 : 0);
    Store(put, found ? &old.front().second : nullptr);
    if (put.update() == wire::RangePut::INCREMENT) result.set_number(NumberOf(keys_[put.key()]));
    if (found && put.return_previous()) AddItem(old.front(), /*with_value=*/true, result);
  }

  void Store(const wire::RangePut& put, const ModelRecord* old) {
    const std::uint64_t deadline_us = put.ttl_us() == 0 ? 0 : context_.clock_us + put.ttl_us();
    if (put.update() == wire::RangePut::TOUCH) {
      if (old != nullptr) (keys_[put.key()] = *old).head.deadline_us = deadline_us;
      return;
    }
    const bool keeps =
        old != nullptr && (put.keep_expiry() || put.update() != wire::RangePut::NONE);
    const bool keeps_lease = old != nullptr && (keeps || put.keep_lease());
    const std::uint64_t kept_owner = keeps_lease && context_.has_version_23 ? old->head.owner : 0;
    const storage::RecordHead head{.mod_index = context_.index,
                                   .owner = put.attach() ? context_.session : kept_owner,
                                   .deadline_us = keeps ? old->head.deadline_us : deadline_us,
                                   .lease = keeps_lease ? old->head.lease : put.lease()};
    keys_[put.key()] = {context_.history.Counted(put.key(), head),
                        std::make_shared<const std::string>(ValueAfter(put, old))};
  }

  void Delete(const wire::RangeDelete& remove, wire::RangeOperationResult& result) {
    const bool counts_values = remove.return_previous() || !context_.has_large_deletes;
    for (const KeyAndRecord& one : Select(keys_, remove.range(), counts_values)) {
      result.set_count(result.count() + 1);
      const std::size_t bytes =
          one.first.size() + one.second.value->size() + wire::kResultBytesPerRecord;
      const std::size_t key_bytes = one.first.size() + wire::kBytesPerDeletedKey;
      if (bytes > deletable_bytes_ || key_bytes > deletable_key_bytes_) {
        throw Refused{Outcome::kResultTooLarge};
      }
      deletable_bytes_ -= bytes;
      deletable_key_bytes_ -= key_bytes;
      if (remove.return_previous()) AddItem(one, /*with_value=*/true, result);
      keys_.erase(one.first);
    }
  }

  void Read(const wire::RangeRead& read, wire::RangeOperationResult& result) {
    if (read.as_of() != 0) RequireHistory(read.range(), read.as_of());
    std::vector<KeyAndRecord> records =
        read.as_of() == 0 ? Select(keys_, read.range())
                          : Select(context_.history.AsOf(read.as_of()), read.range());
    result.set_count(records.size());
    if (read.count_only()) return;
    for (const auto& [key, record] : records) {
      if (DependsOnVersion(read, record.head.mod_index)) RequireVersion(key);
    }
    std::erase_if(records, [&](const auto& one) { return IsFilteredOut(read, one.second.head); });
    std::stable_sort(records.begin(), records.end(), [&](const auto& one, const auto& other) {
      return read.descending() ? SortsBefore(read.sort_by(), other, one)
                               : SortsBefore(read.sort_by(), one, other);
    });
    result.set_more(read.limit() != 0 && records.size() > read.limit());
    if (result.more()) records.resize(read.limit());
    for (const KeyAndRecord& one : records) AddItem(one, !read.keys_only(), result);
  }

  void RequireVersion(const std::string& key) const {
    if (context_.has_version_23 && !context_.history.Covers(key))
      throw Refused{Outcome::kNoHistory};
  }

  void RequireHistory(const wire::KeyRange& range, raft::Index index) const {
    const storage::HistoryStatus& status = context_.history.status();
    if (!status.enabled || !IsUnder(range, status.prefix)) throw Refused{Outcome::kNoHistory};
    if (index >= context_.index) throw Refused{Outcome::kFutureIndex, context_.index - 1};
    if (index < status.floor) throw Refused{Outcome::kCompacted, status.floor};
  }

  // The visits are exact only for reads of the present. No other generated transaction comes near
  // the limits.
  std::vector<KeyAndRecord> Select(const Keys& keys, const wire::KeyRange& range,
                                   bool counts_values = true) {
    std::vector<KeyAndRecord> records;
    for (const auto& [key, record] : keys) {
      if (!InRange(range, key)) continue;
      storage::RecordHead& head = records.emplace_back(key, record).second.head;
      if (context_.has_bounded_work && !context_.history.Covers(key)) {
        head.create_index = head.mod_index;
        head.version = 1;
      }
      if (limits_bytes_) visited_bytes_ += key.size() + (counts_values ? record.value->size() : 0);
    }
    visited_keys_ += records.size();
    if (visited_keys_ > wire::kMaxVisitedKeys || visited_bytes_ > wire::kMaxVisitedBytes) {
      throw Refused{Outcome::kTooMuchVisited};
    }
    return records;
  }

  void AddItem(const KeyAndRecord& one, bool with_value, wire::RangeOperationResult& result) {
    const storage::RecordHead& head = one.second.head;
    wire::ScanPage::Item& item = *result.add_items();
    item.set_key(one.first);
    if (with_value) item.set_value(*one.second.value);
    item.set_mod_index(head.mod_index);
    item.set_attached(head.owner != 0);
    item.set_lease(head.lease);
    if (head.deadline_us != 0) {
      const std::uint64_t soonest = context_.clock_us + wire::kMinKeyTtlUs;
      item.set_ttl_us(std::max(head.deadline_us, soonest) - context_.clock_us);
    }
    if (context_.history.Covers(one.first)) {
      item.set_create_index(head.create_index);
      item.set_version(head.version);
    }
    if (item_bytes_ <= wire::kMaxRangeResultBytes) item_bytes_ += item.ByteSizeLong();
    if (context_.max_result_bytes == 0) CheckItemBytes();
  }

  const WriteContext& context_;
  const Keys& before_;
  Keys& keys_;
  const bool limits_bytes_;
  std::uint64_t visited_keys_ = 0;
  std::uint64_t visited_bytes_ = 0;
  std::uint64_t item_bytes_ = 0;
  std::uint64_t deletable_bytes_ = UINT64_MAX;
  std::uint64_t deletable_key_bytes_ = UINT64_MAX;
};

}  // namespace

void ExecuteOnRanges(const wire::RangeTransaction& transaction, const WriteContext& context,
                     Keys& keys, storage::Applied& answer) {
  try {
    int parts = 0;
    if (!IsValidShape(transaction, context.has_version_23, 1, parts) ||
        (!context.has_range_updates && UsesVersion13(transaction)) ||
        (!context.has_digests && UsesDigest(transaction)) ||
        std::cmp_greater(parts, wire::kMaxRangeTransactionParts) ||
        transaction.ByteSizeLong() > wire::kMaxRangeTransactionBytes) {
      throw Refused{Outcome::kRejected};
    }
    Keys changed = keys;
    wire::WriteResult result;
    RangeExecutor executor(context, keys, changed,
                           !context.has_version_23 || NamedKeys(transaction) > 128);
    executor.Run(transaction, *result.mutable_range_transaction());
    const std::uint64_t returned = ReturnedBytes(result.range_transaction());
    if (ExceedsResultLimit(returned, context.max_result_bytes)) {
      throw Refused{Outcome::kResultLimit, returned};
    }
    executor.CheckItemBytes();
    const std::size_t bytes = result.range_transaction().ByteSizeLong();
    if (bytes > wire::kMaxRangeResultBytes) throw Refused{Outcome::kResultTooLarge, bytes};
    answer.result = result.SerializeAsString();
    keys = std::move(changed);
  } catch (const Refused& refused) {
    answer.outcome = refused.outcome;
    answer.have = refused.have;
  }
}

}  // namespace quorate::property
