// Raw HTTP/2 frames, and the surroundings of an Http2Session without a socket.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "src/server/http2/handler.h"
#include "src/server/http2/stream.h"

namespace quorate::http2_frames {

using Fields = std::initializer_list<std::pair<std::string_view, std::string_view>>;

inline std::string BigEndian(std::size_t value, int bytes = 4) {
  std::string encoded;
  while (bytes-- > 0) encoded += static_cast<char>(value >> (8 * bytes));
  return encoded;
}

inline std::size_t FromBigEndian(std::string_view bytes) {
  std::size_t value = 0;
  for (const char byte : bytes) value = value << 8 | static_cast<std::uint8_t>(byte);
  return value;
}

inline std::string Frame(unsigned type, unsigned flags, std::size_t stream,
                         std::string_view payload = {}) {
  return (BigEndian(payload.size(), 3) + BigEndian(type, 1) + BigEndian(flags, 1) +
          BigEndian(stream))
      .append(payload);
}

// The client's preface and its settings.
inline std::string Greeting() {
  return NGHTTP2_CLIENT_MAGIC + Frame(NGHTTP2_SETTINGS, 0, 0);
}

// Encodes names and values of less than 127 bytes, without compression.
inline std::string Literals(Fields fields) {
  std::string block;
  for (const auto& [name, value] : fields) {
    block.append(BigEndian(name.size(), 2)).append(name);
    block.append(BigEndian(value.size(), 1)).append(value);
  }
  return block;
}

inline std::string RequestBlock(std::string_view path, std::string_view content_type,
                                Fields more = {}) {
  return Literals({{":method", "POST"},
                   {":scheme", "http"},
                   {":path", path},
                   {":authority", "node"},
                   {"content-type", content_type}}) +
         Literals(more);
}

inline std::string GrpcMessage(std::string_view message) {
  return (BigEndian(0, 1) + BigEndian(message.size())).append(message);
}

// Leaves StartCall() and Serve() to the test. It denies access to the path /denied.
class Surroundings : public server::Http2Handler, public server::Http2Socket {
 public:
  bool IsStreamingMethod(std::string_view method) const override { return method == "/stream"; }
  Validation<HttpReply> ValidateCaller(const HttpRequest&) const override { return {}; }
  bool IsLongRunning(const HttpRequest& request) const override {
    return request.target == "/stream";
  }
  HttpReply ErrorReply(unsigned status, std::string_view, const std::string& text) const override {
    return {.status = status, .body = text};
  }

  void DescribeCaller(HttpRequest& request) const override { request.user = "user"; }
  Validation<const char*> ValidateAccess(const HttpRequest& request) override {
    if (request.target == "/denied") return std::unexpected("denied");
    return {};
  }
  void Wake() override {}
};

}  // namespace quorate::http2_frames
