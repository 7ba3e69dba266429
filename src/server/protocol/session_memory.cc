#include "src/server/protocol/session_memory.h"

#include <algorithm>

#include "src/server/protocol/errors.h"

namespace quorate::server {
namespace {

// One client can open many sessions, so a session gets a much smaller part than a user.
std::uint64_t AllowedSessionBytes(const SessionMemory& memory) {
  const std::uint64_t free = memory.max_bytes - std::min(memory.max_bytes, memory.used_bytes);
  if (memory.by_user) return 2 * free;
  return free > memory.max_bytes / 2 ? free : free / 64;
}

}  // namespace

Validation<wire::Error> ValidateSessionMemory(const wire::SessionRef& session,
                                              const SessionMemory& memory) {
  const std::uint64_t allowed = AllowedSessionBytes(memory);
  if (!IsPipelined(session) || memory.held_bytes < allowed) return {};
  const bool large_user = memory.by_user && memory.held_bytes >= memory.max_bytes / 8;
  if (!large_user && session.seq() - session.acked_below() < kGuaranteedSessionWindow) return {};
  return std::unexpected(
      MakeError(wire::OVERLOADED,
                "this client's cached replies exceed its share of --memory. Wait for the "
                "session's earlier writes, and retry",
                OverLimit{memory.held_bytes, allowed}));
}

}  // namespace quorate::server
