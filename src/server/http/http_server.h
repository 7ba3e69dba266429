// This folder serves the HTTP port, for health probes, metrics scrapers, browsers and programs
// without a client library. Reading order:
//
//   http_server.h       this file: accepts connections, admits requests and enforces timeouts
//   http_limits.h       the limits and timeouts
//   http_profile.h      the settings with which the etcd port uses the same server
//   http_connection.h   one connection, which uses request_parser.h and reply_format.h
//   connection_shares.h keeps connections for the users who have few
//   handshake_queue.h   keeps TLS handshakes from delaying established connections
//   http_router.h       maps paths to handlers. The /v1/ API is in src/http_api
//   overview_feed.h     the /cluster document, which describes all members
//   page.h              the console, which displays that document in a browser
#pragma once

#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "client/common/validation.h"
#include "src/gateway/message/load.h"
#include "src/gateway/message/message.h"
#include "src/server/http/handshake_queue.h"
#include "src/server/http/http_connection.h"
#include "src/server/http/http_limits.h"
#include "src/server/http/http_profile.h"
#include "src/server/http/port_connection.h"
#include "src/server/net/listener.h"
#include "src/server/net/transport_security.h"
#include "src/server/util/logger.h"

namespace quorate::server {

// Runs on its own thread, so that a large body or a slow reader does not block the event loop. Both
// callbacks are called on that thread. The handler may reply from any thread.
class HttpServer final : private HttpConnection::Owner {
 public:
  // Called after the headers and before a body is read. An error is sent as the reply.
  using BodyValidator = std::function<Validation<HttpReply>(const HttpRequest&)>;
  HttpServer(HttpHandler handler, BodyValidator validate_body, const Logger& log,
             HttpProfile profile = {})
      : handler_(std::move(handler)),
        validate_body_(std::move(validate_body)),
        profile_(std::move(profile)),
        log_(log) {}
  ~HttpServer() override { Stop(); }

  // The HTTP thread's context. Objects that use it must be destroyed before the server.
  boost::asio::io_context& io() { return io_; }
  // After Start(), only the HTTP thread may use it.
  HttpLoad& load() { return load_; }
  // Before Start(). Replaces kHttpSpareConnections.
  void SetSpareConnections(std::size_t connections) { spare_connections_ = connections; }
  // Before Start(). `observer` runs on the HTTP thread, with the reason for each client that is
  // rejected for its TLS settings.
  void ObserveTlsRejections(std::function<void(std::string)> observer) {
    on_tls_rejection_ = std::move(observer);
  }
  storage::Status Start(std::unique_ptr<Listener> listener, const TransportSecurity& security = {});
  // Waits up to 500 ms for replies in progress, then joins the HTTP thread. Must be called from
  // another thread.
  void Stop();

 private:
  using Stage = PortConnection::Stage;

  Validation<const char*> ValidateAccess(const tls::Stream& stream,
                                         const HttpRequest& request) override;
  Validation<HttpReply> ValidateHeader(const HttpConnection& connection, bool has_body) override;
  HttpReply RejectForMemory(const HttpConnection& connection) override;
  Validation<HttpReply> ValidateCapacity(const HttpConnection& connection) override;
  void Serve(const HttpRequest& request, HttpReplyCallback respond) override;
  void OnStageChanged(PortConnection& connection, Stage before) override;
  void OnHandshakeFailed(const HttpConnection& connection, const tls::Stream& stream) override;
  void OnHttp2(HttpConnection& connection, tls::Stream stream, std::string input) override;
  void OnClosed(PortConnection& connection) override;
  bool KeepsIdleConnections() const override;
  HandshakeQueue& handshakes() override { return handshakes_; }
  bool stopping() const override { return stopping_; }

  PortConnection::List& connections(Stage stage) {
    return connections_[static_cast<std::size_t>(stage)];
  }
  void SetLimits();
  void Accept(boost::asio::ip::tcp::socket socket);
  void ChargeOverhead(PortConnection& connection, std::size_t bytes);
  bool MakeRoom();
  void CloseExcess();
  bool IsFromSmallUser(const HttpRequest& request) const;
  bool CloseOldest(Stage stage);
  void ForEachConnection(const std::function<void(PortConnection&)>& visit);
  void Sweep();
  void ReclaimMemory(PortConnection::Clock::time_point now);
  tl::unexpected<HttpReply> RejectOverLimit(const HttpConnection& connection, HttpLoad::Limit limit,
                                            const std::string& reason);
  void LogRejection(const HttpRequest& request, const std::string& reason);

  const HttpHandler handler_;
  const BodyValidator validate_body_;
  const HttpProfile profile_;
  const Logger& log_;
  std::function<void(std::string)> on_tls_rejection_ = [](const std::string&) {};
  LogLimit rejection_log_limit_{10};
  HttpLoad load_;  // outlives the handlers in `io_`, which count in it
  boost::asio::io_context io_{1};
  boost::asio::steady_timer sweep_timer_{io_};
  HandshakeQueue handshakes_{io_};
  std::unique_ptr<Listener> listener_;
  TransportSecurity security_;
  std::size_t tls_bytes_ = 0;  // of each connection
  std::size_t spare_connections_ = kHttpSpareConnections;
  std::size_t connection_limit_ = 0;
  std::size_t request_limit_ = 0;  // while all places for streams are in use
  // These two hold the overhead of the connections.
  std::shared_ptr<memory::Account> account_;
  std::shared_ptr<memory::Account> reserve_account_;
  // By stage, each in the order in which they entered it.
  std::array<PortConnection::List, PortConnection::kStages> connections_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace quorate::server
