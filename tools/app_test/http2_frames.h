// As much of HTTP/2 and gRPC framing as a relay needs to follow a connection.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/testing/relay/socket.h"

struct nghttp2_hd_inflater;

namespace quorate::tools::app_test {

inline constexpr std::string_view kHttp2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
inline constexpr std::size_t kGrpcPrefixBytes = 5;

struct Http2Frame {
  std::uint8_t type = 0;
  std::uint8_t flags = 0;
  std::uint32_t stream = 0;
  std::string payload;

  std::string Encode() const;
};

// Numbers of up to four bytes, with the highest first.
std::uint32_t LoadBigEndian(std::string_view bytes);
std::string BigEndian(std::size_t number, std::size_t bytes);

// Calls `each` until it returns false, or the input ends. `buffer` has the first bytes.
void ForEachHttp2Frame(const testing::internal::Socket& from, std::string buffer,
                       const std::function<bool(Http2Frame&)>& each);

// Must see every header block of one direction.
class PathDecoder {
 public:
  PathDecoder();
  // Returns the path if this HEADERS or CONTINUATION frame has it.
  std::string Add(const Http2Frame& frame);

 private:
  std::unique_ptr<nghttp2_hd_inflater, void (*)(nghttp2_hd_inflater*)> inflater_;
};

// Must see every DATA frame of one direction of a stream.
class MessageFinder {
 public:
  struct Message {
    std::string_view bytes;  // as far as the frame has them
    bool is_whole = false;
  };
  // Returns the uncompressed messages whose contents begin in this frame.
  std::vector<Message> Add(const Http2Frame& frame);

 private:
  std::string prefix_;
  std::size_t left_ = 0;  // of the current message
};

}  // namespace quorate::tools::app_test
