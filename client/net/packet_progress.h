// Finds progress that only the kernel sees. While TCP repairs a loss behind a long queue, packets
// keep arriving for seconds, although neither side can read a byte.
#pragma once

#include <optional>
#include <utility>

#include "client/common/portability.h"

namespace quorate::internal {

class PacketProgress {
 public:
  // The connection has read something, which explains the packets up to now.
  void Reset() { previous_.reset(); }

  // Returns whether a transfer has advanced since the previous sample. The kernel of a stopped
  // process acknowledges too, so acknowledgements do not count. Receipts show such progress.
  bool Advanced(const portability::TcpCounters& now) {
    const auto before = std::exchange(previous_, now);
    if (!before) return false;
    return now.received_bytes != before->received_bytes ||
           now.received_out_of_order != before->received_out_of_order ||
           now.packets_past_loss > before->packets_past_loss;
  }

 private:
  std::optional<portability::TcpCounters> previous_;
};

}  // namespace quorate::internal
