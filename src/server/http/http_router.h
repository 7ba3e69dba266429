// Maps each HTTP path to its handler: the /v1/ API, health probes, metrics, JSON documents and the
// console. A caller whose address /v1/ rejects gets only the probes, the metrics and the status.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/common/validation.h"
#include "src/gateway/message/message.h"
#include "src/gateway/sharing/document.h"
#include "src/gateway/sharing/shared_page.h"
#include "src/http_api/api.h"
#include "src/server/http/overview_feed.h"
#include "src/server/peer/forwarding_table.h"

namespace quorate::server {

class GatewaySampler;
class HttpServer;
class Monitor;
class Replica;
class Service;
class StartupProgress;
class TransportSecurity;
struct ServerOptions;

// Requests arrive on the HTTP threads, which also serve /v1/. All other paths read the node's state
// and are therefore served on the event loop thread.
class HttpRouter {
 public:
  // `options` and `security` are used only by the constructor. The others must outlive the router.
  struct Deps {
    const ServerOptions& options;
    const TransportSecurity& security;
    boost::asio::io_context& loop_io;
    HttpServer& server;
    GatewaySampler& sampler;
    const StartupProgress& progress;
    // The bound address of this node's client port.
    boost::asio::ip::tcp::endpoint client_endpoint;
    std::shared_ptr<const ForwardingTable> forwarding;
    bool relies_on_access_control = false;  // see config/exposure.h
  };
  // The components that exist only after recovery. They must outlive the router.
  struct Node {
    const Replica& replica;
    const Service& service;
    Monitor& monitor;
    std::function<bool()> shutting_down;
  };

  explicit HttpRouter(const Deps& deps);

  // The settings of the HTTP API, from which the etcd API derives its own. Thread-safe.
  const MemberOptions& client_options() const { return apis_.front()->client_options(); }
  const gateway::AccessRules& access_rules() const { return apis_.front()->access_rules(); }

  // Enables the paths that need a running node. Before this call they return 503 with the startup
  // progress, while "/" and /healthz succeed. Event loop thread only.
  void OnServing(Node node);

  // These two are called on the HTTP thread with that number.
  // Decides from the headers whether the body is read. The error is the reply.
  Validation<HttpReply> ValidateBodyAllowed(std::size_t thread, const HttpRequest& request) const;
  void Route(std::size_t thread, const HttpRequest& request, HttpReplyCallback respond);

 private:
  // These run on an HTTP thread.
  gateway::RenderDocument PageRenderer(const HttpRequest& request, bool is_viewer);
  gateway::RenderDocument MetricsRenderer(std::size_t thread, const HttpRequest& request);
  // These run on the event loop thread.
  void RenderMetrics(HttpReplyCallback done);
  HttpReply ServePage(std::string_view path, const std::string& user, bool is_viewer) const;
  HttpReply NotServingYet() const;
  OverviewFeed& FeedFor(const std::string& user);
  HttpReply ServeHealth() const;
  HttpReply ServeReadiness() const;
  HttpReply ServeStatus(bool is_viewer) const;
  HttpReply ServeDocument(std::string_view path, const std::string& user) const;
  Validation<HttpReply> ValidateAdmin(const std::string& user) const;

  boost::asio::io_context& loop_io_;
  HttpServer& server_;
  GatewaySampler& sampler_;
  const StartupProgress& progress_;
  std::vector<std::unique_ptr<HttpApi>> apis_;  // one for each HTTP thread
  gateway::SharedPage<HttpReply> metrics_;      // used by the event loop thread
  std::optional<Node> node_;                    // used by the event loop thread
  // By visibility and user. Used by the event loop thread.
  std::map<std::pair<http_api::Visibility, std::string>, OverviewFeed> feeds_;
};

}  // namespace quorate::server
