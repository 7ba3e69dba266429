// Arguments and replies of Client::RevokeSessions() and Client::StartVerification().
#pragma once

#include <cstdint>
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

}  // namespace quorate
