// Update: a compare-and-set loop.
#include "quorate/update.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/common/parse.h"
#include "client/common/situation.h"
#include "client/core/core.h"
#include "client/operations/writes.h"
#include "client/recipes/calls.h"
#include "client/recipes/composed_operation.h"
#include "client/recipes/operation_report.h"
#include "client/retry/backoff.h"

namespace quorate {
namespace internal {

using std::chrono::milliseconds;

namespace {

constexpr milliseconds kFirstUpdateBackoff{2};
constexpr milliseconds kMaxUpdateBackoff{100};
// No retry starts with less time than this, because a write that is cut off has an unknown outcome.
constexpr milliseconds kMinUpdateRetryTime{20};

class UpdateOperation final : public ComposedOperation<UpdateReply> {
 public:
  UpdateOperation(std::string_view key, UpdateFunction function, UpdateOptions options,
                  const std::shared_ptr<Core>& core)
      : key_(key),
        function_(std::move(function)),
        options_(SessionState::Unsubscribed(std::move(options))),
        report_("update", core) {}

 private:
  void Start() override {
    deadline_ = Clock::now() + std::clamp(options_.timeout, milliseconds(0), kMaxTimeout);
    report_.Start(options_.traceparent);
    JoinGroup(report_.group());
    Read({});
  }

  void OnComplete(Result<UpdateReply>& result) override {
    report_.Finish(attempts_, result ? nullptr : &result.error());
  }

  void Read(milliseconds delay) {
    attempt_started_ = Clock::now() + delay;
    CallPtr read =
        Calls::MakeGet(key_, {.timeout = CallTimeout(), .cancellation = options_.cancellation});
    read->delay = delay;
    SubmitStep(std::move(read), &UpdateOperation::OnRead);
  }

  void OnRead(Result<GetReply> read) {
    if (!read) return Complete(std::unexpected(std::move(read.error())));
    std::optional<std::string> current;
    if (read->found) current = std::move(read->value);
    ++attempts_;
    if (!RunCallback([&] { next_ = function_(current); })) {
      return Complete(std::unexpected(ClosedError()));
    }
    const bool deletes_absent_key = next_.kind == NewValue::Kind::kDelete && !current;
    if (next_.kind == NewValue::Kind::kAbort || deletes_absent_key) {
      return Complete(UpdateReply{.found = read->found,
                                  .value = std::move(current).value_or(""),
                                  .revision = read->revision,
                                  .attempts = attempts_,
                                  .token = read->token});
    }
    revision_ = read->revision;
    const bool replaces_lease = options_.attach || options_.ttl > milliseconds(0);
    lease_ = options_.lease.value_or(replaces_lease ? 0 : read->lease);
    const bool keeps_lease = lease_ == read->lease && !options_.attach;
    keeps_ttl_ = read->found && !options_.ttl && (lease_ == 0 || keeps_lease) &&
                 next_.kind == NewValue::Kind::kPut;
    Write();
  }

  void Write() {
    WriteOptions options{.timeout = CallTimeout(),
                         .session = options_.session,
                         .cancellation = options_.cancellation};
    if (next_.kind == NewValue::Kind::kDelete) {
      const Transaction remove{.when = {Compare::Revision(key_, Relation::kEqual, revision_)},
                               .then = {Change::Delete(key_)}};
      return SubmitStep(Calls::MakeExecute(remove, options), &UpdateOperation::OnDeleted);
    }
    options.Attach(options_.attach);
    if (keeps_ttl_ && lease_ != 0) return Replace(RangePut().KeepExpiry(), options);
    if (ClearsOnlyTtl()) return Replace(RangePut().KeepLease(), options);
    if (keeps_ttl_) {
      return SubmitStep(MakeReplaceKeepingTtl(key_, revision_, next_.value, options),
                        &UpdateOperation::OnWritten);
    }
    options.Ttl(options_.ttl.value_or(milliseconds(0))).Lease(lease_);
    SubmitStep(Calls::MakeCompareAndSet(key_, AtRevision{revision_}, next_.value, options),
               &UpdateOperation::OnWritten);
  }

  bool ClearsOnlyTtl() const {
    return revision_ != 0 && options_.ttl == milliseconds(0) && !options_.lease && !options_.attach;
  }

  // A compare-and-set cannot keep both a TTL and a lease, or keep a session without the TTL.
  void Replace(RangePut put, const WriteOptions& options) {
    if (const auto valid = ValidateKeyAndValue(key_, next_.value); !valid) {
      return Fail(*valid.error());
    }
    put.key = key_;
    put.value = next_.value;
    RangeTransaction replace;
    replace.When(RangeCompare::Revision(key_, Relation::kEqual, revision_)).Then(std::move(put));
    SubmitStep(Calls::MakeRangeTransaction(replace, options), &UpdateOperation::OnReplaced);
  }

  void OnReplaced(Result<RangeTransactionReply> reply) {
    if (!reply) return OnWriteFailed(std::move(reply.error()));
    reply->succeeded ? OnWritten(std::move(reply->write)) : OnFalseComparison();
  }

  void OnDeleted(Result<TransactionReply> reply) {
    if (!reply) return OnWriteFailed(std::move(reply.error()));
    if (!reply->succeeded) return OnFalseComparison();
    Complete(UpdateReply{.changed = true, .attempts = attempts_, .token = reply->write.token});
  }

  void OnWritten(Result<WriteReply> reply) {
    if (!reply) return OnWriteFailed(std::move(reply.error()));
    Complete(UpdateReply{.changed = true,
                         .found = true,
                         .value = std::move(next_.value),
                         .revision = reply->revision,
                         .attempts = attempts_,
                         .token = reply->token});
  }

  // A key never returns to an earlier revision, so at most one copy of a write can succeed, and it
  // is safe to resend. An absent key can become absent again.
  void OnWriteFailed(Error error) {
    if (error.code == ErrorCode::kCompareFailed) return OnConflict();
    if (!error.maybe_applied()) return Fail(std::move(error));
    const bool resend = error.code == ErrorCode::kConnectionLost && revision_ != 0 &&
                        TimeLeft() >= kMinUpdateRetryTime;
    unknown_ = std::move(error);
    QUORATE_CLIENT_SITUATION_IF("client-update-resent", resend);
    if (resend) return Write();
    Fail({});
  }

  // Unlike a failed compare-and-set, this is not yet among the span's refusals.
  void OnFalseComparison() {
    report_.group()->RecordConflict(MakeError(ErrorCode::kCompareFailed, ErrorClass::kNotExecuted,
                                              "another client changed the key " + Quoted(key_)));
    OnConflict();
  }

  void OnConflict() {
    const milliseconds delay =
        BackOff(kFirstUpdateBackoff, kMaxUpdateBackoff, attempts_, ThreadRandom());
    const auto took = std::chrono::ceil<milliseconds>(Clock::now() - attempt_started_);
    if (!unknown_ && TimeLeft() >= delay + std::max(2 * took, kMinUpdateRetryTime)) {
      QUORATE_CLIENT_SITUATION("client-update-conflict");
      return Read(delay);
    }
    Fail(MakeError(ErrorCode::kCompareFailed, ErrorClass::kNotExecuted,
                   "other clients changed the key " + Quoted(key_) + " during each of " +
                       std::to_string(attempts_) +
                       " attempts to update it: retry, or allow a longer timeout"));
  }

  // After an unknown outcome, even a conflict may have been caused by this update's own write.
  void Fail(Error error) {
    Complete(std::unexpected(std::move(unknown_).value_or(std::move(error))));
  }

  milliseconds TimeLeft() const { return TimeUntil(deadline_); }
  milliseconds CallTimeout() const { return TimeoutUntil(deadline_); }

  const std::string key_;
  const UpdateFunction function_;
  const UpdateOptions options_;
  OperationReport report_;
  TimePoint deadline_;

  int attempts_ = 0;
  TimePoint attempt_started_;
  NewValue next_ = NewValue::Abort();
  std::uint64_t revision_ = 0;  // that `next_` was computed from
  // The cluster keeps the TTL, because the comparison does not notice a touch after the read.
  bool keeps_ttl_ = false;
  std::uint64_t lease_ = 0;
  std::optional<Error> unknown_;  // of a write that may have been applied
};

}  // namespace
}  // namespace internal

internal::ComposedOperationPtr<UpdateReply> AsyncCalls::MakeUpdate(std::string_view key,
                                                                   UpdateFunction function,
                                                                   const UpdateOptions& o) const {
  UpdateOptions options = o;
  if (o.timeout.count() == 0) options.timeout = core_->default_timeout();
  return std::make_shared<internal::UpdateOperation>(key, std::move(function), std::move(options),
                                                     core_);
}

}  // namespace quorate
