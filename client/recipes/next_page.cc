// A scan that has lost its cursor opens a new one for the rest of its range:
//
//   1. It asks for the state of its first page, which a node has if history covers the range.
//   2. Otherwise it reads any later state, and holds that page back until a watch has shown that
//      no key of the range has changed in between.
//
// Both reads carry a token, so they fail after a restore.
#include "client/recipes/next_page.h"

#include <string>
#include <utility>
#include <variant>

#include "client/common/invariant.h"
#include "client/common/situation.h"
#include "client/recipes/calls.h"
#include "client/recipes/composed_operation.h"
#include "client/types/errors.h"

namespace quorate::internal {
namespace {

// A watch that gets no further ends after this time, and is repeated this many times.
constexpr std::chrono::milliseconds kChangeCheckTime{1000};
constexpr int kMaxStalledChecks = 5;
constexpr std::chrono::milliseconds kChangeCheckDelay{200};  // after an error

// Another node may be faster or intact. A pinned scan could only ask the same node again.
bool MayContinueAfter(const Error& error, const ScanOptions& options) {
  if (error.code == ErrorCode::kCursorExpired) return true;
  if (options.node != 0 && !options.level.as_of) return false;
  return error.code == ErrorCode::kDeadline || IsCausedByCorruption(error);
}

class NextPageOperation final : public ComposedOperation<ScanPage> {
 public:
  NextPageOperation(std::shared_ptr<ScanProgress> progress,
                    std::optional<std::chrono::nanoseconds> patience)
      : progress_(std::move(progress)), patience_(patience) {}

 private:
  void Start() override {
    const ScanOptions options = progress_->options();
    CallPtr call = Calls::MakeScanNext(progress_->cursor(), options);
    auto& request = std::get<ScanRequest>(call->request);
    request.leaves_silent_node = options.node == 0 && (progress_->has_history() || patience_);
    if (patience_ && !progress_->has_history()) request.patience = *patience_;
    SubmitStep(std::move(call), &NextPageOperation::OnCursorPage);
  }

  void OnCursorPage(Result<ScanPage> page) {
    if (page) return Deliver(*std::move(page));
    if (!MayContinueAfter(page.error(), progress_->options())) return Complete(std::move(page));
    failure_ = std::move(page.error());
    ReadPastState();
  }

  void ReadPastState() {
    if (!progress_->Reopen()) return GiveUp("it has lost its cursor repeatedly");
    checked_through_ = progress_->unchanged_through();
    SubmitStep(ScanOfTheRest(AsOf(checked_through_)), &NextPageOperation::OnPastPage);
  }

  void OnPastPage(Result<ScanPage> page) {
    QUORATE_CLIENT_SITUATION_IF("client-past-scan-resumed", page.has_value());
    if (page) return Deliver(*std::move(page));
    const ErrorCode code = page.error().code;
    if (code != ErrorCode::kInvalid && code != ErrorCode::kCompacted) {
      return OnScanError(std::move(page.error()));
    }
    if (progress_->options().level.as_of) failure_ = std::move(page.error());
    SubmitStep(ScanOfTheRest(AtLeast(checked_through_)), &NextPageOperation::OnLaterState);
  }

  void OnLaterState(Result<ScanPage> page) {
    if (!page) return OnScanError(std::move(page.error()));
    held_ = *std::move(page);
    CheckForChanges({});
  }

  void OnScanError(Error error) {
    error.code == ErrorCode::kCursorExpired ? ReadPastState() : Fail(std::move(error));
  }

  // The caller's level has chosen the state, and says nothing about these reads. The scan has its
  // progress to lose, so it waits even for an only node that is restarting.
  CallPtr ScanOfTheRest(const Level& level) const {
    CallPtr call = Calls::MakeScan(progress_->range(),
                                   progress_->options().Level(level).SessionGuarantees(false));
    call->persistent = true;
    return call;
  }

  void CheckForChanges(std::chrono::milliseconds delay) {
    QUORATE_CLIENT_ASSERT(checked_through_.index >= progress_->unchanged_through().index,
                          "the check for changes never moves back");
    if (checked_through_.index >= held_.position().index) {
      QUORATE_CLIENT_SITUATION("client-scan-resumed");
      return Deliver(std::move(held_));
    }
    const ScanOptions scan = progress_->options();
    CallPtr call = Calls::MakeNextChanges(progress_->range(), {.from = checked_through_,
                                                               .quiet = kChangeCheckTime,
                                                               .node = scan.node,
                                                               .request_id = scan.request_id,
                                                               .cancellation = scan.cancellation,
                                                               .answer_at = held_.position().index,
                                                               .caller = scan.caller,
                                                               .offset = EntryOffset()});
    std::get<WatchRequest>(call->request).index_only = true;
    if (patience_) call->watch().PreferReload();
    call->timeout = scan.timeout;
    call->delay = delay;
    SubmitStep(std::move(call), &NextPageOperation::OnChanges);
  }

  void OnChanges(Result<ChangePage> page) {
    if (!page) return OnCheckError(std::move(page.error()));
    if (!page->changes.empty()) {
      const std::uint64_t changed_at = page->changes.front().revision;
      if (changed_at <= held_.position().index) {
        return GiveUp("the rest of the range has changed at index " + std::to_string(changed_at));
      }
      checked_through_ = held_.position();
    } else if (page->next.index > checked_through_.index) {
      checked_through_ = page->next;
    } else if (++stalled_checks_ > kMaxStalledChecks) {
      return GiveUp("no node could tell in time whether the rest of the range has changed");
    }
    CheckForChanges({});
  }

  void OnCheckError(Error error) {
    if (IsStopRequest(error) || error.code == ErrorCode::kDiverged) return Fail(std::move(error));
    const bool is_transient = error.error_class == ErrorClass::kNotExecuted &&
                              error.code != ErrorCode::kCompacted &&
                              error.code != ErrorCode::kDeadline;
    if (is_transient && ++stalled_checks_ <= kMaxStalledChecks) {
      return CheckForChanges(kChangeCheckDelay);
    }
    GiveUp("no node could tell whether the rest of the range has changed (" +
           std::string(ToString(error.code)) + ")");
  }

  // The pages of a new scan stand for those of the first one, and are reported as such.
  void Deliver(ScanPage page) {
    progress_->Advance(page);
    const ReadReply& first = progress_->first();
    const auto is_past = [](const ReadReply& read) {
      return read.certificate.basis == Basis::kAsOf;
    };
    if (page.position().index != first.position().index || is_past(page) != is_past(first)) {
      static_cast<ReadReply&>(page) = first;
    }
    Complete(std::move(page));
  }

  // Corruption and the history's floor have remedies of their own, so they keep their errors.
  void GiveUp(const std::string& reason) {
    QUORATE_CLIENT_SITUATION("client-scan-state-lost");
    if (failure_.code == ErrorCode::kCursorExpired || failure_.code == ErrorCode::kDeadline) {
      failure_.code = ErrorCode::kCursorExpired;
      failure_.error_class = ErrorClass::kFinal;
      failure_.detail = reason +
                        ". Start again, or continue after the last key in a later state. With "
                        "`quorate history on`, scans continue despite changes";
    }
    Fail(std::move(failure_));
  }

  void Fail(Error error) {
    if (!IsStopRequest(error)) {
      error.detail = "the scan was interrupted, and cannot continue in its state at index " +
                     std::to_string(progress_->first().certificate.applied_index) + ": " +
                     error.detail;
    }
    Complete(std::unexpected(std::move(error)));
  }

  const std::shared_ptr<ScanProgress> progress_;
  const std::optional<std::chrono::nanoseconds> patience_;
  Error failure_;          // why the scan needs a later state
  ScanPage held_;          // the first page of that state
  Token checked_through_;  // the rest of the range is unchanged up to here
  int stalled_checks_ = 0;
};

}  // namespace

ComposedOperationPtr<ScanPage> MakeNextPage(std::shared_ptr<ScanProgress> progress,
                                            std::optional<std::chrono::nanoseconds> patience) {
  return std::make_shared<NextPageOperation>(std::move(progress), patience);
}

void AsyncNextPage(Client& client, std::shared_ptr<ScanProgress> progress, Handler<ScanPage> done) {
  Submit(CoreOf(client), MakeNextPage(std::move(progress)), std::move(done), {});
}

}  // namespace quorate::internal
