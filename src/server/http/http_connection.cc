#include "src/server/http/http_connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <utility>

#include "client/common/portability.h"
#include "src/http_api/api.h"
#include "src/server/http/connection_table.h"
#include "src/server/http/http_limits.h"
#include "src/server/http/reply_format.h"
#include "src/server/net/connection.h"
#include "src/server/net/transport_security.h"

namespace quorate::server {
namespace {

// Memory up to this size is cheaper to copy or to keep than to share or to free.
constexpr std::size_t kHttpShortBytes = 4 << 10;
constexpr std::size_t kHttpMaxWriteBytes = 256 << 10;  // per system call
constexpr std::chrono::milliseconds kHttpDepartureInterval{50};
constexpr std::string_view kHttp2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

}  // namespace

void TuneStreamingSocket(tls::Stream::Socket& socket) {
  TuneSocket(socket, kHttpTransferTimeout);
  ::setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kHttpMaxUnsentSocketBytes,
               sizeof kHttpMaxUnsentSocketBytes);
}

HttpConnection::HttpConnection(boost::asio::io_context& io, Owner& owner,
                               const HttpProfile& profile, HttpLoad& load, tls::Stream stream)
    : PortConnection(owner),
      io_(io),
      owner_(owner),
      profile_(profile),
      load_(load),
      stream_(std::move(stream)),
      may_be_http2_(profile.http2 != nullptr),
      account_(load.NewAccount()),
      parser_(profile.max_body_bytes) {
  request_.account = account_;
  request_.usage = std::make_shared<ConnectionUsage>();
  request_.secure = stream_.ready() && stream_.confidential();
  error_code ignored;
  request_.remote_address = stream_.socket().remote_endpoint(ignored).address();
  stream_.socket().set_option(boost::asio::ip::tcp::no_delay(true), ignored);
  // Without a timeout, only TCP's keep-alive detects a client that has vanished.
  if (profile.keeps_idle_connections) TuneSocket(stream_.socket(), kHttpIdleTimeout);
}

void HttpConnection::Start() {
  request_.owner = weak_from_this();
  if (stream_.ready()) return AwaitRequest();
  SetStage(Stage::kIncomplete);
  SetTimeout(kHttpHandshakeTimeout);
  AwaitHandshake(tls::Stream::Socket::wait_read);
}

void HttpConnection::AwaitHandshake(tls::Stream::Socket::wait_type readiness) {
  stream_.socket().async_wait(readiness, [self = shared_from_this()](const error_code& error) {
    if (error) return self->Close();
    self->QueueHandshake();
  });
}

// The wait for the first turn does not count against the client.
void HttpConnection::QueueHandshake() {
  const auto step = [weak = weak_from_this()] {
    if (const auto connection = weak.lock()) connection->ContinueHandshake();
  };
  if (stream_.handshake_begun()) return owner_.handshakes().Add(step);
  SetTimeout(kHttpIdleTimeout);
  record->awaits_turn = true;
  owner_.handshakes().AddFirst(step, [weak = weak_from_this()] {
    const auto connection = weak.lock();
    return connection == nullptr || IsAbandonedHandshake(connection->stream_);
  });
}

void HttpConnection::ContinueHandshake() {
  if (!stream_.socket().is_open()) return;
  if (IsAbandonedHandshake(stream_)) return Close();
  if (record->awaits_turn.exchange(false)) {
    SetTimeout(kHttpHandshakeTimeout);
    owner_.OnStageChanged(*this);  // It now counts as the newest.
  }
  using Progress = tls::Stream::HandshakeStatus;
  const Progress progress = stream_.Handshake();
  if (progress == Progress::kWantsRead) return AwaitHandshake(tls::Stream::Socket::wait_read);
  if (progress == Progress::kWantsWrite) return AwaitHandshake(tls::Stream::Socket::wait_write);
  if (progress == Progress::kFailed) {
    owner_.OnHandshakeFailed(*this, stream_);
    return Close();
  }
  request_.user = TransportSecurity::UserOf(stream_);
  request_.secure = stream_.confidential();
  account_->StartProbation();  // again, because a crowd's handshakes can outlast it
  AwaitRequest();
}

// A socket becomes writable only after a third of its buffer has drained, which can take a slow
// reader many seconds. Its acknowledgements show the progress meanwhile.
void HttpConnection::Sweep(Clock::time_point now) {
  if (is_writing()) {
    const std::uint64_t bytes =
        portability::ReadTcpCounters(stream_.socket().native_handle()).acknowledged_bytes;
    if (pace_.OnBacklog(bytes, now)) OnOutputProgress(now);
  } else {
    pace_.OnNoBacklog();
  }
  if (deadline_ >= now || (stage() == Stage::kIdle && owner_.KeepsIdleConnections())) return;
  if (kind_ != Kind::kShort) ++load_.stalled_streams;
  Close();
}

void HttpConnection::CloseIfStalled(Clock::time_point now) {
  if (!stream_.socket().is_open() || now - waits_since_.value_or(now) < kHttpScarceTimeout) return;
  if (is_writing() && !pace_.HasStalled(now)) return;
  if (kind_ != Kind::kShort) ++load_.stalled_streams;
  Close();
}

// Events are charged to only one of their readers.
std::size_t HttpConnection::held_bytes() const {
  return std::max(account_->held(), body_ != nullptr ? body_->size() : 0);
}

void HttpConnection::Drain() {
  if (stage() != Stage::kBusy) return Close();
  if (kind_ == Kind::kShort) return;
  keep_alive_ = false;
  if (profile_.ends_at_shutdown == nullptr || !profile_.ends_at_shutdown(request_)) Close();
}

void HttpConnection::Close() {
  if (!stream_.socket().is_open()) return;
  stream_.Close();
  in_flight_ = {};
  buffered_ = {};
  request_memory_ = {};
  output_memory_ = {};
  next_chunk_ = nullptr;
  if (const auto abandon = std::exchange(request_.on_abandoned, nullptr)) abandon();
  owner_.OnClosed(*this);
}

// Reading a request.

// The previous request may still be in use further up the stack. It is therefore freed by the next
// read, or by a posted handler if it is large or if a pipelined request is waiting.
void HttpConnection::AwaitRequest() {
  request_.waits = {};
  kind_ = Kind::kShort;
  request_memory_ = {};
  request_.account = account_;
  SetStage(Stage::kIdle);
  SetTimeout(kHttpIdleTimeout);
  if (!parser_.has_input() && parser_.parsed_bytes() <= kHttpShortBytes) return Read();
  boost::asio::post(io_, [self = shared_from_this()] { self->Parse(); });
}

void HttpConnection::Read() {
  stream_.async_read_some(parser_.Prepare(),
                          [self = shared_from_this()](const error_code& error, std::size_t bytes) {
                            if (error) return self->Close();
                            self->parser_.Commit(bytes);
                            self->request_.usage->OnInput();
                            self->may_be_http2_ ? self->DetectVersion() : self->Parse();
                          });
}

void HttpConnection::DetectVersion() {
  if (!stream_.socket().is_open()) return;
  const std::string_view input = parser_.input();
  if (input.starts_with(kHttp2Preface)) {
    return owner_.OnHttp2(*this, std::move(stream_), std::string(input));
  }
  may_be_http2_ = kHttp2Preface.starts_with(input);
  may_be_http2_ ? Read() : Parse();
}

void HttpConnection::Parse() {
  if (!stream_.socket().is_open()) return;
  const bool starts_request = stage() == Stage::kIdle;
  if (starts_request) parser_.Reset();
  if (starts_request && !parser_.has_input()) return Read();
  auto progress = parser_.Parse(request_);
  if (progress && *progress == HttpRequestParser::Progress::kNeedsInput) {
    if (starts_request) {
      SetStage(Stage::kIncomplete);
      SetTimeout(kHttpIdleTimeout);
    }
    if (!waits_since_) waits_since_ = Clock::now();
    if (stage() == Stage::kIncomplete) return ReserveRequest() ? Read() : Close();
    return ReserveRequest() ? Read() : SendReply(owner_.RejectForMemory(*this));
  }
  SetStage(Stage::kBusy);
  if (!progress) return SendReply(std::move(progress.error()));
  *progress == HttpRequestParser::Progress::kHeaderDone ? OnHeader() : Dispatch();
}

void HttpConnection::OnHeader() {
  if (auto valid = owner_.ValidateHeader(*this, !parser_.done()); !valid) {
    return SendReply(std::move(valid.error()));
  }
  if (parser_.done()) return Dispatch();
  if (!ReserveRequest()) return SendReply(owner_.RejectForMemory(*this));
  buffered_ = ScopedCount(load_.body_bytes, request_memory_.bytes());
  SetTimeout(kHttpTransferTimeout);
  if (!parser_.expects_continue()) return Parse();
  static constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
  boost::asio::async_write(stream_, boost::asio::buffer(kContinue),
                           [self = shared_from_this()](const error_code& error, std::size_t) {
                             error ? self->Close() : self->Parse();
                           });
}

// An urgent request moves to the reserve if it must. Until the end of a header, `request_` still
// describes the previous request.
bool HttpConnection::ReserveRequest() {
  const std::size_t bytes = kHttpRequestBytes + parser_.memory_bytes();
  if (request_memory_.account() == nullptr) request_memory_ = memory::Charge(request_.account);
  if (request_memory_.TryResize(bytes)) return true;
  if (stage() == Stage::kBusy &&
      request_.account->Ask({memory::Purpose::kRequest, bytes,
                             bytes * (load_.requests.total() + load_.streams.total())})) {
    request_memory_.Resize(bytes);
    return true;
  }
  if (request_.account != account_ || stage() != Stage::kBusy || !profile_.is_urgent(request_)) {
    return false;
  }
  request_.account = load_.NewReserveAccount();
  request_.account->SetUser(request_.usage->user);
  request_memory_ = memory::Charge(request_.account);
  return request_memory_.TryResize(bytes);
}

HttpConnection::Kind HttpConnection::Classify() const {
  if (profile_.is_long_running != nullptr) {
    return profile_.is_long_running(request_) ? Kind::kLongRunning : Kind::kShort;
  }
  return HttpApi::IsEventStream(request_) ? Kind::kEventStream : Kind::kShort;
}

void HttpConnection::Dispatch() {
  waits_since_.reset();
  if (!ReserveRequest()) return SendReply(owner_.RejectForMemory(*this));
  kind_ = Classify();
  buffered_ = ScopedCount(load_.body_bytes, request_.body.size());
  if (auto valid = owner_.ValidateCapacity(*this); !valid) {
    return SendReply(std::move(valid.error()));
  }
  in_flight_ = BasicScopedCount(kind_ == Kind::kShort ? load_.requests : load_.streams);
  if (kind_ == Kind::kLongRunning) WatchForClose();
  deadline_ = Clock::time_point::max();  // the handler enforces its own deadline
  owner_.Serve(request_, [&io = io_, weak = weak_from_this()](HttpReply reply) {
    boost::asio::dispatch(io, [weak, reply = std::move(reply)]() mutable {
      if (const auto self = weak.lock()) self->SendReply(std::move(reply));
    });
  });
  ScheduleDepartureCheck();
}

// Writing a reply.

void HttpConnection::SendReply(HttpReply reply) {
  if (!stream_.socket().is_open()) return;
  request_.on_abandoned = nullptr;
  const bool streamed = reply.next_chunk != nullptr;
  chunked_ = streamed && parser_.accepts_chunks();
  keep_alive_ =
      parser_.keep_alive() && !owner_.stopping() && !discarding_input_ && (chunked_ || !streamed);
  head_.clear();
  AppendReplyHead(head_, reply, chunked_, keep_alive_);
  head_.erase(0, departure_.TakeSentBytes());
  if (parser_.is_head()) reply = {};
  next_chunk_ = std::move(reply.next_chunk);
  if (next_chunk_ && is_event_stream()) BeginEventStream();
  if (next_chunk_ && !is_event_stream() && !chunked_) ResetOnClose(true);
  ChargeOutput(reply.body, std::move(reply.reserved));
  SetBody(std::move(reply.body), nullptr);
  if (next_chunk_ || body_ != nullptr) return Write();
  WriteImmediately();
}

void HttpConnection::SendChunk(HttpChunk chunk) {
  if (!stream_.socket().is_open()) return;
  ChargeOutput(chunk.bytes, std::move(chunk.reserved));
  SetBody(std::move(chunk.bytes), std::move(chunk.shared));
  if (chunk.then != HttpChunk::Then::kMore) next_chunk_ = nullptr;
  if (chunk.then == HttpChunk::Then::kAbort) keep_alive_ = false;
  if (chunk.then == HttpChunk::Then::kEnd) {
    if (chunked_) (body_ == nullptr ? head_ : tail_) += kHttpLastChunk;
    if (resets_on_close_) ResetOnClose(false);
  }
  Write();
}

// A short body is part of the request's memory. A reservation keeps its account, which may be in
// the reserve. A string that has doubled would keep its unused half as long as the client reads.
void HttpConnection::ChargeOutput(std::string& bytes, memory::Charge reserved) {
  if (bytes.size() <= kHttpShortBytes) return;
  if (bytes.capacity() > bytes.size() + std::max(bytes.size() / 8, kHttpShortBytes))
    bytes.shrink_to_fit();
  output_memory_ =
      reserved.account() != nullptr ? std::move(reserved) : memory::Charge(request_.account);
  output_memory_.Resize(bytes.capacity());
}

// Adds `shared`, which may be null, and then `bytes` to the output. Events have their own metric.
void HttpConnection::SetBody(std::string bytes, std::shared_ptr<const std::string> shared) {
  buffered_ = ScopedCount(load_.body_bytes, is_event_stream() ? 0 : bytes.size());
  const std::size_t size = bytes.size() + (shared != nullptr ? shared->size() : 0);
  if (size == 0) return;  // an empty chunk would end the body
  if (chunked_) AppendChunkSize(head_, size);
  if (shared != nullptr) {
    body_ = std::move(shared);
    tail_ = std::move(bytes);
  } else if (size <= kHttpShortBytes) {
    head_ += bytes;  // with TLS, each part of a write costs a record and a system call
  } else {
    body_ = std::make_shared<std::string>(std::move(bytes));
  }
  if (chunked_) (body_ == nullptr ? head_ : tail_) += kHttpLineEnd;
}

// The socket usually accepts a short reply in one write, which saves a completion handler.
void HttpConnection::WriteImmediately() {
  error_code ignored;  // Write() meets the same error again
  head_.erase(0, stream_.write_some(head_.data(), head_.size(), ignored));
  head_.empty() ? OnWritten() : Write();
}

void HttpConnection::Write() {
  waits_since_ = Clock::now();
  const std::array<boost::asio::const_buffer, 3> parts = {
      boost::asio::buffer(head_),
      body_ != nullptr ? boost::asio::buffer(*body_) : boost::asio::const_buffer(),
      boost::asio::buffer(tail_)};
  const auto on_progress = [this](const error_code& error, std::size_t) -> std::size_t {
    OnOutputProgress(Clock::now());
    return error ? 0 : kHttpMaxWriteBytes;
  };
  boost::asio::async_write(stream_, parts, on_progress,
                           [self = shared_from_this()](const error_code& error, std::size_t) {
                             error ? self->Close() : self->OnWritten();
                           });
}

void HttpConnection::OnOutputProgress(Clock::time_point now) {
  deadline_ = now + kHttpTransferTimeout;
  request_.usage->read_at = now;
}

void HttpConnection::OnWritten() {
  if (!stream_.socket().is_open()) return;
  head_.clear();
  if (head_.capacity() > 2 * kHttpShortBytes) head_.shrink_to_fit();
  body_ = nullptr;
  tail_.clear();
  buffered_ = {};
  output_memory_ = {};
  waits_since_.reset();
  if (next_chunk_) return RequestNextChunk();
  in_flight_ = {};
  keep_alive_ ? AwaitRequest() : LingeringClose();
}

void HttpConnection::RequestNextChunk() {
  request_.usage->read_at = Clock::now();
  deadline_ = Clock::time_point::max();
  // The source may deliver its last chunk during the call, which resets `next_chunk_`.
  const HttpChunkSource source = next_chunk_;
  source([&io = io_, weak = weak_from_this()](HttpChunk chunk) {
    boost::asio::dispatch(io, [weak, chunk = std::move(chunk)]() mutable {
      if (const auto self = weak.lock()) self->SendChunk(std::move(chunk));
    });
  });
}

// Ending a connection.

// An HTTP/1.0 client, such as nginx by default, takes an orderly close for the end of a streamed
// body. While this option is set, the kernel resets the connection instead, even after a crash.
void HttpConnection::ResetOnClose(bool reset) {
  resets_on_close_ = reset;
  error_code ignored;
  stream_.socket().set_option(boost::asio::socket_base::linger(reset, 0), ignored);
}

// An event stream is the last reply on its connection, so reading only serves to notice a close.
void HttpConnection::BeginEventStream() {
  keep_alive_ = false;
  TuneStreamingSocket(stream_.socket());
  DiscardInput();
}

// Reads nothing while the client is silent, so that the connection can serve further requests. A
// request that is pipelined behind a long-running one is discarded.
void HttpConnection::WatchForClose() {
  TuneStreamingSocket(stream_.socket());
  stream_.socket().async_wait(boost::asio::socket_base::wait_read,
                              [self = shared_from_this()](const error_code& error) {
                                if (error) return self->Close();
                                if (self->kind_ != Kind::kLongRunning || self->discarding_input_)
                                  return;
                                self->keep_alive_ = false;
                                self->DiscardInput();
                              });
}

// A reply does not stop the timer, so a busy connection sets it only once per interval.
void HttpConnection::ScheduleDepartureCheck() {
  if (kind_ != Kind::kShort || !request_.on_abandoned) return;
  if (std::exchange(checks_departure_, true)) return;
  departure_timer_.expires_after(kHttpDepartureInterval);
  departure_timer_.async_wait([weak = weak_from_this()](const error_code& error) {
    const auto self = weak.lock();
    if (error || self == nullptr) return;
    self->checks_departure_ = false;
    if (self->kind_ != Kind::kShort || !self->request_.on_abandoned) return;
    if (!self->departure_.HasLeft(self->stream_)) return self->ScheduleDepartureCheck();
    std::exchange(self->request_.on_abandoned, nullptr)();
  });
}

void HttpConnection::DiscardInput() {
  discarding_input_ = true;
  thread_local std::array<char, kHttpMaxHeaderBytes> discarded;
  stream_.async_read_some(
      boost::asio::buffer(discarded),
      [self = shared_from_this()](const error_code& error, std::size_t) {
        if (!error) return self->DiscardInput();
        const bool may_still_read = self->is_event_stream() && error == boost::asio::error::eof;
        may_still_read && self->next_chunk_ ? self->ProbeReader() : self->Close();
      });
}

// A reader that has only shut down its sending side looks like one that has gone. Only the latter
// answers data with a reset, so this sends an empty comment unless a write is in progress.
void HttpConnection::ProbeReader() {
  if (!is_writing()) {
    const std::string_view comment = chunked_ ? "3\r\n: \n\r\n" : ": \n";
    error_code ignored;
    if (stream_.write_some(comment.data(), comment.size(), ignored) != comment.size()) {
      return Close();
    }
  }
  stream_.socket().async_wait(boost::asio::socket_base::wait_error,
                              [self = shared_from_this()](const error_code&) { self->Close(); });
}

// Closing while the client is still sending would reset the connection and discard the unread
// reply. An aborted reply that must end with a reset gets the same time to be read.
void HttpConnection::LingeringClose() {
  kind_ = Kind::kShort;
  if (!resets_on_close_) stream_.ShutdownSend();
  SetTimeout(kHttpLingerTimeout);
  if (!discarding_input_) DiscardInput();
}

}  // namespace quorate::server
