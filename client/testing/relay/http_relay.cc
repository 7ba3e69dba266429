#include "client/testing/relay/http_relay.h"

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/beast/core/string.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <charconv>

#include "client/testing/relay/stream_edits.h"

namespace quorate::testing::internal {
namespace {

namespace http = boost::beast::http;

constexpr std::uint32_t kMaxHeadBytes = 128 << 10;  // these two are above the node's limits
constexpr std::uint64_t kMaxBodyBytes = 64 << 20;
constexpr std::string_view kLastChunk = "0\r\n\r\n";

bool IsSameName(std::string_view a, std::string_view b) {
  return boost::beast::iequals({a.data(), a.size()}, {b.data(), b.size()});
}

std::string Text(boost::beast::string_view text) {
  return {text.data(), text.size()};
}

// Parses from `buffer` at `offset`, and receives into it, until `done`.
template <typename Parser, typename Done>
bool ParseUntil(Parser& parser, const Socket& from, std::string& buffer, std::size_t& offset,
                const Done& done) {
  while (!done()) {
    boost::beast::error_code error = http::error::need_more;
    if (offset < buffer.size()) {
      error = {};
      offset += parser.put(boost::asio::buffer(buffer) + offset, error);
    }
    if (error && (error != http::error::need_more || !from.Receive(buffer))) return false;
  }
  return true;
}

void CopyHeaders(const http::fields& fields, HttpMessage& message) {
  for (const auto& field : fields) {
    message.headers.emplace_back(Text(field.name_string()), Text(field.value()));
  }
}

std::string FormatMessage(std::string text, const HttpMessage& message) {
  for (const auto& [name, value] : message.headers) {
    text.append("\r\n").append(name).append(": ").append(value);
  }
  return text.append("\r\n\r\n").append(message.body);
}

// Removes the request from `buffer`. After a failure, `buffer` has all that was received.
bool ReadRequest(Socket& client, std::string& buffer, HttpExchange& exchange, bool& keep_alive) {
  http::request_parser<http::string_body> parser;
  parser.header_limit(kMaxHeadBytes);
  parser.body_limit(kMaxBodyBytes);
  std::size_t offset = 0;
  if (!ParseUntil(parser, client, buffer, offset, [&] { return parser.is_header_done(); }))
    return false;
  CopyHeaders(parser.get().base(), exchange);
  if (IsSameName(exchange.Header("Expect"), "100-continue")) {
    client.Send("HTTP/1.1 100 Continue\r\n\r\n");
    exchange.SetHeader("Expect", "");
  }
  if (!ParseUntil(parser, client, buffer, offset, [&] { return parser.is_done(); })) return false;
  buffer.erase(0, offset);
  keep_alive = parser.keep_alive() && parser.get().version() == 11;
  exchange.method = Text(parser.get().method_string());
  exchange.target = Text(parser.get().target());
  exchange.version = parser.get().version() == 11 ? "HTTP/1.1" : "HTTP/1.0";
  exchange.body = std::move(parser.get().body());
  if (IsSameName(exchange.Header("Transfer-Encoding"), "chunked")) {
    exchange.SetHeader("Transfer-Encoding", "");
  }
  exchange.SetHeader("Connection", keep_alive ? "" : "close");
  return true;
}

// The size of the first chunk with its framing, or 0 if it is incomplete.
std::size_t SizeOfFirstChunk(std::string_view bytes) {
  const std::size_t line = bytes.find("\r\n");
  if (line == std::string_view::npos) return 0;
  std::size_t size = 0;
  std::from_chars(bytes.data(), bytes.data() + line, size, 16);
  size += line + 4;
  return size <= bytes.size() ? size : 0;
}

std::string_view ContentOfChunk(std::string_view chunk) {
  chunk.remove_prefix(chunk.find("\r\n") + 2);
  return chunk.substr(0, chunk.size() - 2);
}

std::string TakeWholeLines(std::string& text) {
  std::string lines = text.substr(0, text.rfind('\n') + 1);
  text.erase(0, lines.size());
  return lines;
}

}  // namespace

std::string HttpMessage::Header(std::string_view name) const {
  const auto found = std::ranges::find_if(
      headers, [name](const auto& header) { return IsSameName(header.first, name); });
  return found == headers.end() ? "" : found->second;
}

void HttpMessage::SetHeader(std::string_view name, std::string value) {
  std::erase_if(headers, [name](const auto& header) { return IsSameName(header.first, name); });
  if (!value.empty()) headers.emplace_back(name, std::move(value));
}

HttpResponse JsonError(unsigned status, std::string body) {
  HttpResponse response;
  response.status_line =
      status == 503 ? "HTTP/1.1 503 Service Unavailable" : "HTTP/1.1 504 Gateway Timeout";
  response.status = status;
  response.SetHeader("Content-Type", "application/json");
  response.SetHeader("Content-Length", std::to_string(body.size()));
  response.body = std::move(body);
  return response;
}

std::string HttpExchange::ClientName(std::string_view protocol) const {
  const std::string node = imitated_node == 0 ? "" : std::to_string(imitated_node) + ".";
  return std::string(protocol) + " " + node + std::to_string(link_.number());
}

// The node must learn that a waiter or a watcher has left, but first gets time for a late write.
void HttpExchange::AwaitNode() {
  constexpr std::chrono::milliseconds kTimeForWrite{500};
  while (!node_->AwaitInput(kTimeForWrite)) {
    if (link_.client().InputHasEnded()) return node_->EndOutput();
  }
}

std::optional<HttpResponse> HttpExchange::Forward() {
  HttpMessage request = *this;  // NOLINT(cppcoreguidelines-slicing)
  request.SetHeader("Connection", "close");
  if (!body.empty()) request.SetHeader("Content-Length", std::to_string(body.size()));
  node_ = link_.Dial();
  if (node_ == nullptr) return std::nullopt;
  node_->Send(FormatMessage(method + " " + target + " " + version, request));
  AwaitNode();
  http::response_parser<http::string_body> parser;
  parser.header_limit(kMaxHeadBytes);
  parser.skip(true);
  HttpResponse response;
  std::size_t offset = 0;
  if (!ParseUntil(parser, *node_, response.body, offset, [&] { return parser.is_header_done(); })) {
    return std::nullopt;
  }
  response.status_line = response.body.substr(0, response.body.find('\r'));
  response.status = parser.get().result_int();
  response.body.erase(0, offset);
  CopyHeaders(parser.get().base(), response);
  response.is_stream =
      method != "HEAD" && response.status != 304 && response.Header("Content-Length").empty();
  while ((!response.is_stream || buffers_response) && node_->Receive(response.body)) continue;
  // A successful stream has a first piece at once.
  if (response.is_stream && response.body.empty() && method == "POST")
    node_->Receive(response.body);
  return response;
}

void HttpExchange::Reply(HttpResponse response,
                         const std::function<bool(std::string_view)>& may_pass) {
  response.SetHeader("Connection", Header("Connection"));
  std::string received = response.is_stream ? std::exchange(response.body, "") : "";
  on_reply(response.body);
  if (await_reply_) await_reply_();
  if (is_cut_) response.body.resize(PartBeforeCut(response.body).size());
  if (!link_.client().Send(FormatMessage(response.status_line, response))) return;
  if (!response.is_stream) {
    completed_ = (response.body.empty() && !is_cut_) ||
                 response.Header("Content-Length") == std::to_string(response.body.size());
    return;
  }
  const bool has_chunks = IsSameName(response.Header("Transfer-Encoding"), "chunked");
  std::string unfinished;
  do {
    while (const std::size_t size = has_chunks ? SizeOfFirstChunk(received) : received.size()) {
      const std::string_view piece(received.data(), size);
      on_reply(piece);
      if (may_pass) unfinished += has_chunks ? ContentOfChunk(piece) : piece;
      if ((may_pass && !may_pass(TakeWholeLines(unfinished))) || !SendPiece(piece, has_chunks))
        return;
      completed_ = piece == kLastChunk;
      received.erase(0, size);
    }
    if (received.empty() && !node_->AwaitInput({})) lag_ = {};
    AwaitNode();
  } while (node_->Receive(received));
  link_.client().Send(received);
}

// Returns false if the connection must break.
bool HttpExchange::SendPiece(std::string_view piece, bool is_chunk) {
  if (!is_cut_ && (lag_.count() == 0 || piece == kLastChunk)) return link_.client().Send(piece);
  const std::string_view content = is_chunk ? ContentOfChunk(piece) : piece;
  const std::string edited = WithAddedAge(is_cut_ ? PartBeforeCut(content) : content, lag_);
  return link_.client().Send(is_chunk ? AsChunk(edited) : edited) && !is_cut_;
}

void HttpExchange::Fail(const ActiveCall& call) {
  if (call.error() == ImitatedError::kNone || !imitate_error) return;
  HttpResponse response = imitate_error(call.error());
  if (method == "HEAD") response.body.clear();
  Reply(std::move(response));
}

bool HttpExchange::Admit(Injector& injector, ActiveCall& call) {
  if (call.NeverReachesTheClient()) link_.client().Break();
  const bool passes = injector.AwaitDelivery(call);
  if (call.IsHeld() && link_.client().InputHasEnded()) injector.NoteLost(call);
  if (!passes) Fail(call);
  is_cut_ = call.IsReplyCut();
  if (call.IsReplyHeld()) {
    await_reply_ = [this, &injector, call] {
      injector.AwaitReply(call);
      if (link_.client().InputHasEnded()) injector.NoteLost(call);
    };
  }
  return passes;
}

void HttpExchange::RelayWrite(Injector& injector, const WriteCall& write,
                              const std::function<WriteOutcome(const HttpResponse&)>& outcome_of) {
  ActiveCall call = injector.BeginWrite(write);
  if (!Admit(injector, call)) return;
  std::optional<HttpResponse> response = Forward();
  if (!response) return;
  if (!injector.EndWrite(call, write, outcome_of(*response))) return Fail(call);
  Reply(*std::move(response));
}

void HttpExchange::RelayWatch(Injector& injector, const CallText& text,
                              const std::function<Answer(std::string_view)>& describe,
                              const std::function<Answer(const HttpResponse&)>& describe_error) {
  ActiveCall start = injector.BeginWatch(text);
  if (!Admit(injector, start)) return;
  std::optional<HttpResponse> response = Forward();
  if (!response) return;
  if (response->status != 200) injector.SetResult(start, describe_error(*response));
  Reply(*std::move(response), [&](std::string_view lines) {
    Answer answer = describe(lines);
    if (answer.changes == 0) {
      injector.Note(text, std::move(answer));
      return true;
    }
    ActiveCall event = injector.BeginWatchEvent(text, std::move(answer));
    if (event.Has(FaultKind::kDelayedWatchLong)) lag_ += kLongDelay;
    return Admit(injector, event);
  });
}

void HttpExchange::RelayUnchanged() {
  if (std::optional<HttpResponse> response = Forward()) Reply(*std::move(response));
}

// The node itself answers what is no request.
void RelayHttp(Link& link, std::string received, const std::function<void(HttpExchange&)>& handle) {
  if (link.BeginsWithTls(received)) return link.PassThrough(received);
  for (bool keep_alive = true; keep_alive;) {
    HttpExchange exchange(link);
    if (!ReadRequest(link.client(), received, exchange, keep_alive)) {
      if (!received.empty()) link.PassThrough(received);
      return;
    }
    handle(exchange);
    keep_alive = keep_alive && exchange.completed();
  }
}

}  // namespace quorate::testing::internal
