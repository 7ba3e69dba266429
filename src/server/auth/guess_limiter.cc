#include "src/server/auth/guess_limiter.h"

#include <algorithm>

namespace quorate::server {

bool GuessLimiter::IsLockedOut(const Guess& guess, raft::Time now) {
  const Window* const window = windows_.Find(guess.source);
  return window != nullptr && now < window->end && window->passwords.size() >= kMaxGuesses &&
         std::ranges::count(window->passwords, guess.password) == 0;
}

std::size_t GuessLimiter::Count(const Guess& guess, raft::Time now) {
  Window& window = windows_.FindOrAdd(guess.source);
  if (now >= window.end || window.passwords.empty()) {
    window = {.end = now + kWindow, .passwords = {}};
  }
  if (std::ranges::count(window.passwords, guess.password) == 0) {
    window.passwords.push_back(guess.password);
  }
  return window.passwords.size();
}

void GuessLimiter::Refund(const Guess& guess) {
  if (Window* const window = windows_.Find(guess.source)) {
    std::erase(window->passwords, guess.password);
  }
}

}  // namespace quorate::server
