#include "src/gateway/message/replies.h"

#include <charconv>
#include <utility>

#include "base/json_text.h"
#include "client/types/earlier_calls.h"

namespace quorate::gateway {
namespace {

constexpr std::size_t kTypicalHeaderCount = 12;  // per reply

// An expired session is retryable, because it belongs to this node and not to the caller, and the
// next write uses a new one.
bool IsRetryable(const Error& error) {
  const ErrorClass own = internal::ClassOfOwnCall(error);
  return own == ErrorClass::kNotExecuted ||
         (error.code == ErrorCode::kSessionExpired && own != ErrorClass::kUnknown);
}

// The status describes only this request, because clients decide about a retry by it.
unsigned StatusOf(const Error& error) {
  if (internal::ClassOfOwnCall(error) == ErrorClass::kUnknown) return 504;
  if (error.cause == ErrorCause::kIdempotencyKeyReused) return 422;
  switch (error.code) {
    case ErrorCode::kInvalid:
    case ErrorCode::kUnknownNode:
      return 400;
    case ErrorCode::kDenied:
      return 403;
    case ErrorCode::kLeaseNotFound:
    case ErrorCode::kKeyNotFound:
      return 404;
    case ErrorCode::kLeaseExists:
    case ErrorCode::kNotANumber:
    case ErrorCode::kOutOfRange:
    case ErrorCode::kDiverged:
    case ErrorCode::kFutureToken:
      return 409;
    case ErrorCode::kCompacted:
      return 410;
    case ErrorCode::kCompareFailed:
      return 412;
    case ErrorCode::kTooLarge:
    case ErrorCode::kValueTooLarge:
      return 413;
    case ErrorCode::kOverloaded:
    case ErrorCode::kTooMany:
      return 429;
    case ErrorCode::kUnsupported:
      return 501;
    case ErrorCode::kDiskFull:
      return 507;
    default:
      return IsRetryable(error) ? 503 : 500;
  }
}

std::string Milliseconds(std::chrono::microseconds time) {
  char text[32];
  const double millis = static_cast<double>(time.count()) / 1000;
  return {text, std::to_chars(text, text + sizeof(text), millis, std::chars_format::fixed, 3).ptr};
}

}  // namespace

HttpReply ErrorReply(unsigned status, std::string_view code, const std::string& message) {
  Json json;
  json["error"]["code"] = code;
  json["error"]["message"] = message;
  return JsonReply(json, status);
}

HttpReply OverloadedReply(const std::string& reason) {
  HttpReply reply = ErrorReply(503, "OVERLOADED", reason);
  reply.headers.emplace_back("Retry-After", "1");
  return reply;
}

HttpReply ErrorReply(const Error& error) {
  Json json;
  json["error"] = ToJson(error);
  HttpReply reply = JsonReply(json, StatusOf(error));
  if (reply.status == 403 && error.unauthenticated()) {
    reply.status = 401;
    AddChallenge(reply);
  } else if (IsRetryable(error)) {
    reply.headers.emplace_back("Retry-After", "1");
  }
  return reply;
}

void AddChallenge(HttpReply& reply) {
  reply.headers.emplace_back(kChallenge, R"(Basic realm="Quorate", charset="UTF-8")");
}

HttpReply JsonReply(const Json& json, unsigned status) {
  return {.status = status, .content_type = "application/json", .body = ToJsonLine(json)};
}

HttpReply JsonReadReply(Json json, const ReadReply& read) {
  AddCertificate(json, read.certificate);
  json["token"] = ToString(read.position());
  HttpReply reply = JsonReply(json);
  AddHeaders(reply, read);
  return reply;
}

std::string ToJsonLine(const Json& json) {
  return JsonText(json) + '\n';
}

void AddHeaders(HttpReply& reply, const Certificate& certificate, const Token& token) {
  auto& headers = reply.headers;
  headers.reserve(kTypicalHeaderCount);
  headers.emplace_back("Quorate-Term", std::to_string(certificate.term));
  headers.emplace_back("Quorate-Node", std::to_string(certificate.node));
  headers.emplace_back("Quorate-Applied-Index", std::to_string(certificate.applied_index));
  if (certificate.age) headers.emplace_back("Quorate-Age-Ms", Milliseconds(*certificate.age));
  if (certificate.lag > 0) headers.emplace_back("Quorate-Lag", std::to_string(certificate.lag));
  headers.emplace_back("Quorate-Basis", ToString(certificate.basis));
  if (certificate.keys_current) headers.emplace_back("Quorate-Keys-Current", "true");
  if (certificate.basis == Basis::kAsOf) {
    headers.emplace_back("Quorate-Fresh-Index", std::to_string(certificate.fresh_index));
  }
  headers.emplace_back("Quorate-Waited-Ms", Milliseconds(certificate.waited));
  if (token) headers.emplace_back("Quorate-Token", ToString(token));
}

void AddHeaders(HttpReply& reply, const ReadReply& read) {
  AddHeaders(reply, read.certificate, read.position());
}

void AddHeaders(HttpReply& reply, const WriteReply& write) {
  AddHeaders(reply, write.certificate, write.token);
}

void AddSlaHeaders(HttpReply& reply, const ReadReply& read, const Sla& sla) {
  if (read.rung >= sla.size()) return;
  reply.headers.emplace_back("Quorate-Rung", ToString(sla[read.rung].level));
  std::string codes;
  for (const Miss& miss : read.misses) {
    codes.append(codes.empty() ? "" : ", ").append(ToString(miss.error.code));
  }
  if (!codes.empty()) reply.headers.emplace_back("Quorate-Misses", std::move(codes));
}

void AddETag(HttpReply& reply, std::uint64_t revision) {
  reply.headers.emplace_back("ETag", '"' + std::to_string(revision) + '"');
}

HttpReply MalformedCredentialsReply(const HttpRequest& request) {
  if (!request.secure) {
    return ErrorReply(400, "INVALID", "the Authorization header requires TLS: use an https:// URL");
  }
  HttpReply reply = ErrorReply(401, "DENIED",
                               "the Authorization header must be \"Basic\" with a valid "
                               "USER:PASSWORD in base64 (curl --user)");
  AddChallenge(reply);
  return reply;
}

HttpReplyCallback WithoutChallenge(HttpReplyCallback respond) {
  return [respond = std::move(respond)](HttpReply reply) {
    if (reply.status == 401) {
      reply.status = 403;
      std::erase_if(reply.headers, [](const auto& header) { return header.first == kChallenge; });
    }
    respond(std::move(reply));
  };
}

}  // namespace quorate::gateway
