#include "client/recipes/delete_all.h"

#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/common/idempotency_key.h"
#include "client/operations/range_transaction.h"
#include "client/proto/limits.h"
#include "client/recipes/blocking.h"
#include "client/recipes/calls.h"
#include "client/recipes/composed_operation.h"
#include "client/types/earlier_calls.h"

namespace quorate {
namespace internal {
namespace {

// These errors store no result, so the first step takes the idempotency key:
// - An earlier call took steps. If any other write has the key, the step fails too.
// - A busy leader had no time for the transaction, but gives short turns to steps.
bool StepsMaySucceed(const Error& error) {
  return error.cause == ErrorCause::kIdempotencyKeyReused ||
         (error.because == ErrorCode::kOverloaded &&
          ClassOfOwnCall(error) == ErrorClass::kNotExecuted);
}

// The transaction has the caller's idempotency key. The cluster also stores its failure, so a
// repeat goes the same way, even if the range has become small enough since.
class FirstDeleteOperation final : public ComposedOperation<DeleteRangeReply> {
 public:
  FirstDeleteOperation(Range range, std::uint32_t max_keys, WriteOptions o)
      : range_(std::move(range)), max_keys_(max_keys), options_(std::move(o)) {}

 private:
  // The number of the step that takes the place of a failed transaction.
  static constexpr std::uint64_t kFallbackStep = std::numeric_limits<std::uint64_t>::max();

  // A step reports invalid arguments.
  void Start() override {
    if (IsInverted(range_) || Calls::MakeDeleteRange(range_, max_keys_, options_)->invalid) {
      return SubmitFirstStep(0);
    }
    SubmitStep(NewAtomicDelete(range_, options_), &FirstDeleteOperation::OnTransaction);
  }

  void OnTransaction(Result<RangeTransactionReply> reply) {
    if (reply && reply->results.empty()) {
      return Complete(tl::make_unexpected(MakeError(ErrorCode::kProtocol, ErrorClass::kUnknown,
                                                    "the reply to a range delete has no count")));
    }
    if (reply) {
      return Complete(DeleteRangeReply{.deleted = reply->results[0].count, .write = reply->write});
    }
    const Error& error = reply.error();
    if (error.code == ErrorCode::kTooLarge) return SubmitFirstStep(kFallbackStep);
    if (!StepsMaySucceed(error)) return Complete(tl::make_unexpected(error));
    if (error.because == ErrorCode::kOverloaded) overload_ = error;
    SubmitFirstStep(0);
  }

  void SubmitFirstStep(std::uint64_t number) {
    WriteOptions step = options_;
    step.idempotency_key = IdempotencyKeyOfStep(options_.idempotency_key, number);
    SubmitStep(Calls::MakeDeleteRange(range_, max_keys_, step), &FirstDeleteOperation::OnStep);
  }

  // After an overload, the write that has the key may be the transaction of an earlier call.
  void OnStep(Result<DeleteRangeReply> step) {
    if (!step && overload_ && step.error().cause == ErrorCause::kIdempotencyKeyReused) {
      return Complete(tl::make_unexpected(*overload_));
    }
    Complete(std::move(step));
  }

  const Range range_;
  const std::uint32_t max_keys_;
  const WriteOptions options_;
  std::optional<Error> overload_;  // the transaction's error
};

class DeleteAllOperation final : public ComposedOperation<DeleteRangeReply> {
 public:
  enum class Size : std::uint8_t { kUnknown, kExceedsTransaction };

  DeleteAllOperation(Range range, const WriteOptions& o, Size size)
      : remaining_(std::move(range)), options_(SessionState::Unsubscribed(o)), size_(size) {}

 private:
  void Start() override {
    if (size_ == Size::kExceedsTransaction) return SubmitNextStep();
    const ComposedOperationPtr<DeleteRangeReply> first =
        std::make_shared<FirstDeleteOperation>(remaining_, wire::kMaxDeleteRangeKeys, options_);
    SubmitStep(first, &DeleteAllOperation::OnStep);
  }

  void SubmitNextStep() {
    WriteOptions step = options_;
    step.idempotency_key = IdempotencyKeyOfStep(options_.idempotency_key, steps_);
    SubmitStep(Calls::MakeDeleteRange(remaining_, wire::kMaxDeleteRangeKeys, step),
               &DeleteAllOperation::OnStep);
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
  const WriteOptions options_;
  const Size size_;
  std::uint64_t deleted_ = 0;
  std::uint64_t steps_ = 0;  // that have succeeded
};

}  // namespace

Result<DeleteRangeReply> DeleteWholeOrFirstStep(Client& client, const Range& range,
                                                std::uint32_t max_keys, const WriteOptions& o) {
  const std::shared_ptr<Core>& core = CoreOf(client);
  return Wait<DeleteRangeReply>(core->loop(), core,
                                std::make_shared<FirstDeleteOperation>(range, max_keys, o));
}

void AsyncDeleteInSteps(Client& client, const Range& range, const WriteOptions& o,
                        Handler<DeleteRangeReply> done) {
  ComposedOperationPtr<DeleteRangeReply> operation =
      std::make_shared<DeleteAllOperation>(range, o, DeleteAllOperation::Size::kExceedsTransaction);
  Submit(CoreOf(client), std::move(operation), std::move(done), {});
}

}  // namespace internal

internal::ComposedOperationPtr<DeleteRangeReply> AsyncCalls::MakeDeleteAll(const Range& range,
                                                                           const WriteOptions& o) {
  using internal::DeleteAllOperation;
  return std::make_shared<DeleteAllOperation>(range, o, DeleteAllOperation::Size::kUnknown);
}

}  // namespace quorate
