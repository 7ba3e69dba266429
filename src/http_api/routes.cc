#include "src/http_api/routes.h"

#include <utility>

#include "src/http_api/openapi.h"

namespace quorate::http_api {
namespace {

void GetOpenApi(const Exchange& exchange) {
  exchange.respond({.content_type = "application/json", .body = std::string(kOpenApi)});
}

bool IsJsonMediaType(std::string_view content_type) {
  return ToLowerCase(Trimmed(content_type.substr(0, content_type.find(';')))) == "application/json";
}

constexpr std::string_view kIdempotencyKey = "Idempotency-Key";

// The IETF draft asks for a quoted string, and most clients send a bare one.
Parsed<std::string> ParseIdempotencyKey(const HttpRequest& request) {
  constexpr std::size_t kMaxBytes = 255;
  const std::string_view text = request.Header(kIdempotencyKey);
  std::string key(text);
  if (text.size() >= 2 && text.starts_with('"') && text.ends_with('"')) {
    key.clear();
    for (std::size_t at = 1; at + 1 < text.size(); ++at) key += text[text[at] == '\\' ? ++at : at];
  }
  if (request.HeaderCount(kIdempotencyKey) == 1 && !key.empty() && key.size() <= kMaxBytes) {
    return key;
  }
  return tl::make_unexpected("a write takes one Idempotency-Key of 1 to 255 bytes, such as a UUID");
}

// The other errors may come before the log, and so prove nothing about the key.
bool IsStoredOutcome(unsigned status) {
  return status < 300 || status == 404 || status == 409 || status == 410 || status == 412 ||
         status == 422;
}

// A cluster below the feature version rejects the key with status 501, and executes nothing. The
// header is then ignored, and the reply does not confirm it.
void ServeIdempotent(RouteHandler handler, const Exchange& exchange) {
  Parsed<std::string> key = ParseIdempotencyKey(exchange.request);
  if (!key) return exchange.respond(ErrorReply(400, "INVALID", key.error()));
  Exchange with_key = exchange;
  with_key.idempotency_key = *std::move(key);
  with_key.respond = exchange.respond.Through([handler, exchange](HttpReply reply) {
    if (reply.status == 501) return handler(exchange);
    if (IsStoredOutcome(reply.status)) {
      reply.headers.emplace_back(kIdempotencyKey, exchange.request.Header(kIdempotencyKey));
    }
    exchange.respond(std::move(reply));
  });
  handler(with_key);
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
       {"key", "prefix", "from", "to", "limit", "count", "keys-only", "end-marker", "read",
        "on-unmet", "sla", "deadline", "node"},
       GetKeys},
      {"DELETE", "/v1/keys", {"prefix", "from", "to", "yes", "deadline", "node"}, DeleteKeys},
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
      {"GET", "/v1/openapi.json", {}, GetOpenApi},
  };
  return routes;
}

void Serve(const Route& route, Exchange& exchange) {
  const HttpRequest& request = exchange.request;
  if (route.takes_json && !IsJsonMediaType(request.Header("Content-Type"))) {
    return exchange.respond(ErrorReply(
        415, "NO_JSON", "the request needs a JSON body and Content-Type: application/json"));
  }
  const bool writes = route.method != "GET";
  if (writes) {
    const auto valid = ValidateWriteHeaders(request, route.has_etag());
    if (!valid) return exchange.respond(ErrorReply(400, "INVALID", valid.error()));
  }
  auto preconditions = ParsePreconditions(request);
  if (!preconditions) return exchange.respond(ErrorReply(400, "INVALID", preconditions.error()));
  if (!writes && !route.has_etag()) {
    auto reply = EvaluateForRead(*preconditions, std::nullopt);
    if (reply) return exchange.respond(*std::move(reply));
  }
  exchange.preconditions = *std::move(preconditions);
  if (writes && request.HeaderCount(kIdempotencyKey) > 0) {
    return ServeIdempotent(route.handler, exchange);
  }
  route.handler(exchange);
}

}  // namespace quorate::http_api
