#include "src/etcd_api/gateway/json_call.h"

#include <boost/asio/post.hpp>
#include <iterator>

#include "src/etcd_api/gateway/error_reply.h"
#include "src/etcd_api/gateway/json_writer.h"

namespace quorate::etcd_api::gateway {
namespace {

constexpr std::string_view kMetadataPrefix = "grpc-metadata-";
constexpr std::string_view kResultPrefix = R"({"result":)";
constexpr std::string_view kResultSuffix = "}\n";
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
                   std::vector<std::string> requests, memory::Charge request_memory,
                   HttpReplyCallback respond)
    : loop_(loop),
      route_(route),
      response_type_(FindMessageType(std::string(route.messages) + "Response")),
      deadline_timer_(loop),
      requests_(std::move(requests)),
      request_memory_(std::move(request_memory)),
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
  request_.usage = http.usage;
  request_.waits = http.waits;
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
    request_memory_.Resize(request_memory_.bytes() - message.size());
    listener->OnMessage(message);
  }
}

// Cancellation.

void JsonCall::SetDeadline(Clock::time_point deadline) {
  deadline_ = deadline;
  deadline_timer_.expires_at(deadline);
  deadline_timer_.async_wait([self = shared_from_this()](const boost::system::error_code& error) {
    if (!error) self->Cancel({Code::kDeadlineExceeded, "context deadline exceeded"});
  });
}

void JsonCall::Cancel(const Status& status) {
  if (ended_) return;
  NotifyCancelled();
  Finish(status);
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
  if (message.size() > JsonSteps::kStepBytes) {
    Pieces pieces;
    pieces.push_back(std::move(message));
    return SendPieces(std::move(pieces));
  }
  body_has_credit_ = message.size() <= std::exchange(credit_, 0);
  std::string json(streams() ? kResultPrefix : "");
  json.reserve(message.size() / 2 * 3 + 256);
  AppendJsonMessage(json, *response_type_, message);
  if (!streams()) return body_.swap(json);
  json += kResultSuffix;
  SendLine(std::move(json), nullptr);
}

// The request may have taken effect, so a lack of memory must look like an unknown outcome.
void JsonCall::SendPieces(Pieces pieces) {
  if (ended_ || response_type_ == nullptr) return;
  const std::size_t bytes = SizeOf(pieces);
  if (bytes <= JsonSteps::kStepBytes) return Call::SendPieces(std::move(pieces));
  const std::size_t credit = std::exchange(credit_, 0);
  if (bytes > credit && !memory()->HasRoom(bytes - credit)) {
    return Cancel(
        {Code::kUnavailable,
         "the response was dropped, because clients have not read earlier responses (--memory)"});
  }
  SendLine(std::string(streams() ? kResultPrefix : ""),
           std::make_unique<JsonSteps>(*response_type_, std::move(pieces)));
}

void JsonCall::SendLine(std::string text, std::unique_ptr<JsonSteps> rest) {
  const auto self = shared_from_this();
  Queue(std::move(text), std::move(rest));
  if (!streams()) return;  // the status is not known yet
  if (respond_) BeginStream({.content_type = kJsonContentType});
  Flush();
}

void JsonCall::Finish(const Status& status) {
  if (std::exchange(ended_, true)) return;
  const auto self = shared_from_this();
  deadline_timer_.cancel();
  // The listener may be the caller, so it is released later.
  if (listener_) boost::asio::post(loop_, [listener = std::move(listener_)] {});
  if (!streams()) {
    if (!status.ok()) return Respond(ErrorReply(status));
    if (!lines_.empty()) return BeginStream({.content_type = kJsonContentType, .admitted = true});
    return Respond(
        {.content_type = kJsonContentType, .body = std::move(body_), .admitted = body_has_credit_});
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

void JsonCall::Queue(std::string text, std::unique_ptr<JsonSteps> rest) {
  const std::size_t bytes = text.size() + (rest != nullptr ? rest->held_bytes() : 0);
  queued_bytes_ += bytes;
  lines_.push_back({std::move(text), std::move(rest), bytes, memory::Charge(memory(), bytes)});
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

// Some clients parse each chunk of a stream separately, so a chunk is exactly one line. Any other
// response is sent step by step.
void JsonCall::Flush() {
  if (!sink_ || flush_posted_ || (lines_.empty() && !ended_)) return;
  HttpChunk chunk;
  if (!lines_.empty()) {
    Line& line = lines_.front();
    if (!Convert(line)) {
      const ChunkSink sink = std::exchange(sink_, nullptr);
      Abandon();
      return sink({.then = HttpChunk::Then::kAbort});
    }
    if (line.rest != nullptr && streams()) return FlushLater();
    chunk.bytes = std::exchange(line.text, {});
    if (line.rest == nullptr) {
      writing_bytes_ = line.queued_bytes;
      lines_.pop_front();
    }
  }
  if (ended_ && lines_.empty()) chunk.then = HttpChunk::Then::kEnd;
  std::exchange(sink_, nullptr)(std::move(chunk));
}

void JsonCall::FlushLater() {
  flush_posted_ = true;
  boost::asio::post(loop_, [self = shared_from_this()] {
    self->flush_posted_ = false;
    self->Flush();
  });
}

// Does one step. Returns false if the line has no memory to grow.
bool JsonCall::Convert(Line& line) const {
  if (line.rest == nullptr) return true;
  line.rest->Append(line.text);
  const std::size_t kept_text = streams() ? line.text.capacity() : 0;
  if (!line.charge.TryResize(kept_text + line.rest->held_bytes())) return false;
  if (!line.rest->done()) return true;
  line.rest = nullptr;
  if (streams()) line.text += kResultSuffix;
  return true;
}

}  // namespace quorate::etcd_api::gateway
