// A gRPC call on an HTTP/2 stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/etcd_api/rpc/call.h"
#include "src/server/http2/stream.h"

namespace quorate::server {

class GrpcCall final : public Http2Stream, public etcd_api::Call {
 public:
  using Http2Stream::Http2Stream;

  void OnResponseSent() override;
  void Sweep(TimePoint now) override;
  void Drain() override;

  std::string_view method() const override { return http_request().target; }
  const HttpRequest& request() const override { return http_request(); }
  std::optional<Clock::time_point> deadline() const override { return deadline_; }
  void SetListener(std::shared_ptr<Listener> listener) override;
  void PauseReading(bool paused) override;
  // Metadata that is added after the response headers have been sent goes into the trailers.
  void AddHeader(std::string_view name, std::string value) override;
  void Send(Message message) override;
  void SendPieces(LargeMessage pieces) override;
  void Finish(const etcd_api::Status& status) override;
  bool writable() override;
  bool ended() const override { return state_ >= State::kFinished || closed(); }

 private:
  enum class State : std::uint8_t { kNew, kOpen, kFinished, kCancelled };

  void Advance() override;
  bool awaits_input() const override;
  void OnInputTimeout() override;
  void SendTrailers() override;

  void Start();
  void DeliverRequests();
  // Returns false if the next message is incomplete or invalid.
  bool DeliverMessage();
  void RejectCompressedMessage();
  void SendHeaders();
  void BeginMessage(std::size_t bytes);
  void EndMessage(memory::Charge reserved);
  // Ends the call on the transport's behalf.
  void Cancel(const etcd_api::Status& status);

  State state_ = State::kNew;
  std::optional<Clock::time_point> deadline_;
  std::shared_ptr<Listener> listener_;
  bool paused_ = false;
  bool delivered_end_ = false;
  bool was_unwritable_ = false;
  bool is_streaming_ = false;
  bool sent_headers_ = false;
  std::vector<std::pair<std::string_view, std::string>> metadata_;  // not sent yet
  etcd_api::Code code_ = etcd_api::Code::kOk;
};

}  // namespace quorate::server
