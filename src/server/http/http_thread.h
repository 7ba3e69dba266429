// One thread of a port. It serves the connections that it is dealt, admits their requests and
// enforces their timeouts.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>

#include "client/common/validation.h"
#include "src/gateway/message/load.h"
#include "src/gateway/message/message.h"
#include "src/server/http/connection_table.h"
#include "src/server/http/handshake_queue.h"
#include "src/server/http/http_connection.h"
#include "src/server/http/http_profile.h"
#include "src/server/net/transport_security.h"
#include "src/server/util/logger.h"

namespace quorate::server {

// Each is called on the thread whose number it receives.
struct HttpCallbacks {
  // It may reply from any thread.
  std::function<void(std::size_t thread, const HttpRequest&, HttpReplyCallback)> serve;
  // Called after the headers and before a body is read. An error is sent as the reply.
  std::function<Validation<HttpReply>(std::size_t thread, const HttpRequest&)> validate_body;
  // Called with the reason for each client that is rejected for its TLS settings.
  std::function<void(const std::string&)> on_tls_rejection;
};

// It does not change while the threads run.
struct HttpPortSettings {
  HttpCallbacks callbacks;
  HttpProfile profile;
  std::size_t threads = 1;
  TransportSecurity security{};
  std::size_t tls_bytes = 0;         // of each connection
  std::size_t request_limit = 0;     // while all places for streams are in use
  std::size_t descriptor_limit = 0;  // as in Listener
  // A thread asks for further connections while fewer handshakes than this wait for it.
  std::size_t few_handshakes = 1;
};

// Used only on its own thread, unless noted.
class HttpThread final : private HttpConnection::Owner {
 public:
  // The references must outlive it. It counts in a copy of `load`.
  HttpThread(std::size_t number, const HttpPortSettings& settings, ConnectionTable& table,
             HttpLoad load, const Logger& log);

  // Objects that use the context must be destroyed first.
  boost::asio::io_context& io() { return io_; }
  HttpLoad& load() { return load_; }

  // These three are for the thread that owns the port. After BeginStop(), the thread ends when its
  // replies in progress are complete, or after 500 ms.
  void Start();
  void BeginStop();
  void Join() { thread_.join(); }

  // Serves a connection of the table. Once few handshakes wait, it calls `on_ready` with the number
  // of connections that it has adopted since the last such call.
  void Adopt(boost::asio::ip::tcp::socket socket, const ConnectionTable::Record& record,
             std::function<void(std::size_t)> on_ready);

 private:
  using Stage = PortConnection::Stage;

  Validation<const char*> ValidateAccess(const tls::Stream& stream,
                                         const HttpRequest& request) override;
  Validation<HttpReply> ValidateHeader(const HttpConnection& connection, bool has_body) override;
  HttpReply RejectForMemory(const HttpConnection& connection) override;
  Validation<HttpReply> ValidateCapacity(const HttpConnection& connection) override;
  void Serve(const HttpRequest& request, HttpReplyCallback respond) override;
  void OnStageChanged(PortConnection& connection) override;
  void OnHandshakeFailed(const HttpConnection& connection, const tls::Stream& stream) override;
  void OnHttp2(HttpConnection& connection, tls::Stream stream, std::string input) override;
  void OnClosed(PortConnection& connection) override;
  bool KeepsIdleConnections() const override;
  HandshakeQueue& handshakes() override { return handshakes_; }
  bool stopping() const override { return stopping_; }

  void Attach(const std::shared_ptr<PortConnection>& connection, ConnectionTable::Record record,
              std::size_t overhead_bytes);
  bool IsFromSmallUser(const HttpRequest& request) const;
  void ForEachConnection(const std::function<void(PortConnection&)>& visit);
  void Sweep();
  void ReclaimMemory(PortConnection::Clock::time_point now);
  std::unexpected<HttpReply> RejectOverLimit(const HttpConnection& connection,
                                             HttpLoad::Limit limit, const std::string& reason);
  void LogRejection(const HttpRequest& request, const std::string& reason);
  void LogFailedLogin(const boost::asio::ip::address& from, std::string_view reason);

  const std::size_t number_;
  const HttpPortSettings& settings_;
  ConnectionTable& table_;
  const Logger& log_;
  LogLimit rejection_log_limit_;
  LogLimit login_log_limit_;  // apart, so that an overload hides no login
  HttpLoad load_;             // outlives the handlers in `io_`, which count in it
  boost::asio::io_context io_{1};
  boost::asio::steady_timer sweep_timer_{io_};
  HandshakeQueue handshakes_{io_};
  // These two hold the overhead of the connections.
  const std::shared_ptr<memory::Account> account_ = load_.NewAccount();
  const std::shared_ptr<memory::Account> reserve_account_ = load_.NewReserveAccount();
  PortConnection::List connections_;
  std::size_t unreported_ = 0;  // see Adopt()
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace quorate::server
