// A lock's share of a session that the program has opened.
//
// A lock with its own session is cleaned up by closing that session. A share gives the same
// behaviour to a lock in the caller's session. It is a SessionState with its own handle, guard,
// stop token and on_lost, but its writes take their numbers from the shared session. Closing it
// deletes only the lock's keys, and is repeated until that has succeeded or the session has ended.
//
// The clean-up must follow all writes that create those keys. If one of them ends with an unknown
// outcome, the client therefore repeats it in the background, with the same number, until the
// cluster has answered. Like any call, the repeat keeps the share open.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "quorate/session.h"

namespace quorate::internal {

struct Call;

struct SessionShare {
  // Returns the encoded command that deletes the keys, or an empty string if there can be none. The
  // command is executed without a session, so it must do no harm if it is late or repeated.
  using CleanUp = std::function<std::string(const SessionShare& share)>;

  const std::shared_ptr<SessionState> session;  // not a handle
  const CleanUp clean_up;
  // The loop sets these two when a reply arrives, because the caller may no longer be waiting.
  std::atomic<bool> has_written{false};
  // The index of the transaction that has acquired the lock, or 0.
  std::atomic<std::uint64_t> fencing_token{0};
  // An elected leader may have written its second key, and the latest index at which it surely has.
  std::atomic<bool> has_proclaimed{false};
  std::atomic<std::uint64_t> proclaimed_at{0};
};

// Returns the handle of a new share, which keeps `session` open. Any thread may call it.
Session ShareSession(const Session& session, SessionShare::CleanUp clean_up,
                     Callback<void()> on_lost = {});

// Makes the call a write of this session or share, which may be null.
void UseSession(Call& call, const std::shared_ptr<SessionState>& state);

}  // namespace quorate::internal
