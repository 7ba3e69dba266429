#include "tools/app_test/etcd/grpc_call.h"

#include <utility>

namespace quorate::tools::app_test {
namespace {

EtcdEncoding EncodingOf(const Http2Fields& headers) {
  return headers.Header("content-type").starts_with("application/grpc")
             ? EtcdEncoding::Grpc(headers.Header(":path"))
             : EtcdEncoding::Json(headers.Header(":method"), headers.Header(":path"));
}

Http2Fields UnavailableStatus(const std::string& message) {
  return {.headers = {{":status", "200"},
                      {"content-type", "application/grpc"},
                      {"grpc-status", "14"},
                      {"grpc-message", message}}};
}

}  // namespace

GrpcResponse GrpcResponse::ReceiveFrom(Http2Stream& node) {
  GrpcResponse response{node.AwaitHeaders().value_or(Http2Fields())};
  while (node.Receive(response.body)) continue;
  response.trailers = node.trailers();
  node.Reset();
  return response;
}

GrpcCall::GrpcCall(const GrpcConnection& connection, Http2Stream& client)
    : connection_(connection),
      client_(client),
      headers_(client.AwaitHeaders().value_or(Http2Fields())),
      encoding_(EncodingOf(headers_)) {
  headers_.SetHeader("content-length", "");  // the requests may be forwarded separately
}

std::optional<EtcdMessage> GrpcCall::NextRequest() {
  while (!encoding_.is_grpc() && client_.Receive(unread_)) continue;
  if (has_failed_) return std::nullopt;
  do {
    std::string_view rest = unread_;
    if (std::optional<EtcdMessage> message = encoding_.TakeRequest(rest)) {
      unread_.erase(0, message->bytes.size());
      return message;
    }
  } while (client_.Receive(unread_));
  if (unread_.empty() || !client_.trailers()) return std::nullopt;
  return EtcdMessage{.bytes = std::exchange(unread_, "")};
}

EtcdRequest GrpcCall::Describe(const EtcdMessage& request) const {
  return {connection_.client_name, method(), request.protobuf};
}

bool GrpcCall::Admit(faults::ActiveCall& active) {
  if (active.NeverReachesTheClient()) Fail();
  const bool passes = injector().AwaitDelivery(active);
  if (!passes) Fail(active);
  if (has_failed_ || client_.IsClosed()) injector().NoteLost(active);
  return passes;
}

Http2Peer::StreamPtr GrpcCall::Forward(const Http2Fields& headers, std::string_view request) const {
  Http2Peer::StreamPtr node = connection_.node.Request(headers);
  node->Send(request);
  node->End();
  return node;
}

std::string GrpcCall::NoteResponse(std::string_view body) const {
  std::string response = encoding_.MergeResponses(body);
  injector().OnServed(connection_.endpoint, RevisionOfResponse(method(), response));
  return response;
}

faults::WriteOutcome GrpcCall::NoteOutcome(const faults::ActiveCall& active,
                                           const GrpcResponse& response) const {
  if (has_failed_ || client_.IsClosed()) injector().NoteLost(active);
  if (!response.trailers) return {};
  return DescribeEtcdOutcome(method(), NoteResponse(response.body), *response.trailers,
                             response.body);
}

void GrpcCall::Reply(const GrpcResponse& response) const {
  if (response.headers.empty()) return;
  client_.BeginResponse(response);
  client_.Send(response.body);
}

void GrpcCall::Finish(const std::optional<Http2Fields>& trailers) {
  trailers ? client_.End(*trailers) : Fail();
}

// gRPC libraries report a broken connection as UNAVAILABLE.
void GrpcCall::Fail() {
  if (has_failed_.exchange(true) || connection_.client.BreakIfOnly(client_)) return;
  if (!encoding_.is_grpc()) return client_.Reset();
  client_.End(UnavailableStatus("connection reset"));
}

void GrpcCall::Fail(const faults::ActiveCall& active) {
  if (active.error() == faults::ImitatedError::kNone || encoding_.has_request_series())
    return Fail();
  if (has_failed_.exchange(true)) return;
  if (encoding_.is_grpc()) return client_.End(UnavailableStatus(EtcdMessageOf(active.error())));
  client_.BeginResponse({.headers = {{":status", "503"}, {"content-type", "application/json"}}});
  client_.Send(EtcdJsonOf(active.error()));
  client_.End();
}

void GrpcCall::AwaitReply(const faults::ActiveCall& active) const {
  injector().AwaitReply(active);
  if (client_.IsClosed()) injector().NoteLost(active);
}

}  // namespace quorate::tools::app_test
