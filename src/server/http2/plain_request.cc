#include "src/server/http2/plain_request.h"

#include <utility>

#include "src/server/http2/http2_limits.h"

namespace quorate::server {

std::shared_ptr<PlainRequest> PlainRequest::self() {
  return {shared_from_this(), this};
}

void PlainRequest::Advance() {
  if (closed()) {
    next_chunk_ = nullptr;
    if (const auto abandon = std::exchange(http_request().on_abandoned, nullptr)) abandon();
    return;
  }
  if (state_ == State::kNew) Start();
  if (state_ == State::kReadingBody) ReadBody();
  if (closed()) return;
  // After an early rejection, the rest of the body is read and discarded. If the stream were reset
  // instead, curl 7 would not show the reply.
  OpenWindow();
  if (next_chunk_ && !awaits_chunk_ && HasRoomForOutput()) RequestChunk();
}

void PlainRequest::Drain() {
  if (closed() || context().handler.EndsAtShutdown(http_request())) return;
  if (context().handler.IsLongRunning(http_request())) Reset(NGHTTP2_CANCEL);
}

// The request.

void PlainRequest::Start() {
  const HttpRequest& request = http_request();
  if (const auto valid = context().socket.ValidateAccess(request); !valid) {
    return Reject(403, "FORBIDDEN", valid.error());
  }
  if (request.Header("content-type").starts_with("application/grpc")) {
    return Reject(415, "UNSUPPORTED", "gRPC needs the method POST and Protobuf messages");
  }
  state_ = State::kReadingBody;
  if (input_ended()) return;
  if (auto valid = context().handler.ValidateCaller(request); !valid) {
    return SendReply(std::move(valid.error()));
  }
  if (ToLowerCase(request.Header("expect")) == "100-continue") {
    AddField(":status", "100");
    SubmitInterimResponse();
  }
}

void PlainRequest::ReadBody() {
  if (input_overflowed()) {
    return Reject(503, "OVERLOADED", "this node is receiving too many request bodies (--memory)");
  }
  if (input().size() > kHttp2MaxBodyBytes) {
    return Reject(413, "TOO_LARGE",
                  "the request body exceeds " + std::to_string(kHttp2MaxBodyBytes) + " bytes");
  }
  if (!input_ended()) return;
  body_ = input();
  body_bytes_ = ScopedCount(context().load.body_bytes, body_.size());
  DiscardInput();
  body_memory_ = memory::Charge(http_request().account, body_.size());  // replaces the input
  http_request().body = body_;
  state_ = State::kServing;
  context().handler.Serve(
      http_request(), [request = self()](HttpReply reply) { request->OnReply(std::move(reply)); });
}

void PlainRequest::OnInputTimeout() {
  if (state_ == State::kAnswered) return Reset(NGHTTP2_NO_ERROR);
  Reject(408, "TIMEOUT", "timed out waiting for the rest of the request body");
}

// The reply.

void PlainRequest::Reject(unsigned status, std::string_view code, const std::string& message) {
  SendReply(context().handler.ErrorReply(status, code, message));
}

void PlainRequest::OnReply(HttpReply reply) {
  const auto alive = self();  // the handler's callbacks may hold the last reference
  http_request().on_abandoned = nullptr;
  if (closed() || state_ != State::kServing) return;
  SendReply(std::move(reply));
}

void PlainRequest::SendReply(HttpReply reply) {
  state_ = State::kAnswered;
  DiscardInput();
  const std::string status = std::to_string(reply.status);
  const std::string length = std::to_string(reply.body.size());
  AddField(":status", status);
  if (!reply.content_type.empty()) AddField("content-type", reply.content_type);
  AddField("cache-control", "no-store");
  for (const auto& [name, value] : reply.headers) AddField(name, value);
  if (!reply.next_chunk && reply.status != 204 && reply.status != 304) {
    AddField("content-length", length);
  }
  const bool has_body =
      http_request().method != "HEAD" && (reply.next_chunk || !reply.body.empty());
  SubmitResponse(has_body);
  if (!has_body) return;
  QueueOutput(std::move(reply.body));
  CommitOutput(std::move(reply.reserved));
  next_chunk_ = std::move(reply.next_chunk);
  next_chunk_ ? Schedule() : EndOutput(Ending::kEndOfStream);
}

void PlainRequest::RequestChunk() {
  awaits_chunk_ = true;
  // The source may deliver its last chunk during the call, which resets `next_chunk_`.
  const HttpChunkSource source = next_chunk_;
  source([weak = std::weak_ptr(self())](HttpChunk chunk) {
    if (const auto request = weak.lock()) request->SendChunk(std::move(chunk));
  });
}

void PlainRequest::SendChunk(HttpChunk chunk) {
  if (closed() || !std::exchange(awaits_chunk_, false)) return;
  if (chunk.shared != nullptr) chunk.bytes.insert(0, *chunk.shared);
  QueueOutput(std::move(chunk.bytes));
  CommitOutput(std::move(chunk.reserved));
  if (chunk.then == HttpChunk::Then::kMore) return Schedule();
  EndOutput(chunk.then == HttpChunk::Then::kEnd ? Ending::kEndOfStream : Ending::kReset);
  next_chunk_ = nullptr;
}

}  // namespace quorate::server
