#include "src/server/http/request_parser.h"

#include <algorithm>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/read_size.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/common/validation.h"
#include "src/gateway/message/replies.h"

namespace quorate::server {
namespace {

namespace http = boost::beast::http;
using BeastRequest = http::request<http::string_body>;

constexpr std::size_t kMaxUnparsedBytes = 64 << 10;
constexpr std::size_t kMaxIdleBufferBytes = 4 << 10;
constexpr unsigned kHttp11 = 11;

std::string_view View(boost::beast::string_view text) {
  return {text.data(), text.size()};
}

std::unexpected<HttpReply> RejectRequest(unsigned status, std::string_view code,
                                         const std::string& reason) {
  return std::unexpected(gateway::ErrorReply(status, code, reason));
}

std::unexpected<HttpReply> RejectUnparsable(const boost::system::error_code& error,
                                            std::uint64_t body_limit) {
  if (error == http::error::header_limit) {
    return RejectRequest(
        413, "TOO_LARGE",
        "the request header exceeds " + std::to_string(kHttpMaxHeaderBytes) + " bytes");
  }
  if (error == http::error::body_limit) {
    return RejectRequest(413, "TOO_LARGE",
                         "the request body exceeds " + std::to_string(body_limit) + " bytes");
  }
  return RejectRequest(400, "INVALID", "malformed HTTP request: " + error.message());
}

// True if every `field` of the message has the given value, ignoring case.
bool AllEqual(const BeastRequest& message, http::field field, boost::beast::string_view value) {
  const auto [first, last] = message.equal_range(field);
  return std::all_of(
      first, last, [value](const auto& one) { return boost::beast::iequals(one.value(), value); });
}

// Beast treats a request as having no body unless its last coding is chunked, and it passes the
// other codings through undecoded (RFC 9112, section 6).
Validation<HttpReply> ValidateTransferEncoding(const BeastRequest& message, bool chunked) {
  if (message.count(http::field::transfer_encoding) == 0) return {};
  if (message.version() < kHttp11) {
    return RejectRequest(400, "INVALID",
                         "HTTP/1.0 has no Transfer-Encoding. Send a Content-Length instead");
  }
  if (chunked && AllEqual(message, http::field::transfer_encoding, "chunked")) return {};
  const std::string reason = "unsupported transfer encoding. Send the body unencoded or chunked";
  return chunked ? RejectRequest(501, "UNSUPPORTED", reason)
                 : RejectRequest(400, "INVALID", reason);
}

// A value is returned without its encoding, so an encoded body would be read back as other data.
Validation<HttpReply> ValidateContentEncoding(const BeastRequest& message, bool has_body) {
  const bool stores_body = has_body || message.method() == http::verb::put;
  if (!stores_body || AllEqual(message, http::field::content_encoding, "identity") ||
      AllEqual(message, http::field::content_encoding, "")) {
    return {};
  }
  auto rejected = RejectRequest(415, "UNSUPPORTED",
                                "Content-Encoding is not supported. Send the body unencoded, or "
                                "omit the header to store the encoded bytes as they are");
  rejected.error().headers.emplace_back("Accept-Encoding", "identity");
  return rejected;
}

Validation<HttpReply> ValidateHeaderFields(const http::request_parser<http::string_body>& parser) {
  const BeastRequest& message = parser.get();
  if (message.count(http::field::host) > 1) {
    return RejectRequest(400, "INVALID", "the request has more than one Host header");
  }
  if (!AllEqual(message, http::field::expect, "100-continue") &&
      !AllEqual(message, http::field::expect, "")) {
    return RejectRequest(417, "UNSUPPORTED", "the only supported Expect header is 100-continue");
  }
  if (auto valid = ValidateTransferEncoding(message, parser.chunked()); !valid) return valid;
  return ValidateContentEncoding(message, !parser.is_done());
}

// Rewrites "http://host/path" as "/path". Its host replaces the Host header (RFC 9112, section
// 3.2.2).
Validation<HttpReply> ConvertAbsoluteTarget(BeastRequest& message) {
  const std::string_view target = View(message.target());
  if (target.starts_with('/')) return {};
  const std::size_t separator = target.find("://");
  const std::string scheme = ToLowerCase(target.substr(0, separator));
  if (separator == std::string_view::npos || (scheme != "http" && scheme != "https")) return {};
  const std::string rest(target.substr(separator + 3));
  const std::string host = rest.substr(0, rest.find_first_of("/?"));
  if (host.empty() || host.find('@') != std::string::npos) {
    return RejectRequest(400, "INVALID", "the request's URL needs a host, without a user name");
  }
  const std::string path = rest.substr(host.size());
  message.target(path.starts_with('/') ? path : "/" + path);
  message.set(http::field::host, host);
  return {};
}

// Runs before the body is parsed, because Beast adds a chunked body's trailers to the same fields.
void CopyHeader(const BeastRequest& message, HttpRequest& request) {
  request.method = View(message.method_string());
  request.target = View(message.target());
  request.body = {};
  request.headers.clear();
  for (const auto& field : message) {
    request.headers.emplace_back(View(field.name_string()), View(field.value()));
  }
}

}  // namespace

struct HttpRequestParser::State {
  using Parser = http::request_parser<http::string_body>;

  Parser& parser() { return *current; }  // NOLINT(bugprone-unchecked-optional-access): always set

  boost::beast::flat_buffer input{kMaxUnparsedBytes};
  std::optional<Parser> current;  // Beast's parsers cannot be reused or assigned
  std::uint64_t body_limit = 0;
  std::size_t parsed_bytes = 0;
  bool valid_header = false;
};

HttpRequestParser::HttpRequestParser(std::uint64_t body_limit) : state_(std::make_unique<State>()) {
  state_->body_limit = body_limit;
  Reset();
}

HttpRequestParser::~HttpRequestParser() = default;

boost::asio::mutable_buffer HttpRequestParser::Prepare() {
  return state_->input.prepare(boost::beast::read_size(state_->input, kMaxUnparsedBytes));
}

void HttpRequestParser::Commit(std::size_t bytes) {
  state_->input.commit(bytes);
}

std::string_view HttpRequestParser::input() const {
  return {static_cast<const char*>(state_->input.data().data()), state_->input.size()};
}

void HttpRequestParser::Reset() {
  State::Parser& parser = state_->current.emplace();
  parser.header_limit(kHttpMaxHeaderBytes);
  parser.body_limit(state_->body_limit);
  state_->parsed_bytes = 0;
  state_->valid_header = false;
  if (!has_input() && state_->input.capacity() > kMaxIdleBufferBytes) state_->input.shrink_to_fit();
}

// Counts the consumed bytes, because Beast limits neither headers that arrive line by line nor
// chunk extensions and trailers.
std::expected<HttpRequestParser::Progress, HttpReply> HttpRequestParser::Parse(
    HttpRequest& request) {
  State::Parser& parser = state_->parser();
  const bool in_body = state_->valid_header;
  const auto done = [&] { return in_body ? parser.is_done() : parser.is_header_done(); };
  const http::error too_large = in_body ? http::error::body_limit : http::error::header_limit;
  const std::uint64_t body_limit = state_->body_limit;
  // A body's chunk framing may be as long as its payload.
  const std::uint64_t raw_limit = in_body ? 2 * body_limit : kHttpMaxHeaderBytes;
  boost::system::error_code error;
  while (has_input() && !error && !done()) {
    const std::size_t consumed = parser.put(state_->input.data(), error);
    state_->input.consume(consumed);
    state_->parsed_bytes += consumed;
    // Recent versions of Beast may report a longer chunk header as malformed.
    constexpr std::size_t kMaxChunkHeaderBytes = 4096;
    if (error == http::error::bad_chunk_extension && state_->input.size() >= kMaxChunkHeaderBytes) {
      return RejectUnparsable(too_large, body_limit);
    }
    if (error && error != http::error::need_more) return RejectUnparsable(error, body_limit);
    if (state_->parsed_bytes > raw_limit) {
      return RejectUnparsable(too_large, body_limit);
    }
  }
  if (!done()) {
    if (state_->input.size() == kMaxUnparsedBytes) return RejectUnparsable(too_large, body_limit);
    return Progress::kNeedsInput;
  }
  if (in_body) {
    request.body = parser.get().body();
    return Progress::kBodyDone;
  }
  auto valid = ValidateHeaderFields(parser);
  if (valid) valid = ConvertAbsoluteTarget(parser.get());
  if (!valid) return std::unexpected(std::move(valid.error()));
  CopyHeader(parser.get(), request);
  state_->valid_header = true;
  parser.eager(true);
  return Progress::kHeaderDone;
}

bool HttpRequestParser::done() const {
  return state_->valid_header && state_->parser().is_done();
}

std::size_t HttpRequestParser::parsed_bytes() const {
  return state_->parsed_bytes;
}

std::size_t HttpRequestParser::memory_bytes() const {
  constexpr std::size_t kFieldBytes = 128;
  const State::Parser& parser = state_->parser();
  const BeastRequest& message = parser.get();
  const auto fields = static_cast<std::size_t>(std::distance(message.begin(), message.end()));
  const std::size_t declared = state_->valid_header ? parser.content_length().value_or(0) : 0;
  const std::size_t body = std::max(declared, message.body().capacity());
  const std::size_t header = std::min<std::size_t>(state_->parsed_bytes, kHttpMaxHeaderBytes);
  // The target is parsed into parameters, which a handler copies.
  return state_->input.capacity() + header + 3 * message.target().size() + fields * kFieldBytes +
         body;
}

// An HTTP/1.0 client would take the interim reply for the final one.
bool HttpRequestParser::expects_continue() const {
  return accepts_chunks() && !state_->parser().get()[http::field::expect].empty();
}

bool HttpRequestParser::is_head() const {
  return state_->parser().get().method() == http::verb::head;
}

bool HttpRequestParser::accepts_chunks() const {
  return state_->parser().get().version() >= kHttp11;
}

// The unread remainder of a request would be parsed as the next request.
bool HttpRequestParser::keep_alive() const {
  return done() && state_->parser().get().keep_alive();
}

}  // namespace quorate::server
