#include "src/server/protocol/session_memory.h"

#include "src/server/protocol/errors.h"

namespace quorate::server {

Validation<wire::Error> ValidateSessionMemory(std::uint64_t used_bytes, std::uint64_t max_bytes) {
  if (used_bytes < max_bytes) return {};
  return tl::make_unexpected(
      MakeError(wire::OVERLOADED,
                "the cached replies of sessions fill their part of --memory. Wait for the "
                "session's earlier writes, and retry",
                OverLimit{used_bytes, max_bytes}));
}

}  // namespace quorate::server
