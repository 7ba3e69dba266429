// Keeps the memory of cached session responses within its part of --memory.
#pragma once

#include <cstdint>

#include "client/common/validation.h"
#include "client/proto/wire.pb.h"

namespace quorate::server {

// A write that is less than this far ahead of the responses that its client has acknowledged is
// always admitted. Every session therefore makes progress, and can add only this many responses.
inline constexpr std::uint64_t kGuaranteedSessionWindow = 8;

inline bool ExceedsGuaranteedWindow(const wire::SessionRef& session) {
  return session.seq() > session.acked_below() &&
         session.seq() - session.acked_below() >= kGuaranteedSessionWindow;
}

// For a write beyond that window. The state machine's own limits cannot depend on a flag, so the
// leader checks this one before the write enters the log.
Validation<wire::Error> ValidateSessionMemory(std::uint64_t used_bytes, std::uint64_t max_bytes);

}  // namespace quorate::server
