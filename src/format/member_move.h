// The advice of logs and tools on correcting a member's recorded address.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "client/common/shell_word.h"

namespace quorate {

// A voter that is being moved does not count as available, so one of two needs --force.
inline std::string MemberMoveCommand(std::uint64_t member, const std::string& address,
                                     std::size_t voters) {
  return "quorate member move " + std::to_string(member) + " " + ShellWord(address) +
         (voters == 2 ? " --force" : "");
}

}  // namespace quorate
