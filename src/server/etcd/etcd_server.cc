#include "src/server/etcd/etcd_server.h"

#include <boost/asio/post.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "src/etcd_api/api.h"
#include "src/etcd_api/rpc/method_traits.h"
#include "src/gateway/message/replies.h"
#include "src/server/http/connection_shares.h"
#include "src/server/http2/handler.h"
#include "src/server/http2/http2_connection.h"
#include "src/server/http2/http2_limits.h"

namespace quorate::server {

namespace {

// The threads together overlook only a small part of kHttp2MaxStreams.
constexpr std::size_t kStreamCountStep = 32;

HttpLoad EtcdLoad(const memory::Pools& pools) {
  HttpLoad load{.pools = pools, .port = memory::Port::kEtcd, .max_streams = kHttp2MaxStreams};
  load.streams.SetStep(kStreamCountStep);
  return load;
}

}  // namespace

class EtcdServer::Handler final : public Http2Handler {
 public:
  Handler(EtcdApi& api, std::shared_ptr<const std::atomic<bool>> has_users)
      : api_(api), has_users_(std::move(has_users)) {}

  void DrainWatches() { api_.DrainWatches(); }
  void StartCall(const std::shared_ptr<etcd_api::Call>& call) override { api_.Start(call); }
  bool IsStreamingMethod(std::string_view method) const override {
    return etcd_api::TraitsOfMethod(method).streams();
  }
  bool IsUrgent(const HttpRequest& request) const override { return EtcdApi::IsUrgent(request); }
  bool EndsAtShutdown(const HttpRequest& request) const override {
    return EtcdApi::IsWatch(request);
  }
  Validation<HttpReply> ValidateCaller(const HttpRequest& request) const override {
    return api_.ValidateCaller(request);
  }
  bool IsLongRunning(const HttpRequest& request) const override {
    return EtcdApi::IsLongRunning(request);
  }
  void Serve(const HttpRequest& request, HttpReplyCallback respond) override {
    if (*has_users_ && request.path() == "/metrics") ChargeToViewer(request);
    api_.Handle(request, std::move(respond));
  }
  HttpReply ErrorReply(unsigned status, std::string_view code,
                       const std::string& message) const override {
    return gateway::ErrorReply(status, code, message);
  }

 private:
  EtcdApi& api_;
  const std::shared_ptr<const std::atomic<bool>> has_users_;
};

EtcdServer::EtcdServer(std::size_t threads, std::size_t max_connections, const memory::Pools& pools,
                       std::function<void(const std::string&)> on_tls_rejection, const Logger& log)
    : http_(Callbacks(std::move(on_tls_rejection)), threads, EtcdLoad(pools), log,
            Profile(max_connections)) {}

EtcdServer::~EtcdServer() {
  Stop();
}

HttpCallbacks EtcdServer::Callbacks(std::function<void(const std::string&)> on_tls_rejection) {
  return {.serve =
              [this](std::size_t thread, const HttpRequest& request, HttpReplyCallback respond) {
                handlers_[thread]->Serve(request, std::move(respond));
              },
          .validate_body =
              [this](std::size_t thread, const HttpRequest& request) {
                return handlers_[thread]->ValidateCaller(request);
              },
          .on_tls_rejection = std::move(on_tls_rejection)};
}

HttpProfile EtcdServer::Profile(std::size_t max_connections) {
  const auto http2 = [this](std::size_t thread, PortConnection::Port& port, tls::Stream stream,
                            std::string input) {
    return std::make_shared<Http2Connection>(http_.io(thread), port, *handlers_[thread],
                                             http_.load(thread), std::move(stream),
                                             std::move(input));
  };
  return {.thread_name = "etcd",
          .port = TransportSecurity::Port::kEtcd,
          .max_connections = max_connections,
          .max_body_bytes = kHttp2MaxBodyBytes,
          .connection_bytes = kHttp2ConnectionBytes,
          .keeps_idle_connections = true,
          .is_urgent = EtcdApi::IsUrgent,
          .is_long_running = EtcdApi::IsLongRunning,
          .ends_at_shutdown = EtcdApi::IsWatch,
          .http2 = http2};
}

storage::Status EtcdServer::Start(std::unique_ptr<Listener> listener,
                                  const TransportSecurity& security,
                                  const std::vector<std::unique_ptr<EtcdApi>>& apis,
                                  const std::shared_ptr<const std::atomic<bool>>& has_users) {
  for (const auto& api : apis) handlers_.push_back(std::make_unique<Handler>(*api, has_users));
  return http_.Start(std::move(listener), security);
}

void EtcdServer::Stop() {
  // These handlers run only if the threads still do.
  for (std::size_t thread = 0; thread < handlers_.size(); ++thread) {
    boost::asio::post(io(thread), [&handler = *handlers_[thread]] { handler.DrainWatches(); });
  }
  http_.Stop();
}

}  // namespace quorate::server
