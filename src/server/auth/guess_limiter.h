// Limits the number of different passwords that a source may try in a minute. Repeating a password
// reveals nothing new, so it is not a guess: clients with an outdated password lock nobody out.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "raft/types.h"

namespace quorate::server {

// Holds at least the kMinEntries most recently used entries, and at most twice as many.
template <typename Value>
class RecentEntries {
 public:
  static constexpr std::size_t kMinEntries = 4'096;

  // Returns null if there is no such entry. The pointer is valid until the next call.
  Value* Find(const std::string& key) {
    return newer_.contains(key) || older_.contains(key) ? &FindOrAdd(key) : nullptr;
  }

  Value& FindOrAdd(const std::string& key) {
    if (const auto found = newer_.find(key); found != newer_.end()) return found->second;
    auto entry = older_.extract(key);
    if (newer_.size() >= kMinEntries) older_ = std::exchange(newer_, {});
    return entry ? newer_.insert(std::move(entry)).position->second : newer_[key];
  }

 private:
  std::map<std::string, Value> newer_;
  std::map<std::string, Value> older_;
};

// Not thread-safe.
class GuessLimiter {
 public:
  static constexpr std::size_t kMaxGuesses = 10;
  static constexpr raft::Duration kWindow{60'000'000};

  // Both fields are keyed digests that include the user and its stored hash, so a new password
  // starts afresh.
  struct Guess {
    std::string source;  // the host
    std::string password;
  };

  // A guess that has been counted may be repeated during a lockout.
  bool IsLockedOut(const Guess& guess, raft::Time now);
  // Counts the guess unless it has been counted, and returns the source's guesses in its window.
  std::size_t Count(const Guess& guess, raft::Time now);
  // The guess was right, and no longer counts.
  void Refund(const Guess& guess);

  void RememberWrong(const Guess& guess) { wrong_.FindOrAdd(guess.password); }
  // True if any source has tried the password. It is remembered for as long as it is repeated.
  bool IsKnownWrong(const Guess& guess) { return wrong_.Find(guess.password) != nullptr; }

 private:
  struct Window {
    raft::Time end{0};
    std::vector<std::string> passwords;
  };

  RecentEntries<Window> windows_;  // by source
  RecentEntries<std::monostate> wrong_;
};

}  // namespace quorate::server
