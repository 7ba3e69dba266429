#include "src/etcd_api/gateway/json_call.h"

#include <boost/asio/post.hpp>
#include <iterator>

#include "src/etcd_api/gateway/error_reply.h"
#include "src/etcd_api/gateway/json_writer.h"

namespace quorate::etcd_api::gateway {
namespace {

constexpr std::string_view kMetadataPrefix = "grpc-metadata-";
// Other connections are served after this many requests of one body.
constexpr std::size_t kRequestsPerTurn = 64;

}  // namespace

// The connection owns it, and releases it when it closes.
class JsonCall::ChunkSource {
 public:
  explicit ChunkSource(std::shared_ptr<JsonCall> call) : call_(std::move(call)) {}
  ChunkSource(const ChunkSource&) = delete;
  ChunkSource& operator=(const ChunkSource&) = delete;
  ~ChunkSource() { call_->Abandon(); }

  void Next(ChunkSink sink) const { call_->OnChunkWanted(std::move(sink)); }

 private:
  const std::shared_ptr<JsonCall> call_;
};

JsonCall::JsonCall(boost::asio::io_context& loop, const Route& route, const HttpRequest& http,
                   std::vector<std::string> requests, HttpReplyCallback respond)
    : loop_(loop),
      route_(route),
      response_type_(FindMessageType(std::string(route.messages) + "Response")),
      deadline_timer_(loop),
      requests_(std::move(requests)),
      respond_(std::move(respond)) {
  CopyMetadata(http);
}

// The call may outlive the connection, which owns the text of `http`.
void JsonCall::CopyMetadata(const HttpRequest& http) {
  std::size_t bytes = 0;
  for (const auto& [name, value] : http.headers) bytes += name.size() + value.size();
  request_text_.reserve(bytes);
  const auto keep = [this](std::string_view text) {
    request_text_ += text;
    return std::string_view(request_text_).substr(request_text_.size() - text.size());
  };
  // Real headers come first, so that metadata cannot replace one such as Host.
  for (const bool metadata : {false, true}) {
    for (const auto& [name, value] : http.headers) {
      if ((ToLowerCase(name.substr(0, kMetadataPrefix.size())) == kMetadataPrefix) != metadata) {
        continue;
      }
      const std::string_view kept_name = keep(name.substr(metadata ? kMetadataPrefix.size() : 0));
      request_.headers.emplace_back(kept_name, keep(value));
    }
  }
  request_.method = "POST";
  request_.target = route_.method;
  request_.remote_address = http.remote_address;
  request_.user = http.user;
  request_.secure = http.secure;
  request_.account = http.account;
}

// Requests.

void JsonCall::SetListener(std::shared_ptr<Listener> listener) {
  if (ended_) return;
  listener_ = std::move(listener);
  DeliverRequests();
}

void JsonCall::PauseReading(bool paused) {
  if (std::exchange(paused_, paused) && !paused) DeliverLater();
}

void JsonCall::DeliverLater() {
  boost::asio::post(loop_, [self = shared_from_this()] { self->DeliverRequests(); });
}

void JsonCall::DeliverRequests() {
  const std::shared_ptr<Listener> listener = listener_;
  for (std::size_t turn = 0; listener_ && !paused_ && delivered_ <= requests_.size(); ++turn) {
    if (turn == kRequestsPerTurn) return DeliverLater();
    const std::size_t index = delivered_++;
    if (index == requests_.size()) return listener->OnEndOfRequests();
    const std::string message = std::move(requests_[index]);
    listener->OnMessage(message);
  }
}

// Cancellation.

void JsonCall::SetDeadline(Clock::time_point deadline) {
  deadline_ = deadline;
  deadline_timer_.expires_at(deadline);
  deadline_timer_.async_wait([self = shared_from_this()](const boost::system::error_code& error) {
    if (error || self->ended_) return;
    self->NotifyCancelled();
    self->Finish({Code::kDeadlineExceeded, "context deadline exceeded"});
  });
}

void JsonCall::Abandon() {
  ended_ = true;
  deadline_timer_.cancel();
  NotifyCancelled();
  respond_ = nullptr;
  sink_ = nullptr;
  lines_.clear();
}

void JsonCall::NotifyCancelled() {
  if (listener_ == nullptr) return;
  boost::asio::post(loop_, [listener = std::move(listener_)] { listener->OnCancelled(); });
}

// Responses.

void JsonCall::AddHeader(std::string_view name, std::string value) {
  if (respond_) headers_.emplace_back(name, std::move(value));
}

void JsonCall::Send(std::string message) {
  if (ended_ || response_type_ == nullptr) return;
  const bool streams = route_.streaming != Streaming::kNone;
  std::string json = streams ? R"({"result":)" : "";
  json.reserve(message.size() / 2 * 3 + 256);
  AppendJsonMessage(json, *response_type_, message);
  if (!streams) return body_.swap(json);
  const auto self = shared_from_this();
  json += "}\n";
  Queue(std::move(json));
  if (respond_) BeginStream({.content_type = kJsonContentType});
  Flush();
}

void JsonCall::Finish(const Status& status) {
  if (std::exchange(ended_, true)) return;
  const auto self = shared_from_this();
  deadline_timer_.cancel();
  // The listener may be the caller, so it is released later.
  if (listener_) boost::asio::post(loop_, [listener = std::move(listener_)] {});
  if (route_.streaming == Streaming::kNone) {
    if (!status.ok()) return Respond(ErrorReply(status));
    return Respond({.content_type = kJsonContentType, .body = std::move(body_)});
  }
  if (!status.ok()) Queue(ErrorLine(status));
  if (respond_) BeginStream(ErrorHead(status));
  Flush();
}

void JsonCall::Respond(HttpReply reply) {
  reply.headers.insert(reply.headers.end(), std::move_iterator(headers_.begin()),
                       std::move_iterator(headers_.end()));
  std::exchange(respond_, nullptr)(std::move(reply));
}

void JsonCall::BeginStream(HttpReply head) {
  head.next_chunk = [source = std::make_shared<ChunkSource>(shared_from_this())](ChunkSink sink) {
    source->Next(std::move(sink));
  };
  Respond(std::move(head));
}

void JsonCall::Queue(std::string line) {
  queued_bytes_ += line.size();
  lines_.push_back(std::move(line));
}

void JsonCall::OnChunkWanted(ChunkSink sink) {
  const bool was_writable = writable();
  queued_bytes_ -= std::exchange(writing_bytes_, 0);
  if (!was_writable && writable()) {
    boost::asio::post(loop_, [self = shared_from_this()] {
      const std::shared_ptr<Listener> listener = self->listener_;
      if (listener != nullptr && self->writable()) listener->OnWritable();
    });
  }
  sink_ = std::move(sink);
  Flush();
}

// Some clients parse each chunk separately, so a chunk is exactly one line.
void JsonCall::Flush() {
  if (!sink_ || (lines_.empty() && !ended_)) return;
  HttpChunk chunk;
  if (!lines_.empty()) {
    chunk.bytes = std::move(lines_.front());
    lines_.pop_front();
    writing_bytes_ = chunk.bytes.size();
  }
  if (ended_ && lines_.empty()) chunk.then = HttpChunk::Then::kEnd;
  std::exchange(sink_, nullptr)(std::move(chunk));
}

}  // namespace quorate::etcd_api::gateway
