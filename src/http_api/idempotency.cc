#include "src/http_api/idempotency.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "client/types/earlier_calls.h"
#include "src/http_api/exchange.h"

namespace quorate::http_api {
namespace {

constexpr std::string_view kIdempotencyKey = "Idempotency-Key";
// Go's HTTP client repeats a write that has either header.
constexpr std::string_view kOlderIdempotencyKey = "X-Idempotency-Key";

std::string_view IdempotencyHeaderOf(const HttpRequest& request) {
  return request.HeaderCount(kIdempotencyKey) > 0 ? kIdempotencyKey : kOlderIdempotencyKey;
}

// The IETF draft asks for a quoted string, and most clients send a bare one.
Parsed<std::string> ParseIdempotencyKey(const HttpRequest& request) {
  constexpr std::size_t kMaxBytes = 255;
  const std::string_view header = IdempotencyHeaderOf(request);
  const std::string_view text = request.Header(header);
  std::string key(text);
  if (text.size() >= 2 && text.starts_with('"') && text.ends_with('"')) {
    key.clear();
    for (std::size_t at = 1; at + 1 < text.size(); ++at) key += text[text[at] == '\\' ? ++at : at];
  }
  if (request.HeaderCount(header) == 1 && !key.empty() && key.size() <= kMaxBytes) {
    return key;
  }
  return std::unexpected("a write takes one Idempotency-Key of 1 to 255 bytes, such as a UUID");
}

// The other errors may come before the log, and so prove nothing about the key.
bool IsStoredOutcome(unsigned status) {
  return status < 300 || status == 404 || status == 409 || status == 410 || status == 412 ||
         status == 422;
}

}  // namespace

bool IsKeyedWrite(const HttpRequest& request) {
  if (request.method == "GET" || request.method == "HEAD") return false;
  if (request.HeaderCount(IdempotencyHeaderOf(request)) == 0) return false;
  const bool keep_alive = request.method == "PATCH" && request.path().starts_with("/v1/leases/");
  return request.path().starts_with("/v1/") && !keep_alive;
}

void ServeKeyedWrite(RouteHandler handler, const Exchange& exchange) {
  Parsed<std::string> key = ParseIdempotencyKey(exchange.request);
  if (!key) return exchange.respond(gateway::ErrorReply(400, "INVALID", key.error()));
  Exchange with_key = exchange;
  with_key.idempotency_key = *std::move(key);
  with_key.respond = exchange.respond.Through([exchange](HttpReply reply) {
    if (IsStoredOutcome(reply.status)) {
      const HttpRequest& request = exchange.request;
      reply.headers.emplace_back(kIdempotencyKey, request.Header(IdempotencyHeaderOf(request)));
    }
    exchange.respond(std::move(reply));
  });
  handler(with_key);
}

HttpReply IncludeEarlierAttempts(HttpReply reply) {
  const bool denied = reply.status == 401 || reply.status == 403;
  if (!denied && reply.status != 429 && reply.status != 503) return reply;
  Json body = Json::parse(reply.body, nullptr, /*allow_exceptions=*/false);
  if (!body.contains("error")) return reply;
  Json& error = body["error"];
  if (error.value("maybe_applied", false)) return reply;  // the client library has said so
  error["message"] = error.value("message", "").append(internal::kEarlierCallText);
  error["class"] = ToString(denied ? ErrorClass::kFinal : ErrorClass::kUnknown);
  error["maybe_applied"] = true;
  error["earlier_call_unknown"] = true;
  reply.body = gateway::ToJsonLine(body);
  return reply;
}

}  // namespace quorate::http_api
