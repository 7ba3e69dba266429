#include "src/server/http2/http2_connection.h"

#include <array>
#include <boost/asio/post.hpp>
#include <utility>

#include "src/server/http/http_connection.h"
#include "src/server/http/http_limits.h"
#include "src/server/http2/http2_limits.h"
#include "src/server/net/socket_stats.h"
#include "src/server/net/transport_security.h"

namespace quorate::server {
namespace {

// A connection's turn is at most one read and one write of these sizes, so busy connections share
// the thread and responses leave in batches.
constexpr std::size_t kHttp2ReadBytes = 32 << 10;
constexpr std::size_t kHttp2WriteBytes = 128 << 10;

}  // namespace

Http2Connection::Http2Connection(boost::asio::io_context& io, Port& port, Http2Handler& handler,
                                 HttpLoad& load, tls::Stream stream, std::string input)
    : PortConnection(port),
      io_(io),
      load_(load),
      stream_(std::move(stream)),
      user_(TransportSecurity::UserOf(stream_)),
      first_input_(std::move(input)),
      session_(handler, *this, load) {
  boost::system::error_code ignored;
  remote_address_ = stream_.socket().remote_endpoint(ignored).address();
  TuneStreamingSocket(stream_.socket());
}

void Http2Connection::Start() {
  session_.Receive(std::exchange(first_input_, {})) ? Wake() : Close();
}

// An idle connection has no timeout, since gRPC clients keep theirs. TCP detects a vanished client.
void Http2Connection::Sweep(Clock::time_point now) {
  if (!stream_.socket().is_open()) return;
  ObserveAcknowledgements(now);
  const bool stalled = write_wait_.Observe(!writable_, now) >= kHttpTransferTimeout;
  if (stalled) ++load_.stalled_streams;
  if (stalled || linger_wait_.Observe(lingering_, now) >= kHttpLingerTimeout ||
      !session_.Sweep(now)) {
    return Close();
  }
  if (output_.empty()) output_.shrink_to_fit();
  ChargeBuffers();
  if (session_.has_work()) Wake();  // other connections have freed memory
}

// A slow reader acknowledges output long before the socket becomes writable again.
void Http2Connection::ObserveAcknowledgements(Clock::time_point now) {
  if (!session_.has_unacknowledged_output()) return pace_.OnNoBacklog();
  const SocketStats stats = ReadSocketStats(stream_.socket().native_handle());
  session_.Acknowledge(stats.unacknowledged_bytes + output_.size() - sent_bytes_);
  if (writable_ && stats.unsent_bytes == 0) return pace_.OnNoBacklog();
  if (pace_.OnBacklog(stats.acknowledged_bytes, now)) write_wait_.Reset();
}

void Http2Connection::CloseIfStalled(Clock::time_point now) {
  if (!stream_.socket().is_open()) return;
  if (!pace_.HasStalled(now)) return session_.ResetStalledStreams(now);
  ++load_.stalled_streams;
  Close();
}

void Http2Connection::ChargeBuffers() {
  buffers_.Resize(output_.capacity() + session_.unsent_frame_bytes());
}

void Http2Connection::Close() {
  if (!stream_.socket().is_open()) return;
  stream_.Close();
  unsent_ = {};
  buffers_ = {};
  session_.Close();
  port().OnClosed(*this);
}

void Http2Connection::DescribeCaller(HttpRequest& request) const {
  request.remote_address = remote_address_;
  request.user = user_;
  request.secure = stream_.confidential();
}

Validation<const char*> Http2Connection::ValidateAccess(const HttpRequest& request) {
  return port().ValidateAccess(stream_, request);
}

void Http2Connection::Wake() {
  if (turn_pending_ || !stream_.socket().is_open()) return;
  // The session also calls this while the connection is being destroyed.
  if (auto self = weak_from_this().lock()) {
    turn_pending_ = true;
    boost::asio::post(io_, [self = std::move(self)] { self->Turn(); });
  }
}

void Http2Connection::Turn() {
  if (!stream_.socket().is_open()) return;
  turn_pending_ = true;
  if (readable_ && session_.wants_input() && !Read()) return Close();
  // Even a call that ends in this turn makes the connection the most recently used one.
  if (session_.has_streams()) SetStage(Stage::kBusy);
  session_.RunStreams();
  if (writable_ && !Write()) return Close();
  if (writable_ && session_.finished()) {
    // Closing while the client is still sending would discard the frames that it has not read.
    session_.Close();
    stream_.ShutdownSend();
    lingering_ = true;
  }
  ChargeBuffers();
  SetStage(session_.has_streams() || !writable_ ? Stage::kBusy : Stage::kIdle);
  turn_pending_ = false;
  if (session_.has_work() || (readable_ && session_.wants_input()) ||
      (writable_ && session_.has_output())) {
    Wake();
  }
}

bool Http2Connection::Read() {
  std::array<char, kHttp2ReadBytes> buffer;
  boost::system::error_code error;
  const std::size_t bytes = stream_.read_some(buffer.data(), buffer.size(), error);
  if (error && error != boost::asio::error::would_block) return false;
  // With TLS, a read may end after one full record although more has arrived.
  if (bytes < buffer.size() / 2 && !stream_.has_buffered_data()) {
    Await(tls::Stream::Socket::wait_read, readable_);
  }
  return session_.Receive({buffer.data(), bytes});
}

bool Http2Connection::Write() {
  if (output_.empty() && !session_.Produce(output_, kHttp2WriteBytes)) return false;
  if (output_.empty()) return true;
  boost::system::error_code error;
  const std::size_t bytes =
      stream_.write_some(output_.data() + sent_bytes_, output_.size() - sent_bytes_, error);
  if (error && error != boost::asio::error::would_block) return false;
  if (bytes > 0) write_wait_.Reset();
  sent_bytes_ += bytes;
  if (sent_bytes_ == output_.size()) {
    output_.clear();
    sent_bytes_ = 0;
  } else {
    Await(tls::Stream::Socket::wait_write, writable_);
  }
  unsent_ = ScopedCount(load_.body_bytes, output_.size());
  return true;
}

// Clears `ready` until the socket is ready again. The next read or write reports any error.
void Http2Connection::Await(tls::Stream::Socket::wait_type what, bool& ready) {
  ready = false;
  stream_.socket().async_wait(
      what, [self = shared_from_this(), &ready](const boost::system::error_code&) {
        ready = true;
        if (!self->turn_pending_) self->Turn();
      });
}

}  // namespace quorate::server
