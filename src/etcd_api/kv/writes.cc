#include "src/etcd_api/kv/writes.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/proto/limits.h"
#include "src/etcd_api/kv/responses.h"
#include "src/etcd_api/kv/selection.h"
#include "src/etcd_api/kv/write_errors.h"
#include "src/etcd_api/kv/write_plan.h"

namespace quorate::etcd_api::kv {
namespace {

// A transaction that changed nothing is executed again if a compaction overtakes its deferred
// reads.
constexpr int kMaxWriteAttempts = 5;
// This many transactions at a time get the values of a failed comparison with their reply. That
// saves a request. The others read them at this node, so that large values delay no other write.
constexpr std::size_t kMaxTxnsWithValues = 2;
// A caller's further writes that may return values use the connection for large messages. Their
// sizes are unknown until they arrive, and the replies to other callers would wait behind them.
constexpr std::size_t kMaxSharedRepliesWithValues = 4;

// Each step takes a revision. If one fails after others, the error reports an unknown outcome.
void DeleteInSteps(const ExchangePtr& exchange, const Range& range) {
  exchange->client().AsyncDeleteAllInSteps(
      range, exchange->options<WriteOptions>(), [exchange](const Result<DeleteRangeReply>& reply) {
        if (!reply) return exchange->Fail(reply.error());
        pb::DeleteRangeResponse response;
        exchange->SetHeader(reply->write.revision, *response.mutable_header());
        response.set_deleted(static_cast<std::int64_t>(reply->deleted));
        exchange->AddCertificate(reply->write.certificate, reply->write.token);
        exchange->Reply(response);
      });
}

std::size_t RecordBytesOf(const std::vector<RangeResult>& results) {
  std::size_t bytes = 0;
  for (const RangeResult& result : results) {
    for (const Item& item : result.items) bytes += Collector::BytesOf(item);
    bytes += RecordBytesOf(result.results);
  }
  return bytes;
}

// NOLINTNEXTLINE(misc-no-recursion): the validation of the request limits the depth
bool ResultsHaveVersions(const std::vector<RangeResult>& results) {
  for (const RangeResult& result : results) {
    if (!HaveVersions(result.items) || !ResultsHaveVersions(result.results)) return false;
  }
  return true;
}

// NOLINTNEXTLINE(misc-no-recursion): the validation of the request limits the depth
bool HasOperation(const pb::TxnRequest& request, bool (*matches)(const pb::RequestOp&)) {
  for (const auto* branch : {&request.success(), &request.failure()}) {
    for (const pb::RequestOp& operation : *branch) {
      if (matches(operation) || HasOperation(operation.request_txn(), matches)) return true;
    }
  }
  return false;
}

// A read with a limit returns fewer records if the response would be too large. Other ranges
// cannot.
bool CanBeShortened(const pb::TxnRequest& request) {
  const auto is_limited = [](const pb::RequestOp& operation) {
    return operation.request_range().limit() > 0;
  };
  const auto is_unlimited = [](const pb::RequestOp& operation) {
    const pb::RangeRequest& read = operation.request_range();
    const pb::DeleteRangeRequest& deletion = operation.request_delete_range();
    return (!read.range_end().empty() && read.limit() <= 0 && !read.count_only()) ||
           (!deletion.range_end().empty() && deletion.prev_kv());
  };
  return HasOperation(request, is_limited) && !HasOperation(request, is_unlimited);
}

// The size of the largest result that the call's reservation covers.
std::size_t CoveredResultBytes(const Exchange& exchange) {
  const std::uint64_t reserved = exchange.permit.reserved_bytes();
  return reserved * reserved / exchange.call->MemoryToSend(reserved);
}

class WritingTxn : public std::enable_shared_from_this<WritingTxn> {
 public:
  WritingTxn(ExchangePtr exchange, ListsPtr lists, pb::TxnRequest request, Form form)
      : exchange_(std::move(exchange)),
        lists_(std::move(lists)),
        request_(std::move(request)),
        form_(form) {}

  // The call has reserved memory for a result of at least `covered_bytes`.
  void Start(std::size_t covered_bytes = 0);

 private:
  MemberClient& BeginAttempt();
  void EndAttempt();
  void OnRejected(const Error& error);
  void OnResultTooLarge(std::size_t bytes);
  void Repeat(std::size_t bytes);
  void OnExecuted(RangeTransactionReply reply);
  void ReadDeferred(std::size_t position);
  void OnReadFailed(const Error& error);

  const ExchangePtr exchange_;
  const ListsPtr lists_;
  const pb::TxnRequest request_;
  const Form form_;
  const std::uint64_t caller_ = exchange_->call->request().caller();
  Defer defer_ = Defer::kGetsWithoutWrites;
  int overtaken_ = 0;                 // attempts, by a compaction
  std::size_t max_result_bytes_ = 0;  // of the current attempt
  std::unique_ptr<TxnOutcome> outcome_;
  ViewPtr view_;
};

// Decides what is deferred, and returns the client for the attempt.
MemberClient& WritingTxn::BeginAttempt() {
  if (defer_ != Defer::kEverything) {
    const bool with_values = overtaken_ > 0 || lists_->txns_with_values < kMaxTxnsWithValues;
    defer_ = with_values ? Defer::kNothing : Defer::kGetsWithoutWrites;
  }
  if (defer_ == Defer::kNothing) ++lists_->txns_with_values;
  const bool in_burst = MayReturnValues(request_, defer_) &&
                        ++lists_->replies_with_values[caller_] > kMaxSharedRepliesWithValues;
  return in_burst ? exchange_->user->For(gateway::Lane::kBulk)->client : exchange_->client();
}

void WritingTxn::EndAttempt() {
  if (defer_ == Defer::kNothing) --lists_->txns_with_values;
  if (MayReturnValues(request_, defer_) && --lists_->replies_with_values[caller_] == 0) {
    lists_->replies_with_values.erase(caller_);
  }
}

void WritingTxn::Start(std::size_t covered_bytes) {
  if (exchange_->call->ended()) return;
  MemberClient& client = BeginAttempt();
  auto options = exchange_->options<WriteOptions>();
  options.max_result_bytes = max_result_bytes_ =
      std::max(covered_bytes, CoveredResultBytes(*exchange_));
  const bool keeps_view = defer_ == Defer::kEverything;
  client.AsyncExecuteForView(ToNative(request_, *exchange_->keys, defer_), options, keeps_view,
                             [self = shared_from_this()](Result<RangeTransactionReply> reply) {
                               self->EndAttempt();
                               reply ? self->OnExecuted(std::move(*reply))
                                     : self->OnRejected(reply.error());
                             });
}

// A transaction whose result is too large has changed nothing. It has passed the check of
// permissions, which the second attempt needs because it does not ask for the previous records.
void WritingTxn::OnRejected(const Error& error) {
  if (error.cause == ErrorCause::kResultLimit) return OnResultTooLarge(error.have);
  if (error.code == ErrorCode::kTooLarge && error.want == wire::kMaxRangeResultBytes &&
      std::exchange(defer_, Defer::kEverything) != Defer::kEverything) {
    return Start();
  }
  FailWrite(exchange_, request_, form_, error);
}

void WritingTxn::OnResultTooLarge(std::size_t bytes) {
  if (bytes > exchange_->MaxResponseBytes() && !CanBeShortened(request_)) {
    return exchange_->Fail(exchange_->ResponseTooLargeStatus());
  }
  Repeat(gateway::Permit::WithMargin(bytes));
}

void WritingTxn::Repeat(std::size_t bytes) {
  exchange_->Repeat(bytes, [self = shared_from_this(), bytes] { self->Start(bytes); });
}

void WritingTxn::OnExecuted(RangeTransactionReply reply) {
  view_ = std::make_shared<View>(exchange_, lists_);
  view_->revision = reply.write.revision;
  view_->leader = reply.write.certificate.node;
  view_->proof.certificate = reply.write.certificate;
  view_->proof.token = reply.write.token;
  if (defer_ == Defer::kEverything) view_->kept_view = reply.write.revision;
  // A call that has reserved nothing has no limit. Records without room are then read again. So are
  // records without versions, which fails with the right error.
  const std::size_t bytes = RecordBytesOf(reply.results);
  const bool fits = ResultsHaveVersions(reply.results) &&
                    (bytes <= max_result_bytes_ || exchange_->TryReserve(bytes));
  if (fits) view_->write_results = exchange_->permit.reservation().Split(bytes);
  outcome_ = std::make_unique<TxnOutcome>(request_, *exchange_->keys,
                                          fits ? defer_ : Defer::kEverything, std::move(reply));
  view_->changed_keys = outcome_->changed_keys();
  view_->operations = std::max<std::size_t>(outcome_->deferred().size(), 1);
  ReadDeferred(0);
}

void WritingTxn::ReadDeferred(std::size_t position) {
  if (position == outcome_->deferred().size()) {
    exchange_->AddCertificate(view_->proof.certificate, view_->proof.token);
    return Reply(*view_, form_, outcome_->revision(), outcome_->response());
  }
  const TxnOutcome::Deferred& operation = outcome_->deferred()[position];
  view_->upcoming = [this, position](std::size_t ahead) -> std::optional<Part> {
    if (position + ahead >= outcome_->deferred().size()) return std::nullopt;
    const TxnOutcome::Deferred& later = outcome_->deferred()[position + ahead];
    return later.query.read.keys.last ? Part{later.query.read.keys}
                                      : outcome_->PartsOf(later).front();
  };
  Execute(
      view_, operation.query, outcome_->PartsOf(operation),
      [self = shared_from_this(), &operation, position](Result<RangeResult>&& result) {
        if (!result) return self->OnReadFailed(result.error());
        FillResponse(std::move(*result), *self->exchange_->keys, *operation.response);
        self->ReadDeferred(position + 1);
      },
      operation.response);
}

// After a change, the error must be one that tells clients that the outcome is unknown.
void WritingTxn::OnReadFailed(const Error& error) {
  if (!outcome_->changed_keys()) {
    view_->Release();
    pb::TxnResponse().Swap(&outcome_->response());
    if (error.cause == ErrorCause::kResultLimit) return Repeat(error.have);
    if (error.code != ErrorCode::kCompacted) return exchange_->Fail(error);
    if (++overtaken_ < kMaxWriteAttempts) return Start();
  }
  exchange_->Fail(
      EtcdError(Code::kUnavailable, "request timed out",
                "the request was executed at revision " + std::to_string(outcome_->revision()) +
                    ", but its results could not be read: " + quorate::ToString(error)));
}

bool IsPlain(const pb::PutRequest& request) {
  return !request.prev_kv() && !request.ignore_value() && !request.ignore_lease() &&
         request.value().size() <= wire::kMaxValueBytes;
}

}  // namespace

void HandlePut(const ExchangePtr& exchange, const ListsPtr& lists, pb::PutRequest& request) {
  if (!IsPlain(request)) {
    pb::TxnRequest txn;
    txn.add_success()->mutable_request_put()->Swap(&request);
    std::make_shared<WritingTxn>(exchange, lists, std::move(txn), Form::kOnlyOperation)->Start();
    return;
  }
  auto options = exchange->options<WriteOptions>();
  options.lease = static_cast<std::uint64_t>(request.lease());
  exchange->client().AsyncPut(exchange->keys->ToNative(request.key()), request.value(), options,
                              [exchange](const Result<WriteReply>& reply) {
                                if (!reply) return exchange->Fail(reply.error());
                                pb::PutResponse response;
                                exchange->SetHeader(reply->revision, *response.mutable_header());
                                exchange->AddCertificate(reply->certificate, reply->token);
                                exchange->Reply(response);
                              });
}

void HandleDeleteRange(const ExchangePtr& exchange, const ListsPtr& lists,
                       pb::DeleteRangeRequest& request) {
  if (exchange->call->request().Header("quorate-steps") == "true" && !request.prev_kv()) {
    const KeyOrRange keys = Select(*exchange->keys, request.key(), request.range_end());
    if (keys.last) return DeleteInSteps(exchange, {keys.first, *keys.last});
  }
  pb::TxnRequest txn;
  txn.add_success()->mutable_request_delete_range()->Swap(&request);
  std::make_shared<WritingTxn>(exchange, lists, std::move(txn), Form::kOnlyOperation)->Start();
}

void HandleWritingTxn(const ExchangePtr& exchange, const ListsPtr& lists, pb::TxnRequest& request) {
  std::make_shared<WritingTxn>(exchange, lists, std::move(request), Form::kTxn)->Start();
}

}  // namespace quorate::etcd_api::kv
