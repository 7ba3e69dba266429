#include "jepsen/workload/forms/calls.h"

#include <algorithm>
#include <boost/asio/use_awaitable.hpp>
#include <cstdlib>
#include <variant>
#include <vector>

#include "jepsen/workload/forms/options.h"
#include "jepsen/workload/forms/transactions.h"

namespace quorate::workload {

using boost::asio::use_awaitable;

namespace {

constexpr double kInTransaction = 0.65;  // the share of single writes. Transactions have more forms

template <typename Reply>
Result<GetReply> ReplyForKey(const Result<Reply>& reply, const std::string& key) {
  if (!reply) return std::unexpected(reply.error());
  GetReply got;
  got.certificate = reply->certificate;
  const auto item = std::ranges::find(reply->items, key, &Item::key);
  if (item == reply->items.end()) return got;
  got.found = true;
  got.value = item->value;
  got.revision = item->revision;
  return got;
}

Compare ComparisonFor(const std::string& key, const Expectation& expect) {
  if (const auto* with = std::get_if<WithValue>(&expect)) {
    return Compare::Value(key, Relation::kEqual, std::string(with->value));
  }
  const auto* at = std::get_if<AtRevision>(&expect);
  return Compare::Revision(key, Relation::kEqual, at != nullptr ? at->revision : 0);
}

Error MismatchAt(std::uint64_t revision) {
  Error error;
  error.code = ErrorCode::kCompareFailed;
  error.detail = "the comparison of the transaction did not hold";
  error.have = revision;
  return error;
}

}  // namespace

CallForms::Call<GetReply> CallForms::Get(std::string key, ReadOptions options) {
  if (variety_.Of(0.2)) {
    std::vector<std::string> keys(1 + variety_.Below(3), key + "-absent");
    keys.at(variety_.Below(keys.size())) = key;
    const auto reply = co_await MultiGet(keys, options);
    co_return ReplyForKey(reply, key);
  }
  if (variety_.Of(0.25)) {
    const Range range = Range::Key(key);
    if (http_) {
      const auto all = co_await http_->Scan(range, options);
      co_return ReplyForKey(all, key);
    }
    ScanOptions scan = ChooseScanOptions(variety_, options, 1);
    scan.limit = variety_.Below(3);
    const auto page = co_await client_.AsyncScanAll(range, scan, use_awaitable);
    co_return ReplyForKey(page, key);
  }
  if (http_) co_return co_await http_->Get(key, options);
  co_return co_await client_.AsyncGet(key, options, use_awaitable);
}

CallForms::Call<MultiGetReply> CallForms::MultiGet(std::vector<std::string> keys,
                                                   ReadOptions options) {
  if (http_) co_return co_await http_->MultiGet(keys, options);
  co_return co_await client_.AsyncMultiGet(keys, options, use_awaitable);
}

CallForms::Call<WriteReply> CallForms::Apply(Change change, WriteOptions options) {
  if (options.return_previous || !variety_.Of(kInTransaction)) {
    co_return co_await ApplyAlone(change, options);
  }
  Transaction transaction;
  transaction.Then(std::move(change));
  auto reply = co_await Execute(transaction, options);
  if (!reply) co_return std::unexpected(reply.error());
  reply->write.found = reply->results.front().found ? Found::kYes : Found::kNo;
  reply->write.number = std::strtoll(reply->results.front().value.c_str(), nullptr, 10);
  co_return reply->write;
}

CallForms::Call<WriteReply> CallForms::ApplyAlone(Change change, WriteOptions options) {
  if (http_) co_return co_await http_->Apply(change, options);
  options.ttl = change.ttl;
  if (change.kind == Change::Kind::kPut) {
    co_return co_await client_.AsyncPut(change.key, change.value, options, use_awaitable);
  }
  if (change.kind == Change::Kind::kIncrement) {
    co_return co_await client_.AsyncIncrement(change.key, change.by, options, use_awaitable);
  }
  if (change.kind == Change::Kind::kAppend) {
    co_return co_await client_.AsyncAppend(change.key, change.value, options, use_awaitable);
  }
  if (!variety_.Of(0.4)) co_return co_await client_.AsyncDelete(change.key, options, use_awaitable);
  const Range range = Range::Key(change.key);
  auto reply = co_await client_.AsyncDeleteRange(range, 1, options, use_awaitable);
  if (!reply) co_return std::unexpected(reply.error());
  reply->write.found = reply->deleted > 0 ? Found::kYes : Found::kNo;
  co_return reply->write;
}

CallForms::Call<WriteReply> CallForms::CompareAndSet(std::string key, Expectation expect,
                                                     std::string value, WriteOptions options) {
  // An HTTP precondition cannot compare a value.
  const bool needs_transaction = http_ && std::holds_alternative<WithValue>(expect);
  if (!needs_transaction && !variety_.Of(kInTransaction)) {
    co_return co_await CompareAndSetAlone(key, expect, value, options);
  }
  Transaction transaction;
  transaction.When(ComparisonFor(key, expect));
  transaction.Then(Change::Put(key, std::move(value))).Otherwise(Change::Get(key));
  const auto reply = co_await Execute(transaction, options);
  if (!reply) co_return std::unexpected(reply.error());
  if (!reply->succeeded) co_return std::unexpected(MismatchAt(reply->results.front().revision));
  co_return reply->write;
}

CallForms::Call<WriteReply> CallForms::CompareAndSetAlone(std::string key, Expectation expect,
                                                          std::string value, WriteOptions options) {
  if (!http_) {
    co_return co_await client_.AsyncCompareAndSet(key, expect, value, options, use_awaitable);
  }
  const auto* at = std::get_if<AtRevision>(&expect);
  const std::uint64_t revision = at != nullptr ? at->revision : 0;
  const Change put = Change::Put(key, value);
  co_return co_await http_->PutIfAt(revision, put, options);
}

CallForms::Call<TransactionReply> CallForms::Execute(Transaction transaction,
                                                     WriteOptions options) {
  auto reply = co_await ExecuteRewritten(transaction, options);
  // A reply without its results must reach the checkers as a wrong answer, and not end the test.
  if (reply && reply->results.empty()) reply->results.emplace_back();
  co_return reply;
}

CallForms::Call<TransactionReply> CallForms::ExecuteRewritten(Transaction transaction,
                                                              WriteOptions options) {
  const bool inverted = variety_.Of(0.5);
  if (transaction.when.empty() && (inverted || variety_.Of(0.5))) {
    transaction.When(AlwaysTrue(variety_, transaction.then.front().key));
  }
  if (inverted) Invert(transaction);
  Result<TransactionReply> reply;
  if (http_) {
    reply = co_await http_->Execute(transaction, options);
  } else if (variety_.Of(0.5)) {
    const std::uint64_t depth = variety_.Below(3);
    const RangeTransaction nested = Nested(variety_, transaction, depth);
    const auto ranges = co_await client_.AsyncExecuteRange(nested, options, use_awaitable);
    if (!ranges) co_return std::unexpected(ranges.error());
    reply = Flattened(*ranges, transaction, depth);
  } else {
    reply = co_await client_.AsyncExecute(transaction, options, use_awaitable);
  }
  if (reply && inverted) reply->succeeded = !reply->succeeded;
  co_return reply;
}

}  // namespace quorate::workload
