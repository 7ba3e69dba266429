// Keeps the memory of cached session responses within its part of --memory.
#pragma once

#include <cstdint>

#include "client/common/validation.h"
#include "client/proto/wire.pb.h"

namespace quorate::server {

// A write that is less than this far ahead of the responses that its client has acknowledged is
// admitted, unless its user holds an eighth of the limit. The window is then one write, so every
// session still makes progress.
inline constexpr std::uint64_t kGuaranteedSessionWindow = 8;

// True if the session may still hold responses of earlier writes. Other writes are always admitted.
inline bool IsPipelined(const wire::SessionRef& session) {
  return session.seq() > 1 && session.seq() > session.acked_below();
}

struct SessionMemory {
  std::uint64_t max_bytes = 0;
  std::uint64_t used_bytes = 0;  // by all sessions
  std::uint64_t held_bytes = 0;  // by the write's user, or without access control by its session
  bool by_user = false;
};

// Rejects the largest holders first. The state machine's own limits cannot depend on a flag, so the
// leader checks this one before the write enters the log.
Validation<wire::Error> ValidateSessionMemory(const wire::SessionRef& session,
                                              const SessionMemory& memory);

}  // namespace quorate::server
