#include "src/server/http2/grpc_format.h"

#include "client/common/hex.h"

namespace quorate::server {

GrpcPrefix GrpcPrefix::Decode(std::string_view bytes) {
  GrpcPrefix prefix{.flags = static_cast<std::uint8_t>(bytes[0])};
  for (const char byte : bytes.substr(1, kBytes - 1)) {
    prefix.length = prefix.length << 8 | static_cast<std::uint8_t>(byte);
  }
  return prefix;
}

std::string GrpcPrefix::Encode() const {
  return {static_cast<char>(flags), static_cast<char>(length >> 24),
          static_cast<char>(length >> 16), static_cast<char>(length >> 8),
          static_cast<char>(length)};
}

bool IsGrpcContentType(std::string_view content_type) {
  const std::string_view type = content_type.substr(0, content_type.find_first_of("; "));
  return type == "application/grpc" || type == "application/grpc+proto";
}

std::string EncodeGrpcText(std::string_view text) {
  std::string encoded;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<std::uint8_t>(text[i]);
    const bool is_last = i + 1 == text.size() || encoded.size() + 6 >= kMaxGrpcTextBytes;
    // A field value must not begin or end with a space.
    const bool is_plain =
        byte == ' ' ? i != 0 && !is_last : byte > ' ' && byte <= '~' && byte != '%';
    if (is_plain) {
      encoded += text[i];
    } else {
      encoded += PercentEscape(byte);
    }
    if (is_last) break;
  }
  return encoded;
}

}  // namespace quorate::server
