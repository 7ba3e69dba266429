#include "src/etcd_api/counted_call.h"

#include <cstddef>

namespace quorate::etcd_api {
namespace {

class CountingListener final : public Call::Listener {
 public:
  CountingListener(std::shared_ptr<Call::Listener> listener, MethodCounters& counters)
      : listener_(std::move(listener)), counters_(counters) {}

  void OnMessage(std::string_view message) override {
    counters_.received_bytes += message.size();
    listener_->OnMessage(message);
  }
  void OnEndOfRequests() override { listener_->OnEndOfRequests(); }
  void OnWritable() override { listener_->OnWritable(); }
  void OnCancelled() override { listener_->OnCancelled(); }

 private:
  const std::shared_ptr<Call::Listener> listener_;
  MethodCounters& counters_;
};

}  // namespace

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

void CountedCall::Abort(const Status& status) {
  if (ended()) return;
  const std::shared_ptr<Listener> listener = listener_.lock();
  Finish(status);
  if (listener != nullptr) listener->OnCancelled();
}

void CountedCall::Send(std::string message) {
  counters_.sent_bytes += message.size();
  call_->Send(std::move(message));
}

void CountedCall::SendPieces(Pieces pieces) {
  counters_.sent_bytes += SizeOf(pieces);
  call_->SendPieces(std::move(pieces));
}

// The listener may be the only owner of this object, so the two functions below copy `call_`.

void CountedCall::SetListener(std::shared_ptr<Listener> listener) {
  listener_ = listener;
  const std::shared_ptr<Call> call = call_;
  call->SetListener(std::make_shared<CountingListener>(std::move(listener), counters_));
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
  if (!counts_latency_) return;
  counters_.CountLatency(
      std::chrono::duration_cast<std::chrono::microseconds>(Clock::now() - started_));
}

}  // namespace quorate::etcd_api
