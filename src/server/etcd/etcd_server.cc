#include "src/server/etcd/etcd_server.h"

#include <boost/asio/post.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "src/etcd_api/api.h"
#include "src/etcd_api/rpc/method_traits.h"
#include "src/gateway/message/replies.h"
#include "src/server/http/connection_shares.h"
#include "src/server/http/http_server.h"
#include "src/server/http2/handler.h"
#include "src/server/http2/http2_connection.h"
#include "src/server/http2/http2_limits.h"

namespace quorate::server {

// HttpServer accepts the connections and serves HTTP/1.1. It hands over those that use HTTP/2.
class EtcdServer::Impl final : public Http2Handler {
 public:
  Impl(std::size_t max_connections, const memory::Pools& pools, const Logger& log)
      : http([this](const HttpRequest& request,
                    HttpReplyCallback respond) { Serve(request, std::move(respond)); },
             [this](const HttpRequest& request) { return ValidateCaller(request); }, log,
             Profile(max_connections)) {
    http.load().pools = pools;
    http.load().port = memory::Port::kEtcd;
    http.load().max_streams = kHttp2MaxStreams;
  }

  void StartCall(const std::shared_ptr<etcd_api::Call>& call) override { api->Start(call); }
  bool IsStreamingMethod(std::string_view method) const override {
    return etcd_api::TraitsOfMethod(method).streams();
  }
  bool IsUrgent(const HttpRequest& request) const override { return EtcdApi::IsUrgent(request); }
  bool EndsAtShutdown(const HttpRequest& request) const override {
    return EtcdApi::IsWatch(request);
  }
  Validation<HttpReply> ValidateCaller(const HttpRequest& request) const override {
    return api->ValidateCaller(request);
  }
  bool IsLongRunning(const HttpRequest& request) const override {
    return EtcdApi::IsLongRunning(request);
  }
  void Serve(const HttpRequest& request, HttpReplyCallback respond) override {
    if (has_users != nullptr && *has_users && request.path() == "/metrics") ChargeToViewer(request);
    api->Handle(request, std::move(respond));
  }
  HttpReply ErrorReply(unsigned status, std::string_view code,
                       const std::string& message) const override {
    return gateway::ErrorReply(status, code, message);
  }

  EtcdApi* api = nullptr;
  std::shared_ptr<const std::atomic<bool>> has_users;
  HttpServer http;

 private:
  HttpProfile Profile(std::size_t max_connections) {
    return {.thread_name = "etcd",
            .port = TransportSecurity::Port::kEtcd,
            .max_connections = max_connections,
            .max_body_bytes = kHttp2MaxBodyBytes,
            .connection_bytes = kHttp2ConnectionBytes,
            .keeps_idle_connections = true,
            .is_urgent = EtcdApi::IsUrgent,
            .is_long_running = EtcdApi::IsLongRunning,
            .ends_at_shutdown = EtcdApi::IsWatch,
            .http2 = [this](PortConnection::Port& port, tls::Stream stream, std::string input) {
              return std::make_shared<Http2Connection>(http.io(), port, *this, http.load(),
                                                       std::move(stream), std::move(input));
            }};
  }
};

EtcdServer::EtcdServer(std::size_t max_connections, const memory::Pools& pools, const Logger& log)
    : impl_(std::make_unique<Impl>(max_connections, pools, log)) {}

EtcdServer::~EtcdServer() {
  Stop();
}

boost::asio::io_context& EtcdServer::io() {
  return impl_->http.io();
}

const HttpLoad& EtcdServer::load() const {
  return impl_->http.load();
}

void EtcdServer::ObserveTlsRejections(std::function<void(std::string)> observer) {
  impl_->http.ObserveTlsRejections(std::move(observer));
}

storage::Status EtcdServer::Start(std::unique_ptr<Listener> listener,
                                  const TransportSecurity& security, EtcdApi& api,
                                  std::shared_ptr<const std::atomic<bool>> has_users) {
  impl_->has_users = std::move(has_users);
  impl_->api = &api;
  return impl_->http.Start(std::move(listener), security);
}

void EtcdServer::Stop() {
  // The handler runs only if the port's thread still does.
  boost::asio::post(io(), [impl = impl_.get()] { impl->api->DrainWatches(); });
  impl_->http.Stop();
}

}  // namespace quorate::server
