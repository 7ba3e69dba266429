// A Call whose requests came in one HTTP request, and whose responses become the HTTP reply.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/etcd_api/json/json_writer.h"
#include "src/etcd_api/json/routes.h"
#include "src/etcd_api/json/schema.h"
#include "src/etcd_api/rpc/call.h"

namespace quorate::etcd_api::json {

// A stream is not writable while this much is queued or being written.
inline constexpr std::size_t kMaxQueuedLineBytes = 64 << 10;

class JsonCall final : public Call, public std::enable_shared_from_this<JsonCall> {
 public:
  // `requests` are Protobuf messages, and `request_memory` is their charge.
  JsonCall(boost::asio::io_context& loop, const Route& route, const HttpRequest& http,
           std::vector<std::string> requests, memory::Charge request_memory,
           HttpReplyCallback respond);

  void SetDeadline(Clock::time_point deadline);
  // Ends the call with this reply, which the service sees as a cancellation.
  void Cancel(const Status& status);
  // Ends the call without a reply, because its connection has closed.
  void Abandon();

  std::string_view method() const override { return route_.method; }
  const HttpRequest& request() const override { return request_; }
  std::optional<Clock::time_point> deadline() const override { return deadline_; }
  void SetListener(std::shared_ptr<Listener> listener) override;
  void PauseReading(bool paused) override;
  void AddHeader(std::string_view name, std::string value) override;
  std::size_t MemoryToSend(std::size_t bytes) const override;
  void Send(Message message) override;
  void SendPieces(LargeMessage pieces) override;
  void Finish(const Status& status) override;
  bool writable() override;
  bool ended() const override { return ended_; }

 private:
  class ChunkSource;
  using ChunkSink = std::function<void(HttpChunk)>;
  // A line of a stream, or the large response of another method.
  struct Line {
    std::string text;
    std::unique_ptr<JsonSteps> rest;  // is converted when the connection asks for it
    std::size_t queued_bytes = 0;
    memory::Charge charge;
  };

  void CopyMetadata(const HttpRequest& http);
  void DeliverRequests();
  void DeliverLater();
  void NotifyCancelled();
  void Respond(HttpReply reply);
  void BeginStream(HttpReply head);
  bool streams() const { return route_.streaming != Streaming::kNone; }
  void Queue(Message text, std::unique_ptr<JsonSteps> rest = nullptr);
  void SendLine(Message text, std::unique_ptr<JsonSteps> rest);
  void OnChunkWanted(ChunkSink sink);
  void Flush();
  void FlushLater();
  void Convert(Line& line) const;

  boost::asio::io_context& loop_;
  const Route& route_;
  const MessageType* const response_type_;
  std::string request_text_;  // holds the views of `request_`
  HttpRequest request_;
  std::optional<Clock::time_point> deadline_;
  boost::asio::steady_timer deadline_timer_;
  std::shared_ptr<Listener> listener_;
  bool ended_ = false;

  std::vector<std::string> requests_;
  memory::Charge request_memory_;
  std::size_t delivered_ = 0;  // the end of the requests counts as one more
  bool paused_ = false;

  HttpReplyCallback respond_;  // empty after the reply has begun
  std::vector<std::pair<std::string_view, std::string>> headers_;
  Message body_;  // of a method with one small response
  std::deque<Line> lines_;
  bool flush_posted_ = false;
  std::size_t queued_bytes_ = 0;  // includes the chunk that is being written
  std::size_t writing_bytes_ = 0;
  bool was_unwritable_ = false;
  ChunkSink sink_;  // set while the connection waits for a chunk
};

}  // namespace quorate::etcd_api::json
