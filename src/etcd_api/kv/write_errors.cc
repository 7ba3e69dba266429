#include "src/etcd_api/kv/write_errors.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "client/proto/limits.h"
#include "src/etcd_api/kv/query.h"
#include "src/etcd_api/kv/validation.h"
#include "src/etcd_api/kv/write_plan.h"

namespace quorate::etcd_api::kv {
namespace {

// Every other kTooLarge of a transaction names its limit.
bool VisitsTooMuch(const Error& error) {
  return error.code == ErrorCode::kTooLarge && error.want == 0;
}

Status TooMuchVisitedStatus(const Error& error) {
  Status status = OwnError(
      Code::kInvalidArgument,
      "the ranges of this request hold more than " + std::to_string(wire::kMaxVisitedKeys) +
          " keys or " + std::to_string(wire::kMaxVisitedBytes >> 20) +
          " MiB, so nothing was changed. Use smaller ranges, or delete in steps, which other "
          "clients can observe: run `quorate del` with --step 1000, or send a DeleteRange without "
          "prev_kv and with the metadata `quorate-steps: true`");
  status.detail = quorate::ToString(error);
  return status;
}

// Outside a transaction, etcd checks the lease of a Put before its key.
void FailAfterCheckingLease(const ExchangePtr& exchange, std::int64_t lease, const Error& error) {
  exchange->client().AsyncReadLease(
      static_cast<std::uint64_t>(lease), exchange->options<ReadOptions>(),
      [exchange, error](const Result<LeaseDetails>& found) {
        const bool missing = !found && found.error().code == ErrorCode::kLeaseNotFound;
        exchange->Fail(missing ? found.error() : error);
      });
}

// A transaction with the puts of another, and with the same branches.
struct PutProbe {
  void RemovePastReads(pb::TxnRequest& request) {
    for (Operations* branch : {request.mutable_success(), request.mutable_failure()}) {
      Operations kept;
      for (pb::RequestOp& operation : *branch) {
        const pb::PutRequest& put = operation.request_put();
        puts_may_fail |= put.lease() != 0 || put.ignore_value() || put.ignore_lease();
        if (operation.has_request_txn()) RemovePastReads(*operation.mutable_request_txn());
        if (operation.request_range().revision() != 0) {
          past_read = operation.request_range();
          highest_revision = std::max(highest_revision, operation.request_range().revision());
        } else {
          kept.Add()->Swap(&operation);
        }
      }
      branch->Swap(&kept);
    }
  }

  bool puts_may_fail = false;
  std::int64_t highest_revision = 0;
  std::optional<pb::RangeRequest> past_read;  // one of those that were removed
};

// etcd checks all Puts of a transaction before the revisions of its Ranges. Both branches of the
// probe end with a read that fails, so it never commits.
void FailAfterCheckingPuts(const ExchangePtr& exchange, pb::TxnRequest request, Error error) {
  PutProbe probe;
  probe.RemovePastReads(request);
  if (error.code == ErrorCode::kFutureToken &&
      static_cast<std::uint64_t>(probe.highest_revision) <= error.have) {
    error.code = ErrorCode::kCompacted;  // the read was at kUnreadableIndex
    error.detail = "a Range names a negative revision";
  }
  if (!probe.puts_may_fail || !probe.past_read) return exchange->Fail(error);
  pb::RequestOp failing_read;
  *failing_read.mutable_request_range() = *probe.past_read;
  failing_read.mutable_request_range()->set_revision(kAlwaysCompactedRevision);
  *request.add_success() = failing_read;
  *request.add_failure() = failing_read;
  exchange->client().AsyncExecuteRange(
      ToNative(request, *exchange->keys, Defer::kEverything), exchange->options<WriteOptions>(),
      [exchange, error](const Result<RangeTransactionReply>& reply) {
        const bool put_failed = !reply && (reply.error().code == ErrorCode::kKeyNotFound ||
                                           reply.error().code == ErrorCode::kLeaseNotFound);
        exchange->Fail(put_failed ? reply.error() : error);
      });
}

}  // namespace

void FailWrite(const ExchangePtr& exchange, const pb::TxnRequest& request, Form form,
               const Error& error) {
  if (error.maybe_applied()) return exchange->Fail(error);
  if (VisitsTooMuch(error)) return exchange->Fail(TooMuchVisitedStatus(error));
  if (error.code == ErrorCode::kCompacted || error.code == ErrorCode::kFutureToken) {
    return FailAfterCheckingPuts(exchange, request, error);
  }
  if (error.code == ErrorCode::kKeyNotFound && form == Form::kOnlyOperation) {
    const std::int64_t lease = request.success(0).request_put().lease();
    if (lease != 0) return FailAfterCheckingLease(exchange, lease, error);
  }
  exchange->Fail(error);
}

}  // namespace quorate::etcd_api::kv
