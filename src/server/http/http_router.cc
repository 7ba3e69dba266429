#include "src/server/http/http_router.h"

#include <boost/asio/ip/host_name.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <format>
#include <set>
#include <utility>

#include "base/json_text.h"
#include "src/format/status.h"
#include "src/gateway/access/host_names.h"
#include "src/http_api/parsing/preconditions.h"
#include "src/node/replica.h"
#include "src/server/config/options.h"
#include "src/server/http/connection_shares.h"
#include "src/server/http/http_server.h"
#include "src/server/http/page.h"
#include "src/server/net/listener.h"
#include "src/server/net/transport_security.h"
#include "src/server/service/service.h"
#include "src/server/startup/recovery.h"
#include "src/server/status/gateway_sampler.h"
#include "src/server/status/monitor.h"
#include "src/server/util/clock.h"
#include "src/server/util/try_report.h"
#include "storage/state/access/access_control.h"

namespace quorate::server {
namespace {

// /v1/ connects to the members with this node's certificate.
Tls ApiClientTls(const TransportSecurity& security) {
  const TlsOptions& options = security.options();
  if (!options.enabled()) return {};
  return {.authority = options.files.ca,
          .certificate = options.files.certificate,
          .key = options.files.key,
          .name = "quorate://" + security.cluster(),
          .or_plain = options.allow_plaintext};
}

// The address at which this process reaches its own listener. A wildcard becomes loopback.
std::string LocalDialAddress(boost::asio::ip::tcp::endpoint bound) {
  if (bound.address().is_unspecified()) {
    bound.address(bound.protocol() == boost::asio::ip::tcp::v4()
                      ? boost::asio::ip::address(boost::asio::ip::address_v4::loopback())
                      : boost::asio::ip::address_v6::loopback());
  }
  return ToText(bound);
}

// The HTTP API's endpoint. A route for the local address may lead to another node, because
// containers have the same loopback address. The advertised address always names this node.
std::string ApiEndpoint(const ServerOptions& options, const boost::asio::ip::tcp::endpoint& bound) {
  const std::string local = LocalDialAddress(bound);
  return options.http_api_routes.contains(local) ? options.advertised_client_address.ToString()
                                                 : local;
}

MemberOptions ClusterOptionsOf(const HttpRouter::Deps& deps) {
  MemberOptions options;
  options.endpoints = {ApiEndpoint(deps.options, deps.client_endpoint)};
  options.tls = ApiClientTls(deps.security);
  options.sign_in_without_tls = deps.options.tls.trusts_network;
  options.relies_on_access_control = deps.relies_on_access_control;
  options.routes = deps.options.http_api_routes;
  options.member_address = [table = deps.forwarding](std::uint64_t id) { return table->Find(id); };
  return options;
}

// The host names under which programs and web pages may address this node.
std::set<std::string> OwnHostNames(const ServerOptions& options) {
  std::set<std::string> names = options.http_allowed_hosts;
  for (const std::string& name :
       {boost::asio::ip::host_name(), options.http_address.host, options.client_address.host,
        options.advertised_client_address.host, options.peer_address.host}) {
    names.insert(gateway::NormalizeHostName(name));
  }
  if (const auto& url = options.advertised_http) {
    names.insert(gateway::NormalizeHostName(url->address.host));
  }
  return names;
}

// Rendering the metrics takes a few milliseconds.
constexpr std::chrono::milliseconds kPauseBetweenMetricsPages{20};
constexpr std::string_view kPageFolder = "/page/";

// The seconds of history in the overview at this path, or 0 for other paths.
std::size_t OverviewSeconds(std::string_view path) {
  constexpr std::size_t kRecentSeconds = 15;
  if (path == "/cluster") return kRecentSeconds;
  return path == "/cluster/history" ? StatsHistory::kSeconds : 0;
}

std::optional<HttpReply> PageFileReply(std::string_view path) {
  if (path == "/") path = "/page/index.html";
  if (!path.starts_with(kPageFolder)) return std::nullopt;
  const auto content = FindPageFile(path.substr(kPageFolder.size()));
  if (!content) return std::nullopt;
  std::string_view type = "text/html; charset=utf-8";
  if (path.ends_with(".css")) type = "text/css; charset=utf-8";
  if (path.ends_with(".js")) type = "text/javascript; charset=utf-8";
  return HttpReply{
      .content_type = type,
      .body = std::string(*content),
      .headers = {{"Content-Security-Policy",
                   "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
                   "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
                   "require-trusted-types-for 'script'"},
                  {"X-Content-Type-Options", "nosniff"}}};
}

// These paths show no keys, values or client names. They serve any address and any host name.
bool IsPublicPath(std::string_view path) {
  return path == "/metrics" || path == "/healthz" || path == "/readyz" || path == "/status";
}

// All other paths need a viewer: a caller whose address and host name /v1/ accepts. The origin is
// not checked, so that other sites can link to the console.
Validation<const char*> ValidateViewer(const HttpRequest& request,
                                       const gateway::AccessRules& rules) {
  if (!gateway::IsAllowedAddress(request.remote_address, rules)) {
    return std::unexpected(
        "other machines get only /metrics, /healthz, /readyz and /status. For the console and the "
        "node documents, use a loopback address such as 127.0.0.1, or start the node with "
        "--http-api");
  }
  return gateway::ValidateHostHeader(request, rules);
}

// `reply` calls `done`, or passes it on, as its last step.
void ReplyOrFail(const HttpReplyCallback& done, const std::function<void()>& reply) {
  const auto built = TryReport(reply);
  if (!built) done({.status = 500, .body = built.error() + "\n"});
}

HttpReply OnlyGetAndHeadReply() {
  return {.status = 405,
          .body = "this path accepts only GET and HEAD requests without a body\n",
          .headers = {{"Allow", "GET, HEAD"}}};
}

}  // namespace

HttpRouter::HttpRouter(const Deps& deps)
    : loop_io_(deps.loop_io),
      server_(deps.server),
      sampler_(deps.sampler),
      progress_(deps.progress),
      metrics_(deps.loop_io, kPauseBetweenMetricsPages,
               [this](HttpReplyCallback done) { RenderMetrics(std::move(done)); }) {
  const gateway::AccessRules rules{
      .allow_remote = deps.options.http_api,
      .host_names = OwnHostNames(deps.options),
      .certificate_names = [security = deps.security] { return security.HostNames(); }};
  for (std::size_t thread = 0; thread < server_.threads(); ++thread) {
    apis_.push_back(std::make_unique<HttpApi>(server_.io(thread), deps.options.id,
                                              ClusterOptionsOf(deps), rules, server_.load(thread)));
  }
}

void HttpRouter::OnServing(Node node) {
  node_.emplace(std::move(node));
}

Validation<HttpReply> HttpRouter::ValidateBodyAllowed(std::size_t thread,
                                                      const HttpRequest& request) const {
  if (!HttpApi::Owns(request.path())) return std::unexpected(OnlyGetAndHeadReply());
  apis_[thread]->ChargeToUser(request);
  return apis_[thread]->ValidateCaller(request);
}

void HttpRouter::Route(std::size_t thread, const HttpRequest& request, HttpReplyCallback respond) {
  if (HttpApi::Owns(request.path())) return apis_[thread]->Handle(request, std::move(respond));
  if (request.method != "GET" && request.method != "HEAD") return respond(OnlyGetAndHeadReply());
  if (*access_rules().has_users) ChargeToViewer(request);
  const auto viewer = ValidateViewer(request, access_rules());
  if (!viewer && !IsPublicPath(request.path())) {
    return respond({.status = 403, .body = std::string(viewer.error()) + "\n"});
  }
  auto parsed = http_api::ParsePreconditions(request);
  if (!parsed) return respond({.status = 400, .body = parsed.error() + "\n"});
  HttpReplyCallback finish = [preconditions = *std::move(parsed),
                              respond = std::move(respond)](HttpReply page) {
    if (page.status != 200) return respond(std::move(page));
    respond(http_api::EvaluateForRead(preconditions, std::nullopt).value_or(std::move(page)));
  };
  auto render = request.path() == "/metrics" ? MetricsRenderer(thread, request)
                                             : PageRenderer(request, viewer.has_value());
  gateway::SendDocument(server_.io(thread), request, std::move(render), std::move(finish),
                        &server_.load(thread));
}

gateway::RenderDocument HttpRouter::PageRenderer(const HttpRequest& request, bool is_viewer) {
  return [this, path = std::string(request.path()), user = request.user,
          is_viewer](HttpReplyCallback done) {
    if (auto file = PageFileReply(path)) return done(*std::move(file));
    boost::asio::post(loop_io_, [this, path, user, is_viewer, done = std::move(done)] {
      const std::size_t seconds = OverviewSeconds(path);
      ReplyOrFail(done, [&] {
        if (seconds != 0 && node_) return FeedFor(user).Serve(seconds, done);
        done(ServePage(path, user, is_viewer));
      });
    });
  };
}

// The replies take turns with the thread's other work, because the page is large. `send` is only
// moved on its way, so that the connection's account is released on its own thread.
gateway::RenderDocument HttpRouter::MetricsRenderer(std::size_t thread,
                                                    const HttpRequest& request) {
  using Shared = gateway::SharedPage<HttpReply>;
  return [this, thread, account = request.account, usage = request.usage](HttpReplyCallback done) {
    Shared::Deliver send = [&lanes = apis_[thread]->lanes(), account, usage,
                            done = std::move(done)](const Shared::Page& page) {
      lanes.Convert({account, usage}, page->body.size(),
                    [page, done] { done({page->status, page->content_type, page->body}); });
    };
    auto send_back = [&io = server_.io(thread),
                      send = std::move(send)](const Shared::Page& page) mutable {
      boost::asio::post(io, [send = std::exchange(send, nullptr), page] { send(page); });
    };
    boost::asio::post(loop_io_, [this, send_back = std::move(send_back)]() mutable {
      metrics_.Get(std::move(send_back));
    });
  };
}

void HttpRouter::RenderMetrics(HttpReplyCallback done) {
  if (!node_) return done(NotServingYet());
  sampler_.Sample([&monitor = node_->monitor, done = std::move(done)] {
    ReplyOrFail(done, [&] {
      done({200, "text/plain; version=0.0.4; charset=utf-8", monitor.MetricsPage()});
    });
  });
}

// The feed of an administrator connects as that user, so that each member checks the permission:
// this node may have missed its revocation.
OverviewFeed& HttpRouter::FeedFor(const std::string& user) {
  using http_api::Visibility;
  Visibility visibility = Visibility::kStatus;
  MemberOptions options = client_options();
  if (node_ && ValidateAdmin(user)) {
    const auto access = node_->replica.state().access();
    const bool authenticated = access != nullptr && access->enforced;
    visibility = Visibility::kAll;
    if (authenticated && user != storage::AccessPolicy::kPeerUser) options.sign_in.user = user;
  }
  std::erase_if(feeds_, [](const auto& feed) { return feed.second.IsIdle(); });
  return feeds_.try_emplace({visibility, options.sign_in.user}, options, visibility).first->second;
}

HttpReply HttpRouter::NotServingYet() const {
  return {.status = 503, .body = "not serving yet: " + progress_.Describe() + "\n"};
}

HttpReply HttpRouter::ServePage(std::string_view path, const std::string& user,
                                bool is_viewer) const {
  if (!node_) return path == "/healthz" ? HttpReply{.body = "ok\n"} : NotServingYet();
  if (path == "/healthz") return ServeHealth();
  if (path == "/readyz") return ServeReadiness();
  if (path == "/status") return ServeStatus(is_viewer);
  return ServeDocument(path, user);
}

HttpReply HttpRouter::ServeHealth() const {
  // A node with a full disk still serves reads, so a supervisor should not restart it.
  const bool full = node_->replica.disk().full();
  if (full || !node_->replica.core().DiskStuck(BootTime())) return {.body = "ok\n"};
  return {.status = 503,
          .body = "the log disk is stalled: a write has been pending for too long\n"};
}

HttpReply HttpRouter::ServeReadiness() const {
  if (node_->shutting_down()) return {.status = 503, .body = "shutting down\n"};
  const wire::NodeStatus status = node_->monitor.Status();
  if (status.ready()) return {.body = "ready\n"};
  return {.status = 503, .body = status.not_ready_reason() + "\n"};
}

// The history prefix is a part of key names.
HttpReply HttpRouter::ServeStatus(bool is_viewer) const {
  auto status = HttpStatusJson(node_->monitor.Status());
  if (!is_viewer && status.contains("history")) {
    for (const char* field : {"prefix", "prefix_base64"}) status["history"].erase(field);
  }
  return {200, "application/json", JsonText(status) + "\n"};
}

HttpReply HttpRouter::ServeDocument(std::string_view path, const std::string& user) const {
  if (auto admin = ValidateAdmin(user); !admin) return std::move(admin.error());
  if (auto document = node_->monitor.Document(path)) {
    return {200, "application/json", *std::move(document)};
  }
  return {.status = 404,
          .body = std::format("not found. Available paths: /metrics /healthz /readyz /cluster {}\n",
                              Monitor::kDocuments)};
}

// While access control is off, every caller passes that the port admits.
Validation<HttpReply> HttpRouter::ValidateAdmin(const std::string& user) const {
  const auto access = node_->replica.state().access();
  if (node_->service.HasStalePermissions(user)) {
    return std::unexpected(
        HttpReply{.status = 503,
                  .body = "this node cannot confirm your permissions until it has caught up with "
                          "the cluster. Retry, or use a member certificate\n"});
  }
  const bool lacks_certificate = user.empty() && client_options().relies_on_access_control;
  if (lacks_certificate || (access != nullptr && access->enforced && !access->IsAdmin(user))) {
    return std::unexpected(HttpReply{
        .status = 403, .body = "this path requires an administrator or member certificate\n"});
  }
  return {};
}

}  // namespace quorate::server
