#include "src/etcd_api/json/json_call.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <iterator>

#include "src/etcd_api/json/error_reply.h"
#include "src/etcd_api/json/json_writer.h"

namespace quorate::etcd_api::json {
namespace {

constexpr std::string_view kMetadataPrefix = "grpc-metadata-";
constexpr std::string_view kResultPrefix = R"({"result":)";
constexpr std::string_view kResultSuffix = "}\n";
// Other connections are served after this many requests of one body.
constexpr std::size_t kRequestsPerTurn = 64;
// With its field names, the JSON of short keys and values is up to this many times their encoding.
constexpr std::size_t kJsonExpansion = 4;
// HTTP/2 queues two chunks of a response, and each may exceed a step by one key and value.
constexpr std::size_t kJsonChunkMemory = 3 * JsonSteps::kStepBytes;
// The memory of a request includes this much output.
constexpr std::size_t kShortLineBytes = 2 << 10;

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

// A small message is replaced by its text. A large one stays beside the chunks in the transport,
// or beside the whole line of a stream, in which base64 adds a third.
std::size_t JsonCall::MemoryToSend(std::size_t bytes) const {
  if (bytes <= JsonSteps::kStepBytes) return kJsonExpansion * bytes;
  return bytes + kJsonChunkMemory + (streams() ? bytes / 3 * 4 : 0);
}

// Small messages have no reservation, so a stream without memory must first send what it has.
bool JsonCall::writable() {
  if (queued_bytes_ < kShortLineBytes) return true;
  if (queued_bytes_ < kMaxQueuedLineBytes && memory()->AskForBuffer(kShortLineBytes)) return true;
  was_unwritable_ = true;
  return false;
}

void JsonCall::Send(Message message) {
  if (ended_ || response_type_ == nullptr) return;
  if (message.bytes.size() > JsonSteps::kStepBytes) {
    LargeMessage pieces{.reserved = std::move(message.reserved)};
    pieces.bytes.push_back(std::move(message.bytes));
    return SendPieces(std::move(pieces));
  }
  Message json{std::string(streams() ? kResultPrefix : ""), std::move(message.reserved)};
  json.bytes.reserve(message.bytes.size() / 2 * 3 + 256);
  AppendJsonMessage(json.bytes, *response_type_, message.bytes);
  if (streams()) {
    json.bytes += kResultSuffix;
    return SendLine(std::move(json), nullptr);
  }
  body_ = std::move(json);
}

void JsonCall::SendPieces(LargeMessage pieces) {
  if (ended_ || response_type_ == nullptr) return;
  if (SizeOf(pieces.bytes) <= JsonSteps::kStepBytes) return Call::SendPieces(std::move(pieces));
  SendLine({std::string(streams() ? kResultPrefix : ""), std::move(pieces.reserved)},
           std::make_unique<JsonSteps>(*response_type_, std::move(pieces.bytes)));
}

void JsonCall::SendLine(Message text, std::unique_ptr<JsonSteps> rest) {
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
    if (!lines_.empty()) return BeginStream({.content_type = kJsonContentType});
    return Respond({.content_type = kJsonContentType,
                    .body = std::move(body_.bytes),
                    .reserved = std::move(body_.reserved)});
  }
  if (!status.ok()) Queue({ErrorLine(status)});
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

// A reservation may exceed MemoryToSend() of a line, if the service expects many field names.
void JsonCall::Queue(Message text, std::unique_ptr<JsonSteps> rest) {
  const std::size_t bytes = rest != nullptr ? rest->held_bytes() : text.bytes.size();
  memory::Charge charge(memory());
  charge.Merge(std::move(text.reserved));
  charge.Resize(rest != nullptr ? std::max(charge.bytes(), MemoryToSend(bytes)) : bytes);
  queued_bytes_ += bytes;
  lines_.push_back({std::move(text.bytes), std::move(rest), bytes, std::move(charge)});
}

void JsonCall::OnChunkWanted(ChunkSink sink) {
  const bool was_writable = writable() && !was_unwritable_;
  queued_bytes_ -= std::exchange(writing_bytes_, 0);
  if (!was_writable && writable()) {
    was_unwritable_ = false;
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
    if (line.rest != nullptr) Convert(line);
    if (line.rest != nullptr && streams()) return FlushLater();
    chunk.bytes = std::exchange(line.text, {});
    chunk.reserved = line.charge.Split(line.rest != nullptr ? chunk.bytes.size() : SIZE_MAX);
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

// Does one step. A chunk takes the place of its predecessor, whose memory has just been released.
void JsonCall::Convert(Line& line) const {
  const std::size_t held = line.rest->held_bytes();
  if (line.text == kResultPrefix) line.text.reserve(line.charge.bytes() - held);  // avoids doubling
  line.rest->Append(line.text);
  const std::size_t used = line.text.size() + line.rest->held_bytes();
  const std::size_t useful = streams() ? SIZE_MAX : line.rest->held_bytes() + kJsonChunkMemory;
  line.charge.Resize(std::max(used, std::min(line.charge.bytes(), useful)));
  if (!line.rest->done()) return;
  line.rest = nullptr;
  if (streams()) line.text += kResultSuffix;
}

}  // namespace quorate::etcd_api::json
