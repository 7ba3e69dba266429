#include "src/etcd_api/json/serve_json.h"

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "client/common/parse.h"
#include "src/etcd_api/json/error_reply.h"
#include "src/etcd_api/json/json_call.h"
#include "src/etcd_api/json/json_reader.h"
#include "src/etcd_api/json/routes.h"
#include "src/etcd_api/rpc/grpc_timeout.h"
#include "src/gateway/sharing/permit.h"

namespace quorate::etcd_api {
namespace json {
namespace {

// These limit a body with several requests, which stays in memory until its service has read it.
constexpr std::size_t kMaxStreamBodyBytes = 1 << 20;
constexpr std::size_t kMaxStreamRequests = 10'000;

using Requests = std::expected<std::vector<std::string>, Status>;

std::unexpected<Status> InvalidRequest(const std::string& reason) {
  return std::unexpected(OwnError(Code::kInvalidArgument, reason));
}

std::unexpected<Status> TooLarge(std::string detail) {
  return std::unexpected(
      EtcdError(Code::kInvalidArgument, "request is too large", std::move(detail)));
}

bool IsBlank(std::string_view text) {
  return text.find_first_not_of(" \t\r\n") == std::string_view::npos;
}

// As in etcd, a blank body is an empty request, and text after the request is ignored.
Requests ReadOneRequest(const MessageType& type, std::string_view body) {
  std::vector<std::string> requests(1);
  if (IsBlank(body)) return requests;
  Parsed<std::string> message = ReadJsonMessage(type, body);
  if (!message) return InvalidRequest(message.error());
  requests.front() = std::move(*message);
  return requests;
}

// As in etcd, a malformed request after the first one only ends the series.
Requests ReadRequestSeries(const MessageType& type, std::string_view body) {
  if (body.size() > kMaxStreamBodyBytes) return TooLarge("the body of a stream exceeds 1 MiB");
  std::vector<std::string> requests;
  while (!IsBlank(body)) {
    if (requests.size() == kMaxStreamRequests) {
      return TooLarge("the body of a stream has more than 10,000 requests");
    }
    Parsed<std::string> message = ReadJsonMessage(type, body);
    if (!message && requests.empty()) return InvalidRequest(message.error());
    if (!message) break;
    requests.push_back(std::move(*message));
  }
  return requests;
}

Requests ReadRequests(const Route& route, std::string_view body) {
  const MessageType* type = FindMessageType(std::string(route.messages) + "Request");
  if (type == nullptr) return {};
  Requests requests = route.streaming == Streaming::kBoth ? ReadRequestSeries(*type, body)
                                                          : ReadOneRequest(*type, body);
  if (!requests) return requests;
  for (const std::string& message : *requests) {
    if (message.size() > kMaxRequestMessageBytes) return TooLarge("a message exceeds 2 MiB");
  }
  return requests;
}

HttpReply MethodNotAllowed() {
  HttpReply reply = ErrorReply(OwnError(Code::kUnimplemented, "the JSON API accepts only POST"));
  reply.status = 405;
  reply.headers.emplace_back("Allow", "POST, OPTIONS");
  return reply;
}

void Serve(boost::asio::io_context& loop, const HttpRequest& request, HttpReplyCallback respond,
           const CallStarter& start) {
  const Route* route = FindRoute(request.path());
  if (route == nullptr) return respond(ErrorReply({Code::kNotFound, "Not Found"}));
  if (request.method == "OPTIONS") return respond({.headers = {{"Allow", "POST, OPTIONS"}}});
  if (request.method != "POST") return respond(MethodNotAllowed());
  const std::string_view timeout_text = request.Header("Grpc-Timeout");
  const auto timeout = ParseGrpcTimeout(timeout_text);
  if (!timeout && !timeout_text.empty()) {
    return respond(
        ErrorReply(InvalidRequest("invalid Grpc-Timeout " + Quoted(timeout_text)).error()));
  }
  Requests requests = ReadRequests(*route, request.body);
  if (!requests) return respond(ErrorReply(requests.error()));
  memory::Charge charge(request.account);
  if (!gateway::TryChargeRequest(charge,
                                 SizeOf(*requests) + requests->size() * sizeof(std::string))) {
    return respond(ErrorReply(NoMemoryStatus()));
  }
  const auto call = std::make_shared<JsonCall>(loop, *route, request, std::move(*requests),
                                               std::move(charge), std::move(respond));
  if (timeout) call->SetDeadline(Call::Clock::now() + *timeout);
  request.on_abandoned = [weak = std::weak_ptr(call), route] {
    const auto abandoned = weak.lock();
    if (abandoned == nullptr) return;
    route->long_running ? abandoned->Abandon()
                        : abandoned->Cancel({Code::kCancelled, "context canceled"});
  };
  start(call);
}

}  // namespace
}  // namespace json

bool IsJsonPath(std::string_view path) {
  return json::WithoutVersion(path).has_value();
}

bool IsLongRunningPath(std::string_view path) {
  const json::Route* route = json::FindRoute(path);
  return route != nullptr && route->long_running;
}

void ServeJson(boost::asio::io_context& loop, const HttpRequest& request, HttpReplyCallback respond,
               const CallStarter& start) {
  json::Serve(loop, request, std::move(respond), start);
}

}  // namespace quorate::etcd_api
