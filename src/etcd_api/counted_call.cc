#include "src/etcd_api/counted_call.h"

#include <cstddef>

#include "src/etcd_api/call_subject.h"

namespace quorate::etcd_api {
namespace {

gateway::CallReport::Outcome OutcomeOfCode(Code code) {
  using enum gateway::CallReport::Outcome;
  if (code == Code::kDeadlineExceeded || code == Code::kCancelled) return kTimedOut;
  return code == Code::kResourceExhausted || code == Code::kUnavailable ? kRejected : kAnswered;
}

}  // namespace

class CountedCall::CountingListener final : public Call::Listener {
 public:
  CountingListener(std::shared_ptr<Call::Listener> listener, CountedCall& call)
      : listener_(std::move(listener)),
        counters_(call.counters_),
        counted_(call.weak_from_this()) {}

  void OnMessage(std::string_view message) override {
    counters_.received_bytes += message.size();
    if (const auto call = counted_.lock()) {
      const CallSubject subject = SubjectOfCall(call->method(), message);
      call->timer_.SetSubject(subject.operation, subject.key);
    }
    listener_->OnMessage(message);
  }
  void OnEndOfRequests() override { listener_->OnEndOfRequests(); }
  void OnWritable() override { listener_->OnWritable(); }
  void OnCancelled() override {
    if (const auto call = counted_.lock()) call->timer_.Stop(Clock::now());
    listener_->OnCancelled();
  }

 private:
  const std::shared_ptr<Call::Listener> listener_;
  MethodCounters& counters_;
  const std::weak_ptr<CountedCall> counted_;
};

CountedCall::CountedCall(std::shared_ptr<Call> call, MethodCounters& counters, bool counts_latency)
    : call_(std::move(call)),
      counters_(counters),
      counts_latency_(counts_latency),
      deadline_(call_->deadline()) {
  ++counters_.started;
}

CountedCall::~CountedCall() {
  if (counted_) return;
  Count(deadline_ && *deadline_ <= Clock::now() ? Code::kDeadlineExceeded : Code::kCancelled);
}

// A JSON request may have waited before it became a call.
void CountedCall::ReportTo(gateway::CallInbox* inbox, std::string_view request_id) {
  const Waits& earlier = request().waits;
  timer_.Start(inbox, "etcd", request_id, started_ - earlier.queue - earlier.memory);
  if (!counts_latency_) timer_.MarkOpenEnded();
}

void CountedCall::Abort(const Status& status) {
  if (ended()) return;
  const std::shared_ptr<Listener> listener = listener_.lock();
  Finish(status);
  if (listener != nullptr) listener->OnCancelled();
}

void CountedCall::Send(Message message) {
  counters_.sent_bytes += message.bytes.size();
  call_->Send(std::move(message));
}

void CountedCall::SendPieces(LargeMessage pieces) {
  counters_.sent_bytes += SizeOf(pieces.bytes);
  call_->SendPieces(std::move(pieces));
}

// The listener may be the only owner of this object, so the two functions below copy `call_`.

void CountedCall::SetListener(std::shared_ptr<Listener> listener) {
  listener_ = listener;
  const std::shared_ptr<Call> call = call_;
  call->SetListener(std::make_shared<CountingListener>(std::move(listener), *this));
}

void CountedCall::Finish(const Status& status) {
  if (ended()) return;
  Count(status.code);
  const std::shared_ptr<Call> call = call_;
  call->Finish(status);
}

void CountedCall::Count(Code code) {
  counted_ = true;
  ++counters_.ended[static_cast<std::size_t>(code)];
  const Clock::time_point now = Clock::now();
  timer_.Stop(now);
  timer_.SetOutcome(call_->request(), OutcomeOfCode(code));
  timer_.Report();
  if (!counts_latency_) return;
  counters_.CountLatency(std::chrono::duration_cast<std::chrono::microseconds>(now - started_));
}

}  // namespace quorate::etcd_api
