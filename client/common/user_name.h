// The names that users and roles may have.
#pragma once

#include <cstddef>
#include <string_view>

#include "client/common/utf8.h"

namespace quorate {

inline constexpr std::size_t kMaxUserNameBytes = 64;
inline constexpr std::string_view kUserNameRule =
    "user and role names must have 1 to 64 bytes of UTF-8 without control characters, and cannot "
    "be * or ?";

// "*" stands for a cluster member, and "?" for an anonymous caller.
inline bool IsValidUserName(std::string_view name) {
  if (name.empty() || name.size() > kMaxUserNameBytes || name == "*" || name == "?") return false;
  unsigned char previous = 0;
  for (const char character : name) {
    const auto byte = static_cast<unsigned char>(character);
    const bool is_c1_control = previous == 0xc2 && byte < 0xa0;
    if (byte < ' ' || byte == 0x7f || is_c1_control) return false;
    previous = byte;
  }
  return FindInvalidUtf8(name) == std::string_view::npos;
}

}  // namespace quorate
