// A range transaction compares, reads and writes keys and whole ranges, and can be nested. It is a
// single log entry. It also takes every Compare and Change of write.h, with the same meaning. See
// docs/concepts/transactions.md.
//
//   const Range jobs = Range::Prefix("jobs/");
//   RangeTransaction t;
//   t.When(lock.Held())
//       .When(RangeCompare::Count(jobs, Relation::kLess, 100))
//       .Then(Change::Put("jobs/42", "new"))
//       .Then(Change::Increment("added", 1))
//       .Otherwise(RangeRead{jobs}.Limit(10));
//   const auto reply = client.ExecuteRange(t);
//
// The limits are 4,096 comparisons and operations, 16 levels, 1.5 MiB of request, 1,920 KiB of
// results, and 100,000 keys or 64 MiB visited. Beyond them, the error is kTooLarge.
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "quorate/read.h"
#include "quorate/string_arg.h"
#include "quorate/write.h"

namespace quorate {

// One key, or a Range.
struct KeyOrRange {
  KeyOrRange() = default;
  // NOLINTBEGIN(google-explicit-constructor): callers pass a key or a Range directly
  KeyOrRange(std::string key) : first(std::move(key)) {}
  KeyOrRange(std::string_view key) : first(key) {}
  KeyOrRange(const char* key) : first(key) {}
  KeyOrRange(Range range) : first(std::move(range.first)), last(std::move(range.last)) {}
  // NOLINTEND(google-explicit-constructor)
  template <std::integral Number>
  KeyOrRange(Number) = delete;          // keys are strings: use std::to_string()
  KeyOrRange(std::nullptr_t) = delete;  // keys are strings

  std::string first{};
  std::optional<std::string> last{};  // as in Range; absent: only the key `first`
};

// A comparison must hold for every key in its range. An empty range compares as 0, and fails every
// comparison of values.
struct RangeCompare {
  enum class Target : std::uint8_t {
    kRevision,
    kCreateRevision,
    kVersion,
    kLease,
    kValue,
    kCount,
    kUnchangedSince,
    kDigest,  // of revisions and expiry times. Only Transact() can compute one
  };
  KeyOrRange keys{};
  Target target = Target::kRevision;
  Relation relation = Relation::kEqual;
  std::uint64_t number = 0;  // for all targets but kValue
  std::string value{};
  // A Compare sets these two, which apply to kValue.
  bool or_absent = false;                   // an empty range satisfies the comparison
  std::optional<std::int64_t> as_number{};  // in place of `value`, as in Compare::Number()

  static RangeCompare Revision(KeyOrRange keys, Relation relation, std::uint64_t revision) {
    return {std::move(keys), Target::kRevision, relation, revision};
  }
  // These two fail with kInvalid at a key without history, unless they only test whether it exists.
  // So does a read that sorts or filters by them. Revision() detects changes of any key.
  static RangeCompare CreateRevision(KeyOrRange keys, Relation relation, std::uint64_t revision) {
    return {std::move(keys), Target::kCreateRevision, relation, revision};
  }
  static RangeCompare Version(KeyOrRange keys, Relation relation, std::uint64_t version) {
    return {std::move(keys), Target::kVersion, relation, version};
  }
  static RangeCompare Lease(KeyOrRange keys, Relation relation, std::uint64_t lease) {
    return {std::move(keys), Target::kLease, relation, lease};
  }
  // As in etcd, it is false without a key, even for kNotEqual. Compare::Value() is true then.
  static RangeCompare Value(KeyOrRange keys, Relation relation, StringArg value) {
    return {std::move(keys), Target::kValue, relation, 0, std::move(value)};
  }
  // Compares the number of keys in the range.
  static RangeCompare Count(KeyOrRange keys, Relation relation, std::uint64_t count) {
    return {std::move(keys), Target::kCount, relation, count};
  }
  // No key in the range was put or deleted after `revision`. The range must have history.
  static RangeCompare UnchangedSince(KeyOrRange keys, std::uint64_t revision) {
    return {std::move(keys), Target::kUnchangedSince, Relation::kEqual, revision};
  }
  static RangeCompare Exists(KeyOrRange keys) {
    return Revision(std::move(keys), Relation::kGreater, 0);
  }
  static RangeCompare Missing(KeyOrRange keys) {
    return Revision(std::move(keys), Relation::kEqual, 0);
  }
};

struct RangePut {
  StringArg key{};
  StringArg value{};  // may exceed 1 MiB
  bool return_previous = false;
  std::uint64_t lease = 0;  // these two are as in WriteOptions
  std::chrono::milliseconds ttl{0};
  // Keep the key's current value, or its current lease or session. kKeyNotFound: the key is absent.
  bool keep_value = false;
  bool keep_lease = false;
  bool keep_expiry = false;  // keep the key's remaining TTL, lease and session, if it exists
  // A Change sets these three. An increment, an append or a touch takes only `return_previous`.
  Change::Kind kind = Change::Kind::kPut;
  std::int64_t by = 0;
  bool attach = false;

  RangePut& ReturnPrevious(bool on = true) { return return_previous = on, *this; }
  RangePut& Lease(std::uint64_t id) { return lease = id, *this; }
  RangePut& Ttl(std::chrono::milliseconds time) { return ttl = time, *this; }
  RangePut& KeepValue(bool on = true) { return keep_value = on, *this; }
  RangePut& KeepLease(bool on = true) { return keep_lease = on, *this; }
  RangePut& KeepExpiry(bool on = true) { return keep_expiry = on, *this; }
};

struct RangeDelete {
  KeyOrRange keys{};
  bool return_previous = false;

  RangeDelete& ReturnPrevious(bool value = true) { return return_previous = value, *this; }
};

enum class SortBy : std::uint8_t { kKey, kVersion, kCreateRevision, kRevision, kValue };

// Filters, then sorts, then applies the limit.
struct RangeRead {
  KeyOrRange keys{};
  std::uint64_t limit = 0;  // 0: none
  bool keys_only = false;
  bool count_only = false;
  quorate::SortBy sort_by = quorate::SortBy::kKey;  // ties are in ascending order of their keys
  bool descending = false;
  std::uint64_t min_revision = 0;  // these four filters are inclusive; 0: no bound
  std::uint64_t max_revision = 0;
  std::uint64_t min_create_revision = 0;
  std::uint64_t max_create_revision = 0;
  std::uint64_t as_of = 0;  // if not 0, reads this earlier revision. The range must have history

  RangeRead& Limit(std::uint64_t value) { return limit = value, *this; }
  RangeRead& KeysOnly(bool value = true) { return keys_only = value, *this; }
  RangeRead& CountOnly(bool value = true) { return count_only = value, *this; }
  RangeRead& SortBy(quorate::SortBy value) { return sort_by = value, *this; }
  RangeRead& Descending(bool value = true) { return descending = value, *this; }
  RangeRead& MinRevision(std::uint64_t value) { return min_revision = value, *this; }
  RangeRead& MaxRevision(std::uint64_t value) { return max_revision = value, *this; }
  RangeRead& MinCreateRevision(std::uint64_t value) { return min_create_revision = value, *this; }
  RangeRead& MaxCreateRevision(std::uint64_t value) { return max_create_revision = value, *this; }
  RangeRead& AsOf(std::uint64_t value) { return as_of = value, *this; }
};

struct RangeTransaction;

// A transaction as an operation of another one.
class NestedTransaction {
 public:
  NestedTransaction(RangeTransaction transaction);  // NOLINT(google-explicit-constructor)
  const RangeTransaction& get() const { return *transaction_; }

 private:
  std::shared_ptr<const RangeTransaction> transaction_;
};

// All comparisons, including nested ones, see the state before the transaction. Reads see the
// writes before them. If a branch writes a key several times, watchers see one change.
struct RangeTransaction {
  std::vector<RangeCompare> when{};
  std::vector<RangeOperation> then{};
  std::vector<RangeOperation> otherwise{};

  RangeTransaction& When(RangeCompare compare);
  RangeTransaction& Then(RangeOperation step);
  RangeTransaction& Otherwise(RangeOperation step);
};

// The result of one operation.
struct RangeResult {
  std::vector<Item> items{};  // of a read, or the replaced ones if return_previous was set
  // Read: the keys in the range, before the filters and the limit. Delete: the deleted keys. Any
  // other write: 1 if the key existed.
  std::uint64_t count = 0;
  bool more = false;       // read: the limit left items out
  bool succeeded = false;  // these two describe a nested transaction, as in RangeTransactionReply
  std::vector<RangeResult> results{};
  std::int64_t number = 0;  // increment: the sum
};

struct RangeTransactionReply {
  bool succeeded = false;              // true: `then` was executed. false: `otherwise` was
  std::vector<RangeResult> results{};  // one for each operation of that branch
  WriteReply write{};
};

}  // namespace quorate
