// The body of a reply, in a buffer that can become the whole frame without a copy.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "client/proto/frame.h"

namespace quorate::wire {
class ReplyHeader;
}

namespace quorate::server {

struct ReplyBody {
  // Holds a frame's prefix and a header with any certificate.
  static constexpr std::size_t kHeadroom = 160;

  std::string buffer;
  std::size_t headroom = 0;  // the unused bytes that precede the body

  std::string_view view() const { return std::string_view(buffer).substr(headroom); }
};

// Fills the headroom, so that the buffer is a complete frame. Returns false and changes nothing if
// the header does not fit, or if the body should be copied because it is short or its buffer is
// much larger.
bool FrameInPlace(ReplyBody& body, wire::FrameType type, std::uint64_t request_id,
                  const wire::ReplyHeader& header);

}  // namespace quorate::server
