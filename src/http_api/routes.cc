#include "src/http_api/routes.h"

#include <utility>

#include "src/http_api/idempotency.h"
#include "src/http_api/openapi.h"

namespace quorate::http_api {
namespace {

void GetOpenApi(const Exchange& exchange) {
  exchange.respond({.content_type = "application/json", .body = std::string(kOpenApi)});
}

bool IsJsonMediaType(std::string_view content_type) {
  return ToLowerCase(Trimmed(content_type.substr(0, content_type.find(';')))) == "application/json";
}

}  // namespace

// Every write uses a method or content type that makes a browser send a CORS preflight request from
// another origin, and that request always fails.
const std::vector<Route>& Routes() {
  static const std::vector<Route> routes = {
      {"GET", "/v1/keys/{key}", {"read", "on-unmet", "sla", "deadline", "node"}, GetKey},
      {"PUT", "/v1/keys/{key}", {"return-previous", "ttl", "lease", "deadline", "node"}, PutKey},
      {"PATCH", "/v1/keys/{key}", {"incr", "append", "ttl", "deadline", "node"}, PatchKey},
      {"DELETE", "/v1/keys/{key}", {"return-previous", "deadline", "node"}, DeleteKey},
      {"GET",
       "/v1/keys",
       {"key", "prefix", "from", "to", "separator", "limit", "count", "keys-only", "descending",
        "end-marker", "read", "on-unmet", "sla", "deadline", "node"},
       GetKeys},
      {"DELETE",
       "/v1/keys",
       {"prefix", "from", "to", "yes", "steps", "deadline", "node"},
       DeleteKeys},
      {"GET",
       "/v1/watch",
       {"key", "prefix", "from-key", "to", "from", "return-previous", "max-age", "node"},
       Watch},
      {"POST", "/v1/txn", {"range", "deadline", "node"}, ExecuteTransaction, /*takes_json=*/true},
      {"GET", "/v1/history", {"read", "on-unmet", "deadline", "node"}, GetHistory},
      {"GET",
       "/v1/history/keys/{key}",
       {"after", "limit", "read", "on-unmet", "deadline", "node"},
       GetVersions},
      {"GET", "/v1/leases", {"after", "read", "on-unmet", "deadline", "node"}, GetLeases},
      {"POST", "/v1/leases", {"deadline", "node"}, GrantLease, /*takes_json=*/true},
      {"GET",
       "/v1/leases/{id}",
       {"keys", "after", "read", "on-unmet", "deadline", "node"},
       GetLease},
      {"PATCH", "/v1/leases/{id}", {"deadline", "node"}, KeepLease},
      {"DELETE", "/v1/leases/{id}", {"deadline", "node"}, RevokeLease},
      {"GET", "/v1/members", {"deadline", "node"}, GetMembers},
      {"GET", "/v1/openapi.json", {}, GetOpenApi},
  };
  return routes;
}

void Serve(const Route& route, Exchange& exchange) {
  const HttpRequest& request = exchange.request;
  if (route.takes_json && !IsJsonMediaType(request.Header("Content-Type"))) {
    return exchange.respond(gateway::ErrorReply(
        415, "NO_JSON", "the request needs a JSON body and Content-Type: application/json"));
  }
  const bool writes = route.method != "GET";
  if (writes) {
    const auto valid = ValidateWriteHeaders(request, route.has_etag());
    if (!valid) return exchange.respond(gateway::ErrorReply(400, "INVALID", valid.error()));
  }
  auto preconditions = ParsePreconditions(request);
  if (!preconditions)
    return exchange.respond(gateway::ErrorReply(400, "INVALID", preconditions.error()));
  if (!writes && !route.has_etag()) {
    auto reply = EvaluateForRead(*preconditions, std::nullopt);
    if (reply) return exchange.respond(*std::move(reply));
  }
  exchange.preconditions = *std::move(preconditions);
  if (IsKeyedWrite(request)) return ServeKeyedWrite(route.handler, exchange);
  route.handler(exchange);
}

}  // namespace quorate::http_api
