// Arguments and replies of RevokeSessions(), StartVerification() and ChangeGlobal().
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "quorate/write.h"

namespace quorate {

// A session is selected if any of the fields matches it.
struct SessionSelection {
  std::vector<std::uint64_t> ids{};  // at most 10,000; unknown ids are ignored
  std::string owner{};               // every session of this user
  bool all = false;
};

struct RevokeSessionsReply {
  std::uint64_t revoked = 0;  // sessions that were open until this command
  WriteReply write{};
};

// The part [first, last) of the replicated state. A name is 'k' followed by a key, or 'r' followed
// by the name of an internal row (sessions, TTLs, users, membership). An empty bound is unlimited,
// so the default is the whole state.
struct StateRange {
  std::string first{};
  std::string last{};
};

inline constexpr std::chrono::milliseconds kMinGlobalWait{10};
inline constexpr std::chrono::milliseconds kMaxGlobalWait{1'000};

// A change of the global prefixes, whose keys kStrongLocal reads locally. The default changes
// nothing.
struct GlobalChange {
  std::optional<std::string> add{};     // empty: all keys. There can be 64 prefixes
  std::optional<std::string> remove{};  // excludes `add`
  // How long each write under any of the prefixes waits. 0: unchanged, and at first 250 ms.
  std::chrono::microseconds wait{0};
};

// The settings after the change.
struct GlobalReply {
  std::vector<std::string> prefixes{};  // sorted
  std::chrono::microseconds wait{0};    // 0 if there is no prefix
  WriteReply write{};                   // `found`: the prefix was global before
};

}  // namespace quorate
