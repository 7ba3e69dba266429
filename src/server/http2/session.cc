#include "src/server/http2/session.h"

#include <algorithm>
#include <array>
#include <new>
#include <utility>

#include "src/etcd_api/http2_rate_limits.h"
#include "src/server/http/http_limits.h"
#include "src/server/http2/grpc_call.h"
#include "src/server/http2/grpc_format.h"
#include "src/server/http2/http2_limits.h"
#include "src/server/http2/plain_request.h"

namespace quorate::server {
namespace {

constexpr std::size_t kHttp2StreamsPerRun = 512;
constexpr std::size_t kHttp2BytesPerRun = 1 << 20;
constexpr std::size_t kHttp2FrameBytes = 256;
constexpr std::size_t kHttp2MaxUnsentFrames = 1'000;

std::string_view AsText(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

bool EndsStream(const nghttp2_frame& frame) {
  return (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) &&
         (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
}

}  // namespace

struct Http2Session::Callbacks {
  static Http2Session& Of(void* user_data) { return *static_cast<Http2Session*>(user_data); }

  static int OnBeginHeaders(nghttp2_session*, const nghttp2_frame* frame, void* user_data) {
    Http2Session& self = Of(user_data);
    self.block_.Clear();
    self.block_stream_ = frame->hd.stream_id;
    self.block_is_post_ = self.block_is_grpc_ = false;
    self.block_wait_.Reset();
    return 0;
  }
  static int OnHeader(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                      std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                      std::uint8_t, void* user_data) {
    return Of(user_data).OnHeader(frame->hd.stream_id, AsText(name, name_size),
                                  AsText(value, value_size));
  }
  // Only a stream's own window holds back the client, so that a paused stream blocks no other.
  static int OnData(nghttp2_session* session, std::uint8_t, std::int32_t id,
                    const std::uint8_t* data, std::size_t size, void* user_data) {
    nghttp2_session_consume_connection(session, size);
    if (Http2Stream* const stream = Of(user_data).Find(id)) stream->OnData(AsText(data, size));
    return 0;
  }
  static int OnFrame(nghttp2_session*, const nghttp2_frame* frame, void* user_data) {
    Of(user_data).OnFrame(*frame);
    return 0;
  }
  static int OnFrameSent(nghttp2_session*, const nghttp2_frame* frame, void* user_data) {
    Of(user_data).OnFrameSent(*frame);
    return 0;
  }
  static int OnStreamClosed(nghttp2_session*, std::int32_t id, std::uint32_t, void* user_data) {
    Of(user_data).OnStreamClosed(id);
    return 0;
  }

  static nghttp2_session* NewSession(Http2Session& self) {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_option* options = nullptr;
    nghttp2_session* session = nullptr;
    if (nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&options) == 0) {
      nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, OnBeginHeaders);
      nghttp2_session_callbacks_set_on_header_callback(callbacks, OnHeader);
      nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, OnData);
      nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, OnFrame);
      nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, OnFrameSent);
      nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, OnStreamClosed);
      nghttp2_option_set_no_auto_window_update(options, 1);
      nghttp2_option_set_no_http_messaging(options, 1);  // HeaderBlock checks the fields instead
      nghttp2_option_set_no_closed_streams(options, 1);
      RaiseHttp2RateLimits(options);
      nghttp2_session_server_new2(&session, callbacks, &self, options);
    }
    nghttp2_option_del(options);
    nghttp2_session_callbacks_del(callbacks);
    if (session == nullptr) throw std::bad_alloc();
    return session;
  }
};

Http2Session::Http2Session(Http2Handler& handler, Http2Socket& socket, HttpLoad& load)
    : context_{.handler = handler, .socket = socket, .load = load} {
  context_.session = Callbacks::NewSession(*this);
  const std::array<nghttp2_settings_entry, 4> settings = {{
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kHttp2MaxStreamsPerConnection},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kHttp2StreamWindow},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, kHttpMaxHeaderBytes},
      {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
  }};
  nghttp2_submit_settings(context_.session, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(context_.session, NGHTTP2_FLAG_NONE, 0,
                                        kHttp2ConnectionWindow);
}

Http2Session::~Http2Session() {
  Close();
}

void Http2Session::Close() {
  if (context_.session == nullptr) return;
  for (const auto& [id, stream] : streams_) stream->OnClosed();
  nghttp2_session_del(std::exchange(context_.session, nullptr));
  streams_.clear();
  while (has_work()) RunStreams();
}

bool Http2Session::Receive(std::string_view input) {
  context_.usage->OnInput();
  if (context_.session == nullptr) return true;
  const auto* bytes = reinterpret_cast<const std::uint8_t*>(input.data());
  return nghttp2_session_mem_recv(context_.session, bytes, input.size()) >= 0;
}

void Http2Session::RunStreams() {
  context_.handled_bytes = 0;
  for (std::size_t runs = 0; runs < kHttp2StreamsPerRun && !context_.ready.empty(); ++runs) {
    const std::shared_ptr<Http2Stream> stream = std::move(context_.ready.front());
    context_.ready.pop_front();
    stream->Run();
    if (context_.handled_bytes >= kHttp2BytesPerRun) break;
  }
  if (context_.was_congested && !context_.is_congested()) {
    context_.was_congested = false;
    for (const auto& [id, stream] : streams_) stream->ScheduleIfWritable();
  }
}

bool Http2Session::Produce(std::string& output, std::size_t limit) {
  while (context_.session != nullptr && output.size() < limit) {
    const std::uint8_t* bytes = nullptr;
    const ssize_t size = nghttp2_session_mem_send(context_.session, &bytes);
    if (size < 0) return false;
    if (size == 0) break;
    context_.produced_bytes += static_cast<std::size_t>(size);
    output.append(AsText(bytes, static_cast<std::size_t>(size)));
  }
  return true;
}

// With TLS, `unacknowledged` includes the framing of records, and may exceed what was produced.
void Http2Session::Acknowledge(std::uint64_t unacknowledged) {
  const std::uint64_t before = acknowledged_bytes_;
  acknowledged_bytes_ = context_.produced_bytes - std::min(context_.produced_bytes, unacknowledged);
  for (const auto& [id, stream] : streams_) stream->ExcuseIfInTransit(before);
}

bool Http2Session::Sweep(Http2Stream::TimePoint now) {
  for (const auto& [id, stream] : streams_) stream->Sweep(now);
  return block_wait_.Observe(block_stream_ != 0, now) < kHttpTransferTimeout;
}

void Http2Session::ResetStalledStreams(Http2Stream::TimePoint now) {
  for (const auto& [id, stream] : streams_) stream->ResetIfStalled(now);
}

void Http2Session::Drain() {
  if (context_.session == nullptr) return;
  draining_ = true;
  nghttp2_submit_goaway(context_.session, NGHTTP2_FLAG_NONE,
                        nghttp2_session_get_last_proc_stream_id(context_.session), NGHTTP2_NO_ERROR,
                        nullptr, 0);
  for (const auto& [id, stream] : streams_) stream->Drain();
  context_.socket.Wake();
}

bool Http2Session::wants_input() const {
  return context_.session == nullptr ||
         nghttp2_session_get_outbound_queue_size(context_.session) < kHttp2MaxUnsentFrames;
}

std::size_t Http2Session::unsent_frame_bytes() const {
  if (context_.session == nullptr) return 0;
  return nghttp2_session_get_outbound_queue_size(context_.session) * kHttp2FrameBytes;
}

bool Http2Session::has_work() {
  return !context_.ready.empty() || (context_.was_congested && !context_.is_congested());
}

bool Http2Session::has_output() const {
  return context_.session != nullptr && nghttp2_session_want_write(context_.session) != 0;
}

bool Http2Session::finished() const {
  return context_.session != nullptr && nghttp2_session_want_read(context_.session) == 0 &&
         !has_output();
}

// Events of libnghttp2.

Http2Stream* Http2Session::Find(std::int32_t id) const {
  const auto found = streams_.find(id);
  return found == streams_.end() ? nullptr : found->second.get();
}

// gRPC clients report ENHANCE_YOUR_CALM as RESOURCE_EXHAUSTED.
int Http2Session::OnHeader(std::int32_t id, std::string_view name, std::string_view value) {
  const bool valid = block_.Add(name, value);
  if (name == ":method") block_is_post_ = value == "POST";
  if (name == "content-type") block_is_grpc_ = IsGrpcContentType(value);
  if (valid && block_.size() <= kHttpMaxHeaderBytes) return 0;
  block_.Clear();
  nghttp2_submit_rst_stream(context_.session, NGHTTP2_FLAG_NONE, id,
                            valid ? NGHTTP2_ENHANCE_YOUR_CALM : NGHTTP2_PROTOCOL_ERROR);
  return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
}

void Http2Session::OnFrame(const nghttp2_frame& frame) {
  if (frame.hd.type == NGHTTP2_HEADERS) {
    block_stream_ = 0;
    if (frame.headers.cat == NGHTTP2_HCAT_REQUEST) OpenStream(frame.hd.stream_id);
  }
  if (!EndsStream(frame)) return;
  if (Http2Stream* const stream = Find(frame.hd.stream_id)) stream->OnEndOfInput();
}

void Http2Session::OnFrameSent(const nghttp2_frame& frame) const {
  if (!EndsStream(frame)) return;
  if (Http2Stream* const stream = Find(frame.hd.stream_id)) stream->OnResponseSent();
}

void Http2Session::OnStreamClosed(std::int32_t id) {
  if (id == block_stream_) block_stream_ = 0;
  if (const auto entry = streams_.extract(id)) entry.mapped()->OnClosed();
}

// libnghttp2 limits the open streams of the connection. The closed ones that are still in use get
// the same allowance again.
bool Http2Session::AdmitStream() {
  // libnghttp2 accepts streams until GOAWAY is sent. That frame tells the client that they were not
  // processed, so the client would repeat their writes.
  if (draining_) return false;
  const std::size_t live = *context_.live_streams;
  const std::size_t free =
      kHttp2MaxStreams - std::min(kHttp2MaxStreams, context_.load.streams.total());
  if (live < std::clamp(2 * free, kHttp2ReservedStreams, 2 * kHttp2MaxStreamsPerConnection)) {
    return true;
  }
  context_.load.CountRejection(HttpLoad::Limit::kStreams);
  return false;
}

std::shared_ptr<memory::Account> Http2Session::AccountForStream() {
  const std::size_t bytes = Http2Stream::MemoryFor(block_.size());
  const memory::Claim claim{memory::Purpose::kRequest, bytes,
                            bytes * context_.load.streams.total()};
  if (context_.account->Ask(claim)) return context_.account;
  HttpRequest request;
  block_.Describe(request);
  if (context_.handler.IsUrgent(request) && context_.ReserveAccount()->AskForBuffer(bytes)) {
    return context_.reserve_account;
  }
  context_.load.CountRejection(HttpLoad::Limit::kMemory);
  return nullptr;
}

void Http2Session::OpenStream(std::int32_t id) {
  if (!block_.is_request()) {
    nghttp2_submit_rst_stream(context_.session, NGHTTP2_FLAG_NONE, id, NGHTTP2_PROTOCOL_ERROR);
    return;
  }
  std::shared_ptr<memory::Account> account = AdmitStream() ? AccountForStream() : nullptr;
  if (account == nullptr) {
    nghttp2_submit_rst_stream(context_.session, NGHTTP2_FLAG_NONE, id, NGHTTP2_REFUSED_STREAM);
    return;
  }
  // The streams take turns, so that a large response does not delay the others.
  const nghttp2_extpri priority{.urgency = NGHTTP2_EXTPRI_DEFAULT_URGENCY, .inc = 1};
  nghttp2_session_change_extpri_stream_priority(context_.session, id, &priority, 1);
  std::shared_ptr<Http2Stream>& stream = streams_[id];
  if (block_is_post_ && block_is_grpc_) {
    stream = std::make_shared<GrpcCall>(context_, id, block_, std::move(account));
  } else {
    stream = std::make_shared<PlainRequest>(context_, id, block_, std::move(account));
  }
  stream->Schedule();
}

}  // namespace quorate::server
