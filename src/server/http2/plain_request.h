// An HTTP/2 request that is not gRPC. Its handler sees it as it would see one of HTTP/1.1.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "src/gateway/message/message.h"
#include "src/server/http2/stream.h"
#include "src/server/protocol/scoped_count.h"

namespace quorate::server {

class PlainRequest final : public Http2Stream {
 public:
  using Http2Stream::Http2Stream;

  void Drain() override;

 private:
  enum class State : std::uint8_t { kNew, kReadingBody, kServing, kAnswered };

  void Advance() override;
  bool awaits_input() const override { return !input_ended(); }
  void OnInputTimeout() override;
  // The source already holds the memory for one chunk, which only sending can release.
  bool yields_to_congestion() const override { return queued_bytes() > 0; }

  std::shared_ptr<PlainRequest> self();
  void Start();
  void ReadBody();
  void Reject(unsigned status, std::string_view code, const std::string& message);
  void OnReply(HttpReply reply);
  void SendReply(HttpReply reply);
  void RequestChunk();
  void SendChunk(HttpChunk chunk);

  State state_ = State::kNew;
  std::string body_;  // stays valid for the handler after the stream has closed
  ScopedCount body_bytes_;
  memory::Charge body_memory_;
  HttpChunkSource next_chunk_;
  bool awaits_chunk_ = false;
};

}  // namespace quorate::server
