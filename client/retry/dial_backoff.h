// The pace of dials to a node that does not answer in time. It may be busy with the handshakes of
// many clients, and would never finish if they all kept starting again.
#pragma once

#include <algorithm>
#include <chrono>
#include <random>

#include "client/retry/backoff.h"

namespace quorate::internal {

// The pause is short, so that a client returns soon after a partition has healed.
inline std::chrono::milliseconds PauseAfterDialTimeout(int timeouts, std::minstd_rand& random) {
  constexpr std::chrono::milliseconds kFirstPause{250};
  constexpr std::chrono::milliseconds kMaxPause{1000};
  return BackOff(kFirstPause, kMaxPause, timeouts, random);
}

// The time for each phase of the next handshake. It grows until a long queue of handshakes fits.
inline std::chrono::milliseconds HandshakePatience(std::chrono::milliseconds dial_timeout,
                                                   int timeouts, std::minstd_rand& random) {
  constexpr std::chrono::milliseconds kMaxPatience{16'000};
  return BackOff(4 * std::min(dial_timeout, kMaxPatience), kMaxPatience, timeouts, random);
}

}  // namespace quorate::internal
