// Client::Transact runs a function as a serializable transaction. The keys that it reads must have
// history (history.h). See docs/concepts/transactions.md.
//
//   const auto moved = client.Transact([](quorate::Txn& txn) {
//     const auto job = txn.Scan(quorate::Range::Prefix("queue/"), {.limit = 1});
//     if (!job || job->empty()) return;
//     txn.Delete(job->front().key);
//     txn.Put("running", job->front().value);
//   });
//
// All reads see one snapshot, and the function's own writes. The writes are buffered, and committed
// at one revision if no key or range that was read has changed since the snapshot. Otherwise the
// function runs again, so it should have no side effects.
//
// Touch() causes a conflict only if the function has looked at that key's `ttl` (key_ttl.h).
#pragma once

#include <chrono>
#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "quorate/callback.h"
#include "quorate/keys_arg.h"
#include "quorate/options.h"
#include "quorate/read.h"
#include "quorate/result.h"
#include "quorate/session.h"
#include "quorate/string_arg.h"
#include "quorate/token.h"

namespace quorate {

namespace internal {
class TxnAttempt;
}

struct TxnScanOptions {
  // 0: none. If the scan reaches the limit, changes after its last key cause no conflict.
  std::uint64_t limit = 0;
  bool keys_only = false;

  TxnScanOptions& Limit(std::uint64_t value) { return limit = value, *this; }
  TxnScanOptions& KeysOnly(bool value = true) { return keys_only = value, *this; }
};

// Without any of these, a put makes its key permanent.
struct TxnPutOptions {
  std::chrono::milliseconds ttl{0};  // these two are as in WriteOptions
  std::uint64_t lease = 0;
  // The key keeps the remaining TTL, the lease and the session that it has at the commit.
  bool keep_expiry = false;

  TxnPutOptions& Ttl(std::chrono::milliseconds value) { return ttl = value, *this; }
  TxnPutOptions& Lease(std::uint64_t value) { return lease = value, *this; }
  TxnPutOptions& KeepExpiry(bool value = true) { return keep_expiry = value, *this; }
};

// One run of a transaction's function. It is valid only during that run, and not thread-safe.
//
// If a read fails, the function should return, or throw as Result::value() does. That run never
// commits: Transact() runs the function again or returns the read's error.
class Txn {
 public:
  explicit Txn(internal::TxnAttempt& attempt) : attempt_(attempt) {}
  Txn(const Txn&) = delete;
  Txn& operator=(const Txn&) = delete;

  // A value that this transaction wrote has revision 0. Replies have no certificate.
  Result<GetReply> Get(StringViewArg key);
  // Returns the keys that exist, in the order asked. The limits are those of Client::MultiGet().
  Result<std::vector<Item>> MultiGet(const KeysArg& keys);
  // Returns the items in key order. A later insert into the range is a conflict.
  Result<std::vector<Item>> Scan(const Range& range, const TxnScanOptions& o = {});

  // An invalid argument fails the transaction.
  void Put(StringViewArg key, StringViewArg value, const TxnPutOptions& o = {});
  // As Client::Increment(). It causes no conflict, unless the transaction also reads the key.
  // The key keeps its TTL, its lease and its session.
  void Increment(StringViewArg key, std::int64_t by);
  void Delete(StringViewArg key);
  void DeleteRange(const Range& range);
  // Ends the transaction without writing anything, once the function returns.
  void Abort();

  const Token& snapshot() const;

 private:
  internal::TxnAttempt& attempt_;
};

// A function of a Txn&. It must return void, so that `return false` is not mistaken for Abort().
class TransactFunction {
 public:
  template <std::invocable<Txn&> Function>
  TransactFunction(Function function)  // NOLINT(google-explicit-constructor)
      : function_(std::move(function)) {
    static_assert(std::is_void_v<std::invoke_result_t<Function&, Txn&>>,
                  "a transaction's function returns void: call txn.Abort() to discard its writes");
  }

  void operator()(Txn& txn) const { function_(txn); }

 private:
  Callback<void(Txn&)> function_;
};

struct TransactOptions {
  std::chrono::milliseconds timeout{10'000};  // for all attempts together; 0: Options::timeout
  // With a session, a commit whose reply was lost is resent and its outcome becomes known.
  quorate::Session session{};
  int max_attempts = 0;  // 0: as many as fit into the timeout
  quorate::Cancellation cancellation{};
  std::string traceparent{};  // as in CallOptions
  // At most 255 bytes. For an hour after a commit with this key, every Transact() of this user with
  // the same key applies nothing and reports that commit, whatever its function would do. Only a
  // commit uses the key up. After an error, see Error::earlier_call_unknown.
  std::string idempotency_key{};

  TransactOptions& Timeout(std::chrono::milliseconds value) { return timeout = value, *this; }
  TransactOptions& Session(const quorate::Session& value) { return session = value, *this; }
  TransactOptions& MaxAttempts(int value) { return max_attempts = value, *this; }
  TransactOptions& Cancellation(const quorate::Cancellation& value) {
    return cancellation = value, *this;
  }
  TransactOptions& Traceparent(std::string_view value) { return traceparent = value, *this; }
  TransactOptions& IdempotencyKey(StringViewArg value) { return idempotency_key = value, *this; }
};

struct TransactReply {
  bool committed = false;      // false if the function aborted, or wrote nothing
  std::uint64_t revision = 0;  // of the commit, or of the snapshot if there was no commit
  int attempts = 0;            // the number of snapshots that the function ran on
  Token token{};               // of `revision`
  Token snapshot{};            // the state that the last attempt read
  // The idempotency key already had this commit. It may be that of another call, so discard what
  // the function has computed, if it ran at all. `snapshot` is empty.
  bool repeated = false;
};

}  // namespace quorate
