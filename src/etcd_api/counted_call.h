// Wraps the transport's call in order to count and time it, and to end it from outside its service.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "src/etcd_api/rpc/call.h"
#include "src/etcd_api/rpc/call_counters.h"
#include "src/gateway/sharing/call_timer.h"

namespace quorate::etcd_api {

class CountedCall final : public Call, public std::enable_shared_from_this<CountedCall> {
 public:
  CountedCall(std::shared_ptr<Call> call, MethodCounters& counters, bool counts_latency);
  ~CountedCall() override;
  CountedCall(const CountedCall&) = delete;
  CountedCall& operator=(const CountedCall&) = delete;

  // Reports the call at its end, if it was delayed. `inbox` may be null.
  void ReportTo(gateway::CallInbox* inbox, std::string_view request_id);
  // `accepted_user` is as in CallTimer::SetCaller().
  void OnIdentified(std::shared_ptr<const std::string> accepted_user) {
    timer_.SetCaller(*request().usage, std::move(accepted_user));
  }
  // Finishes the call, which the service sees as a cancellation.
  void Abort(const Status& status);

  void SetListener(std::shared_ptr<Listener> listener) override;
  void Send(Message message) override;
  void SendPieces(LargeMessage pieces) override;
  void Finish(const Status& status) override;

  std::string_view method() const override { return call_->method(); }
  const HttpRequest& request() const override { return call_->request(); }
  std::optional<Clock::time_point> deadline() const override { return deadline_; }
  void PauseReading(bool paused) override { call_->PauseReading(paused); }
  void AddHeader(std::string_view name, std::string value) override {
    call_->AddHeader(name, std::move(value));
  }
  std::size_t MemoryToSend(std::size_t bytes) const override { return call_->MemoryToSend(bytes); }
  bool writable() override { return call_->writable(); }
  bool ended() const override { return call_->ended(); }

 private:
  class CountingListener;

  void Count(Code code);

  const std::shared_ptr<Call> call_;
  MethodCounters& counters_;
  const bool counts_latency_;
  const Clock::time_point started_ = Clock::now();
  const std::optional<Clock::time_point> deadline_;
  std::weak_ptr<Listener> listener_;
  gateway::CallTimer timer_;
  bool counted_ = false;
};

}  // namespace quorate::etcd_api
