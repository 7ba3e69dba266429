#include "tools/app_test/etcd/etcd_json_relay.h"

#include <algorithm>
#include <charconv>
#include <utility>
#include <vector>

#include "tools/app_test/etcd/etcd_calls.h"
#include "tools/app_test/etcd/etcd_encoding.h"
#include "tools/app_test/etcd/etcd_past_read.h"

namespace quorate::tools::app_test {
namespace {

using faults::HttpExchange;
using faults::HttpResponse;

std::string BodyWithoutChunks(const HttpResponse& response) {
  constexpr std::string_view kLineEnd = "\r\n";
  if (response.Header("Transfer-Encoding").empty()) return response.body;
  std::string body;
  std::string_view rest = response.body;
  for (std::size_t digits = 0; (digits = rest.find(kLineEnd)) != std::string_view::npos;) {
    std::size_t size = 0;
    std::from_chars(rest.data(), rest.data() + digits, size, 16);
    rest.remove_prefix(digits + kLineEnd.size());
    body += rest.substr(0, size);
    rest.remove_prefix(std::min(rest.size(), size + kLineEnd.size()));
  }
  return body;
}

// The result is never empty, because a blank body stands for a request without fields.
std::vector<EtcdRequest> RequestsOf(const HttpExchange& exchange, const EtcdEncoding& encoding) {
  const std::string& method = encoding.method();
  const std::string client = exchange.ClientName("etcd");
  std::vector<EtcdRequest> requests;
  std::string_view rest = exchange.body;
  while (std::optional<EtcdMessage> message = encoding.TakeRequest(rest)) {
    requests.push_back({client, method, std::move(message->protobuf)});
    if (!encoding.has_request_series()) break;
  }
  if (requests.empty()) requests.push_back({client, method, ""});
  return requests;
}

// The node reads a whole body before it acts, so the fault of one write holds the others too.
void RelayJsonWrites(HttpExchange& exchange, const EtcdEncoding& encoding,
                     const std::vector<faults::WriteCall>& writes, faults::Injector& injector) {
  std::vector<faults::ActiveCall> calls;
  for (const faults::WriteCall& write : writes) {
    if (!exchange.Admit(injector, calls.emplace_back(injector.BeginWrite(write)))) return;
  }
  std::optional<HttpResponse> response = exchange.Forward();
  if (!response) return;
  const std::string body = BodyWithoutChunks(*response);
  std::string_view rest = body;
  bool replies = true;
  for (std::size_t i = 0; i < writes.size(); ++i) {
    const EtcdMessage reply = encoding.TakeResponse(rest).value_or(EtcdMessage());
    const faults::WriteOutcome outcome =
        DescribeEtcdOutcome(encoding.method(), reply.protobuf, {}, body);
    replies = injector.EndWrite(calls[i], writes[i], outcome) && replies;
  }
  if (!replies) return exchange.Fail(calls.front());
  exchange.Reply(*std::move(response));
}

// Returns nullopt after an error, such as a compaction of the state.
std::optional<HttpResponse> ReadPastJson(HttpExchange& exchange, const EtcdEncoding& encoding,
                                         const faults::PastState& state) {
  auto original = exchange.headers;
  RequestPastState(state, exchange);
  std::optional<HttpResponse> response = exchange.Forward();
  exchange.headers = std::move(original);
  if (!response || response->status != 200) return std::nullopt;
  PresentAsCurrent(state, encoding, RequestedLevel(exchange), *response);
  return response;
}

void RelayJsonRead(HttpExchange& exchange, const EtcdEncoding& encoding,
                   const faults::ReadCall& read, faults::Injector& injector, int endpoint) {
  faults::ActiveCall call;
  const std::optional<faults::PastState> state = injector.BeginRead(read, endpoint, call);
  if (!exchange.Admit(injector, call)) return;
  std::optional<HttpResponse> response;
  if (state) response = ReadPastJson(exchange, encoding, *state);
  if (!response) response = exchange.Forward();
  if (!response) return;
  const std::string body = BodyWithoutChunks(*response);
  const std::string reply = encoding.MergeResponses(body);
  injector.SetResult(call, DescribeEtcdOutcome(encoding.method(), reply, {}, body).answer);
  exchange.Reply(*std::move(response));
}

void RelayJsonWatch(HttpExchange& exchange, const EtcdEncoding& encoding,
                    const faults::CallText& text, faults::Injector& injector) {
  const auto describe = [&encoding](std::string_view lines) {
    return AnswerOfEtcdWatch(
        DecodeWatchResponse(encoding.method(), encoding.MergeResponses(lines)));
  };
  exchange.RelayWatch(injector, text, describe, [](const HttpResponse& response) {
    return AnswerOfEtcdError({}, BodyWithoutChunks(response));
  });
}

}  // namespace

void RelayEtcdJson(HttpExchange& exchange, faults::Injector& injector, int endpoint) {
  exchange.on_reply = [&injector, endpoint](std::string_view piece) {
    injector.OnServed(endpoint, RevisionInJson(piece));
  };
  const EtcdEncoding encoding = EtcdEncoding::Json(exchange.method, exchange.target);
  const std::vector<EtcdRequest> requests = RequestsOf(exchange, encoding);
  std::vector<faults::WriteCall> writes;
  for (const EtcdRequest& request : requests) {
    if (const auto watch = DescribeEtcdWatch(request)) {
      return RelayJsonWatch(exchange, encoding, *watch, injector);
    }
    if (auto write = DescribeEtcdWrite(request)) {
      writes.emplace_back(*std::move(write)).source_port = exchange.SourcePort();
    }
  }
  const auto read = DescribeEtcdRead(requests.front(), RequestedLevel(exchange));
  if (!read && writes.empty()) return exchange.RelayUnchanged();
  exchange.buffers_response = true;
  if (!encoding.has_request_series()) {
    exchange.imitate_error = [](faults::ImitatedError error) {
      return faults::JsonError(503, EtcdJsonOf(error));
    };
  }
  if (read) return RelayJsonRead(exchange, encoding, *read, injector, endpoint);
  RelayJsonWrites(exchange, encoding, writes, injector);
}

}  // namespace quorate::tools::app_test
