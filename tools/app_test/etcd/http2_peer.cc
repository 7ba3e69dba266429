#include "tools/app_test/etcd/http2_peer.h"

#include <nghttp2/nghttp2.h>

#include <future>
#include <new>
#include <utility>
#include <vector>

#include "src/etcd_api/http2_rate_limits.h"

namespace quorate::tools::app_test {
namespace {

// This is as large as a node's, so that the relay is never the limit.
constexpr std::int32_t kHttp2WindowBytes = 16 << 20;

std::string_view View(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

// The result points into `fields`. libnghttp2 copies the text.
std::vector<nghttp2_nv> NameValuePairs(const Http2Fields& fields) {
  const auto bytes = [](const std::string& text) {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast)
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  std::vector<nghttp2_nv> pairs;
  pairs.reserve(fields.headers.size());
  for (const auto& [name, value] : fields.headers) {
    pairs.push_back({bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE});
  }
  return pairs;
}

bool EndsStream(const nghttp2_frame& frame) {
  return (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) &&
         (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
}

}  // namespace

// All of these run with the peer's mutex held.
struct Http2Peer::Callbacks {
  static Http2Peer& Of(void* peer) { return *static_cast<Http2Peer*>(peer); }

  static Http2Stream* Find(void* peer, std::int32_t id) {
    const auto found = Of(peer).streams_.find(id);
    return found == Of(peer).streams_.end() ? nullptr : found->second.get();
  }

  static int OnBeginHeaders(nghttp2_session*, const nghttp2_frame*, void* peer) {
    Of(peer).fields_ = {};
    return 0;
  }

  static int OnHeader(nghttp2_session*, const nghttp2_frame*, const std::uint8_t* name,
                      std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                      std::uint8_t, void* peer) {
    Of(peer).fields_.headers.emplace_back(View(name, name_size), View(value, value_size));
    return 0;
  }

  static int OnData(nghttp2_session*, std::uint8_t, std::int32_t id, const std::uint8_t* bytes,
                    std::size_t size, void* peer) {
    if (Http2Stream* const stream = Find(peer, id)) stream->input_ += View(bytes, size);
    return 0;
  }

  static int OnFrame(nghttp2_session*, const nghttp2_frame* frame, void* peer) {
    Http2Peer& self = Of(peer);
    const bool has_fields = frame->hd.type == NGHTTP2_HEADERS;
    const bool opens = has_fields && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
    if (opens) {
      const auto accepted = std::make_shared<Http2Stream>(self);
      accepted->id_ = frame->hd.stream_id;
      self.streams_[accepted->id_] = accepted;
      self.accept_(accepted);
    }
    Http2Stream* const stream = Find(peer, frame->hd.stream_id);
    if (stream == nullptr) return 0;
    if (opens || (has_fields && !EndsStream(*frame))) {
      stream->headers_ = std::exchange(self.fields_, {});
    }
    if (EndsStream(*frame)) stream->trailers_ = has_fields ? self.fields_ : Http2Fields();
    stream->input_changed_.notify_all();
    return 0;
  }

  // The end of a response also ends its requests.
  static int OnFrameSent(nghttp2_session* session, const nghttp2_frame* frame, void* peer) {
    const std::int32_t id = frame->hd.stream_id;
    if (Of(peer).accept_ && EndsStream(*frame) &&
        nghttp2_session_get_stream_remote_close(session, id) == 0) {
      nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_NO_ERROR);
    }
    return 0;
  }

  static int OnStreamClosed(nghttp2_session*, std::int32_t id, std::uint32_t, void* peer) {
    if (const auto entry = Of(peer).streams_.extract(id)) entry.mapped()->MarkClosed();
    return 0;
  }

  static ssize_t ReadOutput(nghttp2_session* session, std::int32_t id, std::uint8_t* buffer,
                            std::size_t room, std::uint32_t* flags, nghttp2_data_source*,
                            void* peer) {
    Http2Stream* const stream = Find(peer, id);
    if (stream == nullptr) return NGHTTP2_ERR_DEFERRED;
    const auto size = static_cast<ssize_t>(
        stream->output_.copy(reinterpret_cast<char*>(buffer), room, stream->sent_bytes_));
    stream->sent_bytes_ += static_cast<std::size_t>(size);
    if (stream->sent_bytes_ < stream->output_.size()) return size;
    stream->output_.clear();
    stream->sent_bytes_ = 0;
    if (!stream->own_trailers_) return size > 0 ? size : ssize_t{NGHTTP2_ERR_DEFERRED};
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (const auto pairs = NameValuePairs(*stream->own_trailers_); !pairs.empty()) {
      *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      nghttp2_submit_trailer(session, id, pairs.data(), pairs.size());
    }
    return size;
  }

  static constexpr nghttp2_data_provider kOutput{.source = {}, .read_callback = ReadOutput};

  static nghttp2_session* NewSession(Http2Peer& self) {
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
      nghttp2_option_set_no_http_messaging(options, 1);  // the node checks the fields
      nghttp2_option_set_no_closed_streams(options, 1);
      RaiseHttp2RateLimits(options);
      const auto create = self.accept_ ? nghttp2_session_server_new2 : nghttp2_session_client_new2;
      create(&session, callbacks, &self, options);
    }
    nghttp2_option_del(options);
    nghttp2_session_callbacks_del(callbacks);
    if (session == nullptr) throw std::bad_alloc();
    return session;
  }
};

Http2Peer::Http2Peer(testing::internal::Socket& socket, Accept accept)
    : socket_(socket), accept_(std::move(accept)), session_(Callbacks::NewSession(*this)) {
  const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kHttp2WindowBytes};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &window, 1);
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kHttp2WindowBytes);
}

Http2Peer::~Http2Peer() {
  nghttp2_session_del(session_);
}

// A separate thread writes, because the other end may not read while it sends.
void Http2Peer::Run(std::string received) {
  const auto writer = std::async(std::launch::async, [this] { WriteUntilClosed(); });
  while (Consume(std::exchange(received, "")) && socket_.Receive(received)) continue;
  const std::lock_guard lock(mutex_);
  CloseStreams();
}

bool Http2Peer::Consume(std::string_view bytes) {
  const std::lock_guard lock(mutex_);
  output_changed_.notify_one();
  const auto* const data = reinterpret_cast<const std::uint8_t*>(bytes.data());
  return closing_ || nghttp2_session_mem_recv(session_, data, bytes.size()) >= 0;
}

void Http2Peer::WriteUntilClosed() {
  for (std::string output; socket_.Send(std::exchange(output, ""));) {
    std::unique_lock lock(mutex_);
    const std::uint8_t* bytes = nullptr;
    ssize_t size = 0;
    while ((size = nghttp2_session_mem_send(session_, &bytes)) > 0) {
      output += View(bytes, static_cast<std::size_t>(size));
    }
    if (!output.empty()) continue;
    if (size < 0 || closing_ || nghttp2_session_want_read(session_) == 0) break;
    output_changed_.wait(lock);
  }
  socket_.Break();
}

void Http2Peer::CloseStreams() {
  closing_ = true;
  for (const auto& [id, stream] : streams_) stream->MarkClosed();
  output_changed_.notify_one();
}

Http2Peer::StreamPtr Http2Peer::Request(const Http2Fields& headers) {
  const std::lock_guard lock(mutex_);
  auto stream = std::make_shared<Http2Stream>(*this);
  const auto pairs = NameValuePairs(headers);
  stream->id_ = nghttp2_submit_request(session_, nullptr, pairs.data(), pairs.size(),
                                       &Callbacks::kOutput, nullptr);
  stream->has_sent_headers_ = true;
  stream->closed_ = closing_ || stream->id_ < 0;
  if (!stream->closed_) streams_[stream->id_] = stream;
  output_changed_.notify_one();
  return stream;
}

bool Http2Peer::BreakIfOnly(const Http2Stream& stream) {
  const std::lock_guard lock(mutex_);
  if (streams_.size() != 1 || !streams_.contains(stream.id_)) return false;
  CloseStreams();
  return true;
}

// The input of a stream.

void Http2Stream::AwaitInput(std::unique_lock<std::mutex>& lock,
                             const std::function<bool()>& has_arrived) {
  const auto is_ready = [&] { return has_arrived() || trailers_ || closed_; };
  input_changed_.wait(lock, [&] { return is_ready() || deadline_; });
  if (deadline_) input_changed_.wait_until(lock, *deadline_, is_ready);
}

std::optional<Http2Fields> Http2Stream::AwaitHeaders() {
  std::unique_lock lock(peer_.mutex_);
  AwaitInput(lock, [this] { return headers_.has_value(); });
  return headers_;
}

bool Http2Stream::Receive(std::string& buffer) {
  std::unique_lock lock(peer_.mutex_);
  if (deadline_ && *deadline_ <= std::chrono::steady_clock::now()) return false;
  AwaitInput(lock, [this] { return !input_.empty(); });
  buffer += input_;
  return !std::exchange(input_, "").empty();
}

bool Http2Stream::AwaitEnd(std::chrono::milliseconds time) {
  std::unique_lock lock(peer_.mutex_);
  return input_changed_.wait_for(lock, time, [this] { return trailers_ || closed_; });
}

std::optional<Http2Fields> Http2Stream::trailers() const {
  const std::lock_guard lock(peer_.mutex_);
  return trailers_;
}

void Http2Stream::LimitWaiting(std::chrono::milliseconds time) {
  const std::lock_guard lock(peer_.mutex_);
  if (!deadline_) deadline_ = std::chrono::steady_clock::now() + time;
  input_changed_.notify_all();
}

bool Http2Stream::IsClosed() const {
  const std::lock_guard lock(peer_.mutex_);
  return closed_;
}

void Http2Stream::OnClosed(std::function<void()> callback) {
  const std::lock_guard lock(peer_.mutex_);
  on_closed_ = std::move(callback);
  if (closed_) MarkClosed();
}

void Http2Stream::MarkClosed() {
  closed_ = true;
  input_changed_.notify_all();
  if (on_closed_) std::exchange(on_closed_, nullptr)();
}

// The output of a stream.

void Http2Stream::ResumeOutput() {
  nghttp2_session_resume_data(peer_.session_, id_);
  peer_.output_changed_.notify_one();
}

void Http2Stream::BeginResponse(const Http2Fields& headers) {
  const std::lock_guard lock(peer_.mutex_);
  if (closed_ || std::exchange(has_sent_headers_, true)) return;
  const auto pairs = NameValuePairs(headers);
  nghttp2_submit_response(peer_.session_, id_, pairs.data(), pairs.size(),
                          &Http2Peer::Callbacks::kOutput);
  ResumeOutput();
}

void Http2Stream::Send(std::string_view bytes) {
  const std::lock_guard lock(peer_.mutex_);
  if (closed_ || own_trailers_) return;
  output_ += bytes;
  ResumeOutput();
}

void Http2Stream::End(Http2Fields trailers) {
  const std::lock_guard lock(peer_.mutex_);
  if (closed_ || own_trailers_) return;
  if (!std::exchange(has_sent_headers_, true)) {
    const auto pairs = NameValuePairs(trailers);
    nghttp2_submit_response(peer_.session_, id_, pairs.data(), pairs.size(), nullptr);
  }
  trailers.SetHeader(":status", "");  // only the first block may have it
  own_trailers_ = std::move(trailers);
  ResumeOutput();
}

void Http2Stream::Reset() {
  const std::lock_guard lock(peer_.mutex_);
  if (closed_ || (peer_.accept_ && own_trailers_)) return;
  nghttp2_submit_rst_stream(peer_.session_, NGHTTP2_FLAG_NONE, id_, NGHTTP2_CANCEL);
  MarkClosed();
  peer_.output_changed_.notify_one();
}

}  // namespace quorate::tools::app_test
