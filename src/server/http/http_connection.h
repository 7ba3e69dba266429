// One HTTP/1.x connection: reads a request, passes it to the owner and writes the reply.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "client/common/validation.h"
#include "client/tls/stream.h"
#include "src/gateway/message/load.h"
#include "src/gateway/message/message.h"
#include "src/server/http/departure_probe.h"
#include "src/server/http/handshake_queue.h"
#include "src/server/http/http_profile.h"
#include "src/server/http/port_connection.h"
#include "src/server/http/request_parser.h"
#include "src/server/http/swept_pace.h"
#include "src/server/protocol/scoped_count.h"

namespace quorate::server {

// Prepares a socket for replies that stay open: the kernel detects a client that has vanished, and
// queues little for one that does not read.
void TuneStreamingSocket(tls::Stream::Socket& socket);

// Serves one request at a time. A handler's reply callback does not keep the connection alive.
class HttpConnection final : public PortConnection,
                             public std::enable_shared_from_this<HttpConnection> {
 public:
  class Owner : public Port {
   public:
    // Called after the header. An error is sent as the reply.
    virtual Validation<HttpReply> ValidateHeader(const HttpConnection& connection,
                                                 bool has_body) = 0;
    // Returns the reply for a request that the memory has no room for.
    virtual HttpReply RejectForMemory(const HttpConnection& connection) = 0;
    // Called for a complete request, before Serve(). An error is sent as the reply.
    virtual Validation<HttpReply> ValidateCapacity(const HttpConnection& connection) = 0;
    virtual void Serve(const HttpRequest& request, HttpReplyCallback respond) = 0;
    virtual void OnHandshakeFailed(const HttpConnection& connection, const tls::Stream& stream) = 0;
    // The client has sent the HTTP/2 preface. The connection does nothing after this call.
    virtual void OnHttp2(HttpConnection& connection, tls::Stream stream, std::string input) = 0;
    // True if a connection may currently stay idle beyond kHttpIdleTimeout.
    virtual bool KeepsIdleConnections() const = 0;
    virtual HandshakeQueue& handshakes() = 0;
    virtual bool stopping() const = 0;
  };

  // The connection counts its request and its buffers in `load`.
  HttpConnection(boost::asio::io_context& io, Owner& owner, const HttpProfile& profile,
                 HttpLoad& load, tls::Stream stream);

  void Start() override;
  void Sweep(Clock::time_point now) override;
  void CloseIfStalled(Clock::time_point now) override;
  void Drain() override;
  void Close() override;

  memory::Account& account() const override { return *account_; }
  std::size_t held_bytes() const override;
  const tls::Stream& stream() const { return stream_; }
  const HttpRequest& request() const { return request_; }
  // True if the current request asks for an event stream.
  bool is_event_stream() const { return kind_ == Kind::kEventStream; }

 private:
  using error_code = boost::system::error_code;
  enum class Kind : std::uint8_t { kShort, kEventStream, kLongRunning };

  void SetTimeout(Clock::duration time) { deadline_ = Clock::now() + time; }

  void AwaitHandshake(tls::Stream::Socket::wait_type readiness);
  void QueueHandshake();
  void ContinueHandshake();

  void AwaitRequest();
  void Read();
  void DetectVersion();
  void Parse();
  void OnHeader();
  bool ReserveRequest();
  Kind Classify() const;
  void Dispatch();

  void SendReply(HttpReply reply);
  void SendChunk(HttpChunk chunk);
  void ChargeOutput(std::string& bytes, memory::Charge reserved);
  void SetBody(std::string bytes, std::shared_ptr<const std::string> shared);
  void WriteImmediately();
  void Write();
  bool is_writing() const { return !head_.empty() || body_ != nullptr; }
  void OnOutputProgress(Clock::time_point now);
  void OnWritten();
  void RequestNextChunk();

  void ResetOnClose(bool reset);
  void BeginEventStream();
  void WatchForClose();
  void ScheduleDepartureCheck();
  void DiscardInput();
  void ProbeReader();
  void LingeringClose();

  boost::asio::io_context& io_;
  Owner& owner_;
  const HttpProfile& profile_;
  HttpLoad& load_;
  tls::Stream stream_;
  Clock::time_point deadline_;  // when Sweep() closes the connection
  // While the connection waits for the rest of a request, or for the client to read.
  std::optional<Clock::time_point> waits_since_;
  SweptPace pace_;
  bool may_be_http2_;
  const std::shared_ptr<memory::Account> account_;
  memory::Charge request_memory_;
  memory::Charge output_memory_;

  HttpRequestParser parser_;
  HttpRequest request_;
  Kind kind_ = Kind::kShort;
  bool discarding_input_ = false;
  DepartureProbe departure_;
  boost::asio::steady_timer departure_timer_{io_};
  bool checks_departure_ = false;                   // the timer is running
  BasicScopedCount<gateway::PortCount> in_flight_;  // in HttpLoad::requests or HttpLoad::streams
  ScopedCount buffered_;                            // in HttpLoad::body_bytes

  // One write sends these three parts in order. A short body is appended to `head_`.
  std::string head_;
  std::shared_ptr<const std::string> body_;
  std::string tail_;
  HttpChunkSource next_chunk_;
  bool chunked_ = false;
  bool keep_alive_ = false;
  bool resets_on_close_ = false;
};

}  // namespace quorate::server
