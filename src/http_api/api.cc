#include "src/http_api/api.h"

#include <optional>
#include <random>
#include <utility>

#include "client/call/request_id_generator.h"
#include "src/http_api/admission.h"
#include "src/http_api/idempotency.h"
#include "src/http_api/routes.h"

namespace quorate {
namespace http_api {
namespace {

// Returns the key or id in the path, still percent-encoded, or nullopt if the route does not match.
std::optional<std::string_view> Match(const Route& route, std::string_view path) {
  if (!route.path.ends_with('}')) {
    if (path == route.path) return "";
    return std::nullopt;
  }
  const std::string_view prefix = route.path.substr(0, route.path.find('{'));
  if (!path.starts_with(prefix) || path == prefix) return std::nullopt;
  return path.substr(prefix.size());
}

HttpReply NotFound() {
  std::string all;
  for (const Route& route : Routes()) {
    all.append(all.empty() ? "" : ", ").append(route.method).append(" ").append(route.path);
  }
  return gateway::ErrorReply(404, "NO_SUCH_PATH", "unknown path. Available paths: " + all);
}

struct RouteMatch {
  const Route* route = nullptr;
  std::string_view key;
};

// The error is the 404 or 405 reply.
std::expected<RouteMatch, HttpReply> FindRoute(const HttpRequest& request) {
  const std::string_view method = request.method == "HEAD" ? "GET" : request.method;
  const std::string_view path = request.path();
  std::string allowed;
  for (const Route& route : Routes()) {
    const auto key = Match(route, path);
    if (!key) continue;
    if (route.method == method) return RouteMatch{&route, *key};
    allowed.append(allowed.empty() ? "" : ", ").append(route.method);
  }
  if (allowed.empty()) return std::unexpected(NotFound());
  HttpReply reply =
      gateway::ErrorReply(405, "NO_SUCH_METHOD", "method not allowed. Allowed methods: " + allowed);
  reply.headers.emplace_back("Allow", allowed);
  return std::unexpected(std::move(reply));
}

// Finds the route, and fills in the key and the parameters. The error is the reply.
std::expected<const Route*, HttpReply> ParseTarget(Exchange& exchange) {
  const HttpRequest& request = exchange.request;
  auto found = FindRoute(request);
  if (!found) return std::unexpected(std::move(found.error()));
  const std::string_view target = request.target;
  const std::string_view query = target.substr(std::min(request.path().size() + 1, target.size()));
  auto parameters = ParseParameters(query, found->route->parameters);
  if (!parameters) return std::unexpected(gateway::ErrorReply(400, "INVALID", parameters.error()));
  auto key = DecodePercent(found->key);
  if (!key) {
    return std::unexpected(gateway::ErrorReply(
        400, "INVALID", "the key has a % that is not followed by two hexadecimal digits"));
  }
  exchange.parameters = *std::move(parameters);
  exchange.key = *std::move(key);
  return found->route;
}

MemberOptions ClientOptions(MemberOptions options) {
  options.name = "http";
  options.gateway = true;
  // The client serves many callers, and one caller's reads say nothing about what another has seen.
  // Callers get session guarantees by passing their own tokens.
  options.session_guarantees = false;
  return options;
}

}  // namespace
}  // namespace http_api

HttpApi::HttpApi(boost::asio::io_context& loop, std::uint64_t node_id, const MemberOptions& cluster,
                 gateway::AccessRules access_rules, HttpLoad& load)
    : node_id_(node_id),
      load_(load),
      clients_(std::make_shared<gateway::ClientPool>(loop, http_api::ClientOptions(cluster), load)),
      lanes_(loop, clients_->NewReadConfirmer()),
      reads_(load.readers, clients_->NewReadConfirmer()),
      supports_users_(gateway::SupportsUsers(cluster)),
      ignores_credentials_(cluster.sign_in_without_tls),
      access_rules_(std::move(access_rules)),
      request_ids_(std::random_device()()) {}

Validation<HttpReply> HttpApi::ValidateCaller(const HttpRequest& request) const {
  const auto valid = gateway::ValidateAccess(request, access_rules_);
  if (valid) return {};
  return std::unexpected(gateway::ErrorReply(403, "FORBIDDEN", valid.error()));
}

void HttpApi::ChargeToUser(const HttpRequest& request) const {
  if (!*access_rules_.has_users) return;
  const std::optional<gateway::Credentials> credentials = gateway::CredentialsOf(request);
  if (credentials && clients_->IsVerified(*credentials, request.remote_address)) {
    request.ChargeTo(credentials->user);
  }
}

std::optional<gateway::Credentials> HttpApi::IdentifyCaller(const HttpRequest& request) const {
  if (!supports_users_) return gateway::Credentials{};
  const bool ignores = ignores_credentials_ && !*access_rules_.has_users;
  return ignores ? gateway::CertificateCredentialsOf(request) : gateway::CredentialsOf(request);
}

void HttpApi::Handle(const HttpRequest& request, HttpReplyCallback respond) {
  if (http_api::IsKeyedWrite(request)) {
    respond = [next = std::move(respond)](HttpReply reply) {
      next(http_api::IncludeEarlierAttempts(std::move(reply)));
    };
  }
  std::string id(internal::TruncateRequestId(request.Header("X-Request-Id")));
  if (id.empty()) id = request_ids_.Next();
  const auto reject = [&](HttpReply reply) {
    respond(http_api::WithCommonHeaders(std::move(reply), id));
  };
  if (auto valid = ValidateCaller(request); !valid) return reject(std::move(valid.error()));
  auto credentials = IdentifyCaller(request);
  if (!credentials) {
    clients_->LogFailedLogin(request.remote_address, request.secure
                                                         ? "the Authorization header is malformed"
                                                         : "the Authorization header requires TLS");
    return reject(gateway::MalformedCredentialsReply(request));
  }
  if (supports_users_ && !request.secure) respond = gateway::WithoutChallenge(std::move(respond));
  const std::shared_ptr<gateway::UserClient> user_client =
      clients_->Get(*credentials, request.remote_address);
  if (user_client == nullptr) {
    load_.CountRejection(HttpLoad::Limit::kRequests);
    return reject(gateway::OverloadedReply("too many passwords are being verified. Retry later"));
  }
  const bool is_identified = *access_rules_.has_users && user_client->is_verified();
  request.ChargeTo(is_identified ? std::string_view(user_client->name()) : "");
  if (!credentials->secret.empty()) {
    respond = [next = std::move(respond), credentials = *std::move(credentials),
               from = request.remote_address,
               weak_pool = std::weak_ptr(clients_)](HttpReply reply) {
      const auto pool = reply.status == 401 ? weak_pool.lock() : nullptr;
      if (pool != nullptr) pool->EvictUnlessAuthenticated(credentials, from);
      next(std::move(reply));
    };
  }
  http_api::Exchange exchange{.user_client = user_client,
                              .request = request,
                              .key = {},
                              .parameters = {},
                              .respond = {},
                              .lanes = lanes_,
                              .own_node = node_id_,
                              .reads = &reads_};
  auto route = http_api::ParseTarget(exchange);
  if (!route) return reject(std::move(route.error()));
  std::make_shared<http_api::AdmittedRequest>(**route, std::move(exchange), std::move(id),
                                              std::move(respond), load_)
      ->Start();
}

}  // namespace quorate
