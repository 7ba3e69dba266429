// Asks the members what they know about their links, to explain why a node cannot join.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "quorate/client.h"

namespace quorate::tools {

// The node that is asked may be in another region.
inline constexpr std::chrono::milliseconds kJoinStatusTimeout{1000};

// Asks the node at the client address `endpoint` why its handshakes with `member` fail. Returns ""
// if they do not, or if the node cannot or may not tell. The text is not escaped.
std::string FetchJoinFailure(Client& client, const std::string& endpoint, std::uint64_t member);

// Returns the members whose recorded address is of no use to the member `joining`, each with the
// escaped address that should replace it. That has the placeholder HOST if the host is unknown.
std::map<std::uint64_t, std::string> FetchAddressCorrections(Client& client, const MemberList& list,
                                                             const MemberInfo& joining);

}  // namespace quorate::tools
