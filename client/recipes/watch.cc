// Watches by long polling: a node holds each request until it has changes or the poll ends.
// core/watch_router.cc chooses the nodes.
#include "quorate/watch.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "client/operations/make_call.h"
#include "client/recipes/composed_operation.h"

namespace quorate {

namespace {

using std::chrono::milliseconds;

constexpr internal::Operation kNextChanges{.name = "watch", .type = wire::FrameType::kWatch};
// The router ends a call soon after its quiet time, unless a large entry is still arriving. That
// may take this much longer.
constexpr milliseconds kEntryTransferTime = std::chrono::minutes(10);
// The delay after a failed call doubles between these.
constexpr milliseconds kFirstWatchRetryDelay{200};
constexpr milliseconds kMaxWatchRetryDelay{1000};
// The longest quiet time during trouble, so that its end is reported promptly.
constexpr milliseconds kTroubleQuietTime{1000};

bool EndsWatch(const Error& error) {
  return error.error_class != ErrorClass::kNotExecuted || error.code == ErrorCode::kCompacted ||
         error.password_rejected();
}

}  // namespace

internal::CallPtr AsyncCalls::MakeNextChanges(const Range& range, const WatchOptions& o) {
  auto state = std::make_unique<internal::WatchState>(o);
  internal::CallPtr call =
      internal::NewCall(kNextChanges, CallOptions()
                                          .Timeout(state->quiet() + kEntryTransferTime)
                                          .Node(o.node)
                                          .RequestId(o.request_id)
                                          .Cancellation(o.cancellation));
  call->caller = o.caller;
  Require(*call, internal::ValidateRange(range));
  call->request =
      internal::WatchRequest{.range = range, .previous = o.previous, .state = std::move(state)};
  return call;
}

// Continues through node failures. Ends on a final error or a rejected password, if changes have
// been compacted away, or if a callback throws.
class AsyncCalls::WatchOperation final : public internal::ComposedOperation<Token> {
 public:
  WatchOperation(Range range, Callback<bool(ChangePage&)> each, WatchOptions o)
      : range_(std::move(range)), each_(std::move(each)), quiet_(o.quiet), options_(std::move(o)) {}

 private:
  void Start() override {
    options_.quiet = trouble_.empty() ? quiet_ : std::min(quiet_, kTroubleQuietTime);
    internal::CallPtr call = MakeNextChanges(range_, options_);
    call->delay = delay_;
    SubmitStep(std::move(call), &WatchOperation::OnPage);
  }

  void OnPage(Result<ChangePage> page) {
    if (!page) return OnError(std::move(page.error()));
    const Token next = page->next;
    options_.from = next;
    if (options_.offset) options_.offset = page->offset.value_or(EntryOffset());
    if (next.index >= options_.answer_at) options_.answer_at = 0;
    delay_ = milliseconds(0);
    SetTrouble(page->trouble);
    bool more = true;
    RunCallback([&] { more = each_(*page); });
    if (!more) return Complete(next);
    Start();
  }

  void OnError(Error error) {
    if (EndsWatch(error)) return Complete(std::unexpected(std::move(error)));
    // Only the first error of a series is reported, because the details differ between attempts.
    if (delay_ == milliseconds(0)) SetTrouble(ToString(error));
    delay_ = std::clamp(2 * delay_, kFirstWatchRetryDelay, kMaxWatchRetryDelay);
    Start();
  }

  void SetTrouble(const std::string& trouble) {
    if (trouble == trouble_) return;
    trouble_ = trouble;
    if (options_.on_trouble) RunCallback([&] { options_.on_trouble(trouble_); });
  }

  const Range range_;
  const Callback<bool(ChangePage&)> each_;
  const milliseconds quiet_;  // as the caller set it
  WatchOptions options_;
  milliseconds delay_{0};  // before the next call; 0 unless the last one failed
  std::string trouble_;    // as last reported
};

internal::ComposedOperationPtr<Token> AsyncCalls::MakeWatch(const Range& range,
                                                            Callback<bool(ChangePage&)> each,
                                                            const WatchOptions& o) {
  return std::make_shared<WatchOperation>(range, std::move(each), o);
}

}  // namespace quorate
