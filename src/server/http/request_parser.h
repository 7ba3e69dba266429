// Parses the HTTP/1.0 and HTTP/1.1 requests of one connection, without I/O.
#pragma once

#include <boost/asio/buffer.hpp>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <string_view>

#include "src/gateway/message/message.h"
#include "src/server/http/http_limits.h"

namespace quorate::server {

// Rejects every request whose body would not arrive as the bytes that the client meant to store.
class HttpRequestParser {
 public:
  enum class Progress : std::uint8_t { kNeedsInput, kHeaderDone, kBodyDone };

  explicit HttpRequestParser(std::uint64_t body_limit = kHttpMaxBodyBytes);
  ~HttpRequestParser();
  HttpRequestParser(const HttpRequestParser&) = delete;
  HttpRequestParser& operator=(const HttpRequestParser&) = delete;

  // Returns space for input. Commit() takes the number of bytes that were read into it.
  boost::asio::mutable_buffer Prepare();
  void Commit(std::size_t bytes);
  // The bytes that have not been parsed yet.
  std::string_view input() const;
  bool has_input() const { return !input().empty(); }

  // Starts the next request. The views of the previous one become invalid.
  void Reset();
  // Parses the input up to the end of the header, and after that up to the end of the body. Sets
  // the method, target, headers and body of `request`. An error is the connection's last reply.
  std::expected<Progress, HttpReply> Parse(HttpRequest& request);

  // The rest describes the current request.

  // True if all of it has been parsed, which for a request without a body is at kHeaderDone.
  bool done() const;
  std::size_t parsed_bytes() const;
  // An estimate of the memory that the request needs by now, which includes its whole
  // Content-Length.
  std::size_t memory_bytes() const;
  bool expects_continue() const;
  bool is_head() const;
  bool accepts_chunks() const;
  // True if another request may follow on the connection.
  bool keep_alive() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace quorate::server
