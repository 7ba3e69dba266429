// What writes take and what they answer. Each write is one entry of the log: atomic, with an
// index of its own, which is its revision.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "quorate/certificate.h"
#include "quorate/options.h"
#include "quorate/session.h"
#include "quorate/string_arg.h"
#include "quorate/token.h"

namespace quorate {

struct WriteOptions {
  // One deadline over queueing, dialling, retries and reply. Zero: Options::timeout.
  std::chrono::milliseconds timeout{0};
  // Exactly once: with a session, a write whose answer was lost is asked again until the deadline,
  // and executed once. Without, it is never sent twice once it may have arrived, and ends as
  // kUnknown.
  quorate::Session session{};
  // Put, CompareAndSet: the key is deleted when the session ends, unless a later put detaches it.
  // Needs a session.
  bool attach = false;
  bool return_previous = false;  // Put, Delete: the value before, in WriteReply::previous
  std::uint64_t node = 0;        // only this node is asked; it must lead
  std::string request_id{};      // for the nodes' logs; at most 64 bytes, the rest is cut
  quorate::Cancellation cancellation{};
  std::string traceparent{};  // as in CallOptions
  // Put, CompareAndSet: the key goes after so long, unless it is written again or touched before. 1
  // ms to ten years; zero: it stays. Never early, and soon (docs/concepts/ttl.md).
  std::chrono::milliseconds ttl{0};
  // Put, CompareAndSet: attaches the key to this lease, which excludes `attach` and `ttl`.
  // GrantLease: the id to grant; 0: the cluster chooses one.
  std::uint64_t lease = 0;
  // With Options::gateway: any number that tells the gateway's callers apart. When the leader
  // queues writes, the callers take turns.
  std::uint64_t caller = 0;
  // At most 255 bytes. For an hour, the same write with the same key receives the first result and
  // is not executed again, even if another process of this user sends it.
  // A keep-alive ignores it. After an error, see Error::earlier_call_unknown.
  std::string idempotency_key{};
  // For gateways, which reserve memory for a result. Each returned record counts as its key, its
  // value and 128 bytes. A larger result changes nothing, and fails with ErrorCause::kResultLimit
  // and its size in Error::have. 0: no limit.
  std::size_t max_result_bytes = 0;

  WriteOptions& Timeout(std::chrono::milliseconds value) { return timeout = value, *this; }
  WriteOptions& Session(const quorate::Session& value) { return session = value, *this; }
  WriteOptions& Attach(bool value = true) { return attach = value, *this; }
  WriteOptions& ReturnPrevious(bool value = true) { return return_previous = value, *this; }
  WriteOptions& Node(std::uint64_t value) { return node = value, *this; }
  WriteOptions& RequestId(std::string_view value) { return request_id = value, *this; }
  WriteOptions& Cancellation(const quorate::Cancellation& value) {
    return cancellation = value, *this;
  }
  WriteOptions& Traceparent(std::string_view value) { return traceparent = value, *this; }
  WriteOptions& Ttl(std::chrono::milliseconds value) { return ttl = value, *this; }
  WriteOptions& Lease(std::uint64_t value) { return lease = value, *this; }
  WriteOptions& Caller(std::uint64_t value) { return caller = value, *this; }
  WriteOptions& IdempotencyKey(StringViewArg value) { return idempotency_key = value, *this; }
};

// Whether a key existed before a write.
enum class Found : std::uint8_t { kNo, kYes, kUnknown };

struct WriteReply {
  std::uint64_t revision = 0;  // the index of this write
  // Always known for Delete, Increment, Append, CompareAndSet and Touch, and for a Put with
  // return_previous, a ttl or a lease. Any other Put does not read its key, and may not know.
  Found found = Found::kUnknown;
  std::optional<std::string> previous{};  // return_previous, if there was a value
  std::uint64_t previous_revision = 0;
  std::int64_t number = 0;  // Increment: the sum
  // The answer of an earlier attempt of the same write; it was not executed again.
  bool repeated = false;
  Certificate certificate{};
  Token token{};  // reads that include it see this write
};

// Compare and set.

struct Absent {};
struct AtRevision {
  std::uint64_t revision = 0;
};
struct WithValue {
  StringViewArg value;
};
using Expectation = std::variant<Absent, AtRevision, WithValue>;

// Transactions.

//   Transaction t;
//   t.When(Compare::Number("alice", Relation::kGreater, 2))
//       .Then(Change::Increment("alice", -3)).Then(Change::Increment("bob", 3))
//       .Otherwise(Change::Get("alice"));
//
// The rules and limits are those of a RangeTransaction (range_transaction.h).
enum class Relation : std::uint8_t {
  kEqual,
  kNotEqual,
  kLess,
  kGreater,
  kLessOrEqual,
  kGreaterOrEqual,
};

// A Compare and a Change convert to these parts of a range transaction (range_transaction.h).
struct RangeCompare;
struct RangePut;
struct RangeDelete;
struct RangeRead;
class NestedTransaction;
using RangeOperation = std::variant<RangePut, RangeDelete, RangeRead, NestedTransaction>;

struct Compare {
  struct Integer {
    std::int64_t value = 0;
  };
  std::string key;
  Relation relation = Relation::kEqual;
  // A revision (an absent key has 0), a value, or a number.
  std::variant<std::uint64_t, std::string, Integer> with;

  static Compare Revision(StringArg key, Relation relation, std::uint64_t revision);
  static Compare Value(StringArg key, Relation relation, StringArg value);
  // The value read as Increment reads it: an absent key has 0, and one that holds no number fails
  // the transaction with kNotANumber.
  static Compare Number(StringArg key, Relation relation, std::int64_t number);
  static Compare Exists(StringArg key) { return Revision(std::move(key), Relation::kGreater, 0); }
  static Compare Missing(StringArg key) { return Revision(std::move(key), Relation::kEqual, 0); }

  operator RangeCompare() const;
};

struct Change {
  enum class Kind : std::uint8_t { kPut, kDelete, kIncrement, kAppend, kGet, kTouch };
  Kind kind = Kind::kGet;
  std::string key;
  std::string value{};  // put, append
  std::int64_t by = 0;  // increment
  bool attach = false;  // put: as in WriteOptions
  std::chrono::milliseconds ttl{0};  // put, touch: likewise
  std::uint64_t lease = 0;           // put: likewise

  Change& Ttl(std::chrono::milliseconds time) { return ttl = time, *this; }
  Change& Lease(std::uint64_t id) { return lease = id, *this; }

  static Change Put(StringArg key, StringArg value) {
    return {Kind::kPut, std::move(key), std::move(value)};
  }
  static Change Delete(StringArg key) { return {Kind::kDelete, std::move(key)}; }
  static Change Increment(StringArg key, std::int64_t by) {
    return {Kind::kIncrement, std::move(key), {}, by};
  }
  static Change Append(StringArg key, StringArg value) {
    return {Kind::kAppend, std::move(key), std::move(value)};
  }
  static Change Get(StringArg key) { return {Kind::kGet, std::move(key)}; }
  static Change Touch(StringArg key, std::chrono::milliseconds ttl) {
    return Change{Kind::kTouch, std::move(key)}.Ttl(ttl);
  }

  operator RangeOperation() const;
};

struct Transaction {
  std::vector<Compare> when{};
  std::vector<Change> then{};
  std::vector<Change> otherwise{};

  Transaction& When(Compare compare);
  Transaction& Then(Change change);
  Transaction& Otherwise(Change change);
};

struct ChangeResult {
  bool found = false;          // the key existed before
  std::string value{};         // get: the value; increment: the sum
  std::uint64_t revision = 0;  // get: of the value
};

struct TransactionReply {
  bool succeeded = false;  // the comparisons held: `then` was executed, else `otherwise`
  std::vector<ChangeResult> results{};  // of that branch, in order
  WriteReply write{};
};

// Range deletes.

struct DeleteRangeReply {
  std::uint64_t deleted = 0;
  std::string resume{};  // the first key that is left; empty: the range is done
  WriteReply write{};    // of the last step
  // More than one: the keys were deleted at several indexes, so readers may have seen a part.
  std::uint64_t steps = 1;
};

}  // namespace quorate
