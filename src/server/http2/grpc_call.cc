#include "src/server/http2/grpc_call.h"

#include "src/etcd_api/rpc/grpc_timeout.h"
#include "src/server/http2/grpc_format.h"

namespace quorate::server {
namespace {

// Bounds the time for which one call occupies the thread.
constexpr int kGrpcMessagesPerRun = 64;

etcd_api::Status GrpcDeadlineExceeded() {
  return {etcd_api::Code::kDeadlineExceeded, "context deadline exceeded"};
}

}  // namespace

void GrpcCall::Advance() {
  if (!ended() && input_overflowed()) {
    Cancel(etcd_api::NoMemoryStatus());
  }
  if (!ended() && state_ == State::kNew) Start();
  if (listener_ != nullptr) {
    DeliverRequests();
    if (was_unwritable_ && writable()) {
      was_unwritable_ = false;
      listener_->OnWritable();
    }
    if (is_streaming_ && !ended()) SendHeaders();
  }
  if (!ended()) return;
  DiscardInput();
  const auto listener = std::exchange(listener_, nullptr);
  if (listener != nullptr && state_ != State::kFinished) listener->OnCancelled();
}

void GrpcCall::Start() {
  state_ = State::kOpen;
  if (const auto valid = context().socket.ValidateAccess(request()); !valid) {
    return Finish({etcd_api::Code::kUnauthenticated, valid.error()});
  }
  if (const std::string_view text = request().Header("grpc-timeout"); !text.empty()) {
    const auto timeout = etcd_api::ParseGrpcTimeout(text);
    if (!timeout) return Finish({etcd_api::Code::kInternal, "malformed grpc-timeout"});
    if (timeout->count() == 0) return Finish(GrpcDeadlineExceeded());
    deadline_ = Clock::now() + *timeout;
  }
  is_streaming_ = context().handler.IsStreamingMethod(method());
  context().handler.StartCall(std::shared_ptr<Call>(shared_from_this(), this));
}

// Clients enforce their deadlines themselves, so the precision of a sweep is enough.
void GrpcCall::Sweep(TimePoint now) {
  if (deadline_ && *deadline_ <= now) Cancel(GrpcDeadlineExceeded());
  Http2Stream::Sweep(now);
}

void GrpcCall::Drain() {
  if (ended() || context().handler.EndsAtShutdown(request())) return;
  if (context().handler.IsStreamingMethod(method())) {
    Cancel(etcd_api::EtcdError(etcd_api::Code::kUnavailable, "server stopped"));
  }
}

void GrpcCall::Cancel(const etcd_api::Status& status) {
  if (ended()) return;
  Finish(status);
  state_ = State::kCancelled;
}

// Requests.

void GrpcCall::SetListener(std::shared_ptr<Listener> listener) {
  if (!ended()) {
    listener_ = std::move(listener);
    Schedule();
  } else if (state_ != State::kFinished) {
    listener->OnCancelled();
  }
}

void GrpcCall::PauseReading(bool paused) {
  if (std::exchange(paused_, paused) && !paused) Schedule();
}

void GrpcCall::DeliverRequests() {
  int delivered = 0;
  while (!ended() && !paused_ && delivered < kGrpcMessagesPerRun && DeliverMessage()) ++delivered;
  if (ended()) return;
  TrimInput();
  if (paused_) return;
  if (delivered == kGrpcMessagesPerRun) return Schedule();
  OpenWindow();
  if (!input_ended() || std::exchange(delivered_end_, true)) return;
  if (input().empty()) return listener_->OnEndOfRequests();
  Cancel({etcd_api::Code::kInternal, "the last request message is incomplete"});
}

bool GrpcCall::DeliverMessage() {
  const std::string_view bytes = input();
  if (bytes.size() < GrpcPrefix::kBytes) return false;
  const GrpcPrefix prefix = GrpcPrefix::Decode(bytes);
  if (prefix.flags != 0) {
    RejectCompressedMessage();
    return false;
  }
  if (prefix.length > etcd_api::kMaxRequestMessageBytes) {
    Cancel({etcd_api::Code::kResourceExhausted,
            "grpc: received message larger than max (" + std::to_string(prefix.length) + " vs. " +
                std::to_string(etcd_api::kMaxRequestMessageBytes) + ")"});
    return false;
  }
  if (bytes.size() < GrpcPrefix::kBytes + prefix.length) return false;
  ConsumeInput(GrpcPrefix::kBytes + prefix.length);
  listener_->OnMessage(bytes.substr(GrpcPrefix::kBytes, prefix.length));
  return true;
}

void GrpcCall::RejectCompressedMessage() {
  const std::string_view encoding = request().Header("grpc-encoding");
  if (input().front() != 1 || encoding.empty() || encoding == "identity") {
    return Cancel({etcd_api::Code::kInternal, "a request message has an invalid compression flag"});
  }
  AddHeader("grpc-accept-encoding", "identity");
  Cancel({etcd_api::Code::kUnimplemented,
          "compressed messages are not supported (grpc-encoding: " + std::string(encoding) + ")"});
}

bool GrpcCall::awaits_input() const {
  return !ended() && listener_ != nullptr && !paused_ && !input().empty();
}

void GrpcCall::OnInputTimeout() {
  Cancel({etcd_api::Code::kUnavailable, "timed out waiting for the rest of a request message"});
}

// Responses.

void GrpcCall::AddHeader(std::string_view name, std::string value) {
  if (!ended()) metadata_.emplace_back(name, std::move(value));
}

void GrpcCall::SendHeaders() {
  if (std::exchange(sent_headers_, true)) return;
  AddField(":status", "200");
  AddField("content-type", "application/grpc");
  for (const auto& [name, value] : metadata_) AddField(name, value);
  SubmitResponse(true);
  metadata_.clear();
}

void GrpcCall::BeginMessage(std::size_t bytes) {
  SendHeaders();
  QueueOutput(GrpcPrefix{.length = static_cast<std::uint32_t>(bytes)}.Encode());
}

void GrpcCall::EndMessage(memory::Charge reserved) {
  CommitOutput(std::move(reserved));
  if (!HasRoomForOutput()) was_unwritable_ = true;
}

void GrpcCall::Send(Message message) {
  if (ended()) return;
  BeginMessage(message.bytes.size());
  QueueOutput(std::move(message.bytes));
  EndMessage(std::move(message.reserved));
}

void GrpcCall::SendPieces(LargeMessage pieces) {
  if (ended()) return;
  BeginMessage(etcd_api::SizeOf(pieces.bytes));
  for (std::string& piece : pieces.bytes) QueueOutput(std::move(piece));
  EndMessage(std::move(pieces.reserved));
}

bool GrpcCall::writable() {
  if (ended()) return false;
  if (HasRoomForOutput()) return true;
  was_unwritable_ = true;
  return false;
}

void GrpcCall::Finish(const etcd_api::Status& status) {
  if (ended()) return;
  if (!status.message.empty()) AddHeader("grpc-message", EncodeGrpcText(status.message));
  if (!status.detail.empty()) AddHeader("quorate-error", EncodeGrpcText(status.detail));
  code_ = status.code;
  state_ = State::kFinished;
  Schedule();  // the listener may be the caller, so it is released later
  sent_headers_ ? EndOutput(Ending::kTrailers) : SendTrailers();
}

// Tells the client to stop sending (RFC 9113, section 8.1).
void GrpcCall::OnResponseSent() {
  if (!input_ended()) Reset(NGHTTP2_NO_ERROR);
}

// A call without response headers gets a single header block.
void GrpcCall::SendTrailers() {
  if (!sent_headers_) {
    AddField(":status", "200");
    AddField("content-type", "application/grpc");
  }
  const std::string code = std::to_string(static_cast<int>(code_));
  AddField("grpc-status", code);
  for (const auto& [name, value] : metadata_) AddField(name, value);
  sent_headers_ ? SubmitTrailers() : SubmitResponse(false);
}

}  // namespace quorate::server
