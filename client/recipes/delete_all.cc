// DeleteAll(), which is one write, and DeleteAllInSteps(), which is a series of writes.
#include "client/recipes/delete_all.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "client/call/range_hold.h"
#include "client/common/idempotency_key.h"
#include "client/operations/range_transaction.h"
#include "client/proto/limits.h"
#include "client/recipes/calls.h"
#include "client/recipes/composed_operation.h"

namespace quorate {
namespace internal {
namespace {

// Submits its only call at once, so the delete keeps its place among the client's writes.
class AtomicDeleteOperation final : public ComposedOperation<DeleteRangeReply> {
 public:
  AtomicDeleteOperation(const Range& range, const WriteOptions& o)
      : call_(NewAtomicDelete(range, o)), has_idempotency_key_(!o.idempotency_key.empty()) {}

 private:
  void Start() override { SubmitStep(std::move(call_), &AtomicDeleteOperation::OnReply); }

  void OnReply(Result<RangeTransactionReply> reply) {
    if (!reply) {
      return Complete(std::unexpected(
          AdviseSteps(std::move(reply.error()), "call DeleteAllInSteps()", has_idempotency_key_)));
    }
    if (reply->results.empty()) {
      return Complete(std::unexpected(MakeError(ErrorCode::kProtocol, ErrorClass::kUnknown,
                                                "the reply to a range delete has no count")));
    }
    Complete(DeleteRangeReply{.deleted = reply->results[0].count, .write = reply->write});
  }

  CallPtr call_;
  const bool has_idempotency_key_;
};

class SteppedDeleteOperation final : public ComposedOperation<DeleteRangeReply> {
 public:
  SteppedDeleteOperation(Range range, const WriteOptions& o)
      : remaining_(std::move(range)), options_(SessionState::Unsubscribed(o)) {}

 private:
  void Start() override { SubmitNextStep(); }
  void OnComplete(Result<DeleteRangeReply>& /*result*/) override { hold_.reset(); }

  void SubmitNextStep() {
    WriteOptions step = options_;
    step.idempotency_key = IdempotencyKeyOfStep(options_.idempotency_key, steps_);
    CallPtr call = Calls::MakeDeleteRange(remaining_, wire::kMaxDeleteRangeKeys, step);
    if (auto* request = std::get_if<WriteRequest>(&call->request)) request->hold = hold_;
    SubmitStep(std::move(call), &SteppedDeleteOperation::OnStep);
  }

  void OnStep(Result<DeleteRangeReply> step) {
    if (!step) {
      step.error().detail +=
          "; " + std::to_string(deleted_) + " keys were deleted before the error";
      if (deleted_ > 0) {
        step.error().error_class = ErrorClass::kUnknown;
        step.error().earlier_call_unknown = false;  // this call may have deleted them
      }
      return Complete(std::move(step));
    }
    deleted_ = step->deleted += deleted_;
    step->steps = ++steps_;
    if (step->resume.empty()) return Complete(std::move(step));
    remaining_.first = std::move(step->resume);
    SubmitNextStep();
  }

  Range remaining_;
  std::shared_ptr<RangeHold> hold_ = std::make_shared<RangeHold>(remaining_);
  const WriteOptions options_;
  std::uint64_t deleted_ = 0;
  std::uint64_t steps_ = 0;  // that have succeeded
};

}  // namespace

// An argument that is too large has another limit in Error::want. The cluster stores the failure
// under the idempotency key, so the steps need a new one.
Error AdviseSteps(Error error, std::string_view how, bool has_idempotency_key) {
  const bool concerns_range = error.want == 0 || error.want == wire::kMaxRangeResultBytes;
  if (error.code != ErrorCode::kTooLarge || !concerns_range || error.maybe_applied()) return error;
  error.detail =
      "the range is too large for one atomic delete, so no key was deleted. To delete it in "
      "steps, which other clients can observe, ";
  error.detail += how;
  if (has_idempotency_key) error.detail += " and use a new idempotency key";
  return error;
}

}  // namespace internal

internal::ComposedOperationPtr<DeleteRangeReply> AsyncCalls::MakeDeleteAll(const Range& range,
                                                                           const WriteOptions& o) {
  return std::make_shared<internal::AtomicDeleteOperation>(range, o);
}

internal::ComposedOperationPtr<DeleteRangeReply> AsyncCalls::MakeDeleteAllInSteps(
    const Range& range, const WriteOptions& o) {
  // A node rejects a step with equal bounds.
  if (!range.last.empty() && range.first == range.last) return MakeDeleteAll(range, o);
  return std::make_shared<internal::SteppedDeleteOperation>(range, o);
}

}  // namespace quorate
