// The tokens of opening writes (wire::Opening), which identify a session before its client knows
// the id.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "storage/state/key_space.h"

namespace quorate::storage {

// This limit decides what commands do, so it can never change.
inline constexpr std::size_t kMaxCancelledTokens = 1'024;

// Held in memory, and stored among the rows of sessions. The names sort before the rows that older
// releases load, so those can still restore a backup. Applier thread only.
//
//   session/begun/ID           the token that opened this session
//   session/cancelled/INDEX    the token that the command at this index cancelled
class OpeningTokens {
 public:
  static constexpr std::string_view kTokenRows = "session/begun/";

  // Returns false if the row is not a valid row of this class.
  bool LoadRow(std::string_view name, std::string_view token);

  // Returns 0 if no session has the token.
  std::uint64_t SessionOf(std::string_view token) const;
  void Add(std::uint64_t session, std::string_view token, KeySpace& rows);
  // Does nothing if the session has no token.
  void Remove(std::uint64_t session, KeySpace& rows);

  bool IsCancelled(std::string_view token) const { return cancelled_.contains(token); }
  // Forgets the oldest cancelled token if there are more than kMaxCancelledTokens.
  void Cancel(std::string_view token, std::uint64_t index, KeySpace& rows);

 private:
  std::map<std::uint64_t, std::string> by_session_;
  std::map<std::string, std::uint64_t, std::less<>> sessions_;
  std::map<std::uint64_t, std::string> cancelled_by_index_;
  std::set<std::string, std::less<>> cancelled_;
};

}  // namespace quorate::storage
