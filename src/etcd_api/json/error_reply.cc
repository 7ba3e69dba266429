#include "src/etcd_api/json/error_reply.h"

#include <cstddef>
#include <string_view>

#include "src/etcd_api/json/json_writer.h"
#include "src/format/escape.h"

namespace quorate::etcd_api::json {
namespace {

constexpr std::size_t kMaxDetailBytes = 512;

struct HttpStatus {
  unsigned number;
  std::string_view reason;
};

HttpStatus ToHttpStatus(Code code) {
  switch (code) {
    case Code::kOk:
      return {200, "OK"};
    case Code::kInvalidArgument:
    case Code::kFailedPrecondition:
    case Code::kOutOfRange:
      return {400, "Bad Request"};
    case Code::kUnauthenticated:
      return {401, "Unauthorized"};
    case Code::kPermissionDenied:
      return {403, "Forbidden"};
    case Code::kNotFound:
      return {404, "Not Found"};
    case Code::kCancelled:
      return {408, "Request Timeout"};
    case Code::kAlreadyExists:
    case Code::kAborted:
      return {409, "Conflict"};
    case Code::kResourceExhausted:
      return {429, "Too Many Requests"};
    case Code::kUnimplemented:
      return {501, "Not Implemented"};
    case Code::kUnavailable:
      return {503, "Service Unavailable"};
    case Code::kDeadlineExceeded:
      return {504, "Gateway Timeout"};
    case Code::kUnknown:
    case Code::kInternal:
    case Code::kDataLoss:
      break;
  }
  return {500, "Internal Server Error"};
}

}  // namespace

HttpReply ErrorHead(const Status& status) {
  HttpReply reply{.status = ToHttpStatus(status.code).number, .content_type = kJsonContentType};
  if (!status.detail.empty()) {
    reply.headers.emplace_back("Quorate-Error", Escape(status.detail.substr(0, kMaxDetailBytes)));
  }
  return reply;
}

HttpReply ErrorReply(const Status& status) {
  std::string text;
  AppendJsonString(text, status.message);
  HttpReply reply = ErrorHead(status);
  reply.body = R"({"error":)" + text + R"(,"code":)" +
               std::to_string(static_cast<int>(status.code)) + R"(,"message":)" + text + "}";
  return reply;
}

std::string ErrorLine(const Status& status) {
  const HttpStatus http = ToHttpStatus(status.code);
  // etcd 3.5 calls this field grpc_code, and later versions call it code.
  const std::string code = std::to_string(static_cast<int>(status.code));
  std::string line = R"({"error":{"grpc_code":)" + code + R"(,"http_code":)" +
                     std::to_string(http.number) + R"(,"message":)";
  AppendJsonString(line, status.message);
  line += R"(,"http_status":)";
  AppendJsonString(line, http.reason);
  line += R"(,"code":)" + code + "}}\n";
  return line;
}

}  // namespace quorate::etcd_api::json
