#include "src/server/protocol/reply_body.h"

#include <cstring>

#include "base/varint.h"
#include "client/proto/field_tags.h"
#include "client/proto/wire.pb.h"

namespace quorate::server {
namespace {

// A shorter body fits into the buffer that a connection keeps, and its copy costs little.
constexpr std::size_t kMinInPlaceBytes = 32 << 10;
// A tag and a varint of two bytes, which an odd gap needs.
constexpr std::size_t kMinPaddingBytes = 3;

// A connection is charged for the bytes that it holds, so it must not inherit much spare capacity.
bool IsWorthKeeping(const std::string& buffer) {
  return buffer.size() >= kMinInPlaceBytes &&
         buffer.capacity() - buffer.size() <= buffer.size() / 4;
}

// Repeats a field with its value, which changes nothing for a Protobuf parser.
std::string PaddedHeader(const wire::ReplyHeader& header, std::size_t bytes) {
  std::string encoded = header.SerializeAsString();
  while (encoded.size() < bytes) {
    storage::AppendVarints(encoded, wire::VarintTag(wire::ReplyHeader::kFoundFieldNumber),
                           header.found() ? 1U : 0U);
    if (encoded.size() + 1 == bytes) {
      encoded.back() = static_cast<char>(encoded.back() | 0x80);
      encoded.push_back('\0');
    }
  }
  return encoded;
}

}  // namespace

bool FrameInPlace(ReplyBody& body, wire::FrameType type, std::uint64_t request_id,
                  const wire::ReplyHeader& header) {
  if (!IsWorthKeeping(body.buffer) ||
      wire::kFrameHeaderBytes + header.ByteSizeLong() + kMinPaddingBytes > body.headroom) {
    return false;
  }
  std::string head;
  wire::AppendFrame(head, type, wire::kFlagReply, request_id,
                    PaddedHeader(header, body.headroom - wire::kFrameHeaderBytes), {});
  const auto length = static_cast<std::uint32_t>(body.buffer.size() - sizeof(std::uint32_t));
  std::memcpy(head.data(), &length, sizeof length);
  head.copy(body.buffer.data(), head.size());
  return true;
}

}  // namespace quorate::server
