// The asynchronous calls for history, snapshots, range transactions and Transact. client.h
// describes the calls, and async_calls.h the rules for their completion tokens.
#pragma once

#include <cstdint>
#include <utility>

#include "quorate/async_calls.h"
#include "quorate/history.h"
#include "quorate/range_transaction.h"
#include "quorate/snapshot.h"
#include "quorate/transact.h"

namespace quorate {

class AsyncHistoryCalls : public AsyncCalls {
 public:
  template <typename CompletionToken>
  auto AsyncEnableHistory(const HistoryOptions& history, const CallOptions& o,
                          CompletionToken&& token) {
    return Initiate<HistoryReply>(MakeEnableHistory(history, o),
                                  std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncDisableHistory(const CallOptions& o, CompletionToken&& token) {
    return Initiate<HistoryReply>(MakeDisableHistory(o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncCompactHistory(std::uint64_t revision, const CallOptions& o, CompletionToken&& token) {
    return Initiate<HistoryReply>(MakeCompactHistory(revision, o),
                                  std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncCompactHistory(const Token& floor, const CallOptions& o, CompletionToken&& token) {
    return Initiate<HistoryReply>(MakeCompactHistory(floor, o),
                                  std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncReadHistory(const ReadOptions& o, CompletionToken&& token) {
    return Initiate<HistoryPage>(MakeReadHistory(o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncListVersions(const VersionQuery& query, const ReadOptions& o, CompletionToken&& token) {
    return Initiate<HistoryPage>(MakeListVersions(query, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  [[nodiscard]] auto AsyncSnapshot(const Level& level, const CallOptions& o,
                                   CompletionToken&& token) {
    return Initiate<SnapshotReader>(MakeSnapshotReader(level, o),
                                    std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncExecuteRange(const RangeTransaction& transaction, const WriteOptions& o,
                         CompletionToken&& token) {
    return Initiate<RangeTransactionReply>(MakeRangeTransaction(transaction, o),
                                           std::forward<CompletionToken>(token));
  }
  // `function` runs on the loop's thread, so its reads cannot wait. A read whose answer has not
  // arrived fails with kNotNow. The client then fetches the answer, and runs the function again on
  // the same snapshot. The function must therefore repeat its reads when given the same answers.
  template <typename CompletionToken>
  auto AsyncTransact(const TransactFunction& function, const TransactOptions& o,
                     CompletionToken&& token) {
    return Initiate<TransactReply>(MakeTransact(function, o), std::forward<CompletionToken>(token));
  }

  // The same calls with default options.

  template <typename CompletionToken>
  auto AsyncEnableHistory(const HistoryOptions& history, CompletionToken&& token) {
    return AsyncEnableHistory(history, CallOptions(), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncDisableHistory(CompletionToken&& token) {
    return AsyncDisableHistory(CallOptions(), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncCompactHistory(std::uint64_t revision, CompletionToken&& token) {
    return AsyncCompactHistory(revision, CallOptions(), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncCompactHistory(const Token& floor, CompletionToken&& token) {
    return AsyncCompactHistory(floor, CallOptions(), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncReadHistory(CompletionToken&& token) {
    return AsyncReadHistory(ReadOptions(), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncListVersions(const VersionQuery& query, CompletionToken&& token) {
    return AsyncListVersions(query, ReadOptions(), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  [[nodiscard]] auto AsyncSnapshot(const Level& level, CompletionToken&& token) {
    return AsyncSnapshot(level, CallOptions(), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncExecuteRange(const RangeTransaction& transaction, CompletionToken&& token) {
    return AsyncExecuteRange(transaction, WriteOptions(), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncTransact(const TransactFunction& function, CompletionToken&& token) {
    return AsyncTransact(function, TransactOptions(), std::forward<CompletionToken>(token));
  }

 protected:
  using AsyncCalls::AsyncCalls;
  ~AsyncHistoryCalls() = default;

  static internal::CallPtr MakeEnableHistory(const HistoryOptions& history, const CallOptions& o);
  static internal::CallPtr MakeDisableHistory(const CallOptions& o);
  static internal::CallPtr MakeCompactHistory(std::uint64_t revision, const CallOptions& o);
  static internal::CallPtr MakeCompactHistory(const Token& floor, const CallOptions& o);
  static internal::CallPtr MakeReadHistory(const ReadOptions& o);
  static internal::CallPtr MakeListVersions(const VersionQuery& query, const ReadOptions& o);
  static internal::CallPtr MakeRangeTransaction(const RangeTransaction& transaction,
                                                const WriteOptions& o);
  internal::ComposedOperationPtr<SnapshotReader> MakeSnapshotReader(const Level& level,
                                                                    const CallOptions& o) const;
  // With `blocking`, the function's reads wait for their answers.
  internal::ComposedOperationPtr<TransactReply> MakeTransact(const TransactFunction& function,
                                                             const TransactOptions& o,
                                                             bool blocking = false) const;
};

}  // namespace quorate
