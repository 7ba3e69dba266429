// A receipt tells a client that its request is still arriving at the node. A ping cannot show that,
// because it waits behind the request. Nor can TCP, because a proxy acknowledges what it buffers.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "client/proto/frame.h"

namespace quorate::wire {

// In a Hello frame, this flag asks for receipts. In the reply, it promises them.
inline constexpr std::uint16_t kFlagReceipts = 2;

// The shortest time between two receipts. It is half of the silence after which a client pings.
inline constexpr std::chrono::milliseconds kReceiptInterval{50};

inline void AppendReceipt(std::string& out) {
  AppendFrame(out, FrameType::kPing, kFlagReply, 0, std::string_view(), std::string_view());
}

inline bool IsReceipt(const Frame& frame) {
  return frame.type == FrameType::kPing && frame.request_id == 0;
}

}  // namespace quorate::wire
