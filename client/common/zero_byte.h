// Detects text files that are probably UTF-16 without a byte-order mark.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "client/common/validation.h"

namespace quorate {

// Rejects decoded text that contains a zero byte. `first_line` is the number of its first line.
inline Validation<> ValidateNoZeroByte(std::string_view text, std::uint64_t first_line = 1) {
  const std::size_t zero = text.find('\0');
  if (zero == std::string_view::npos) return {};
  const auto newlines = static_cast<std::uint64_t>(std::ranges::count(text.substr(0, zero), '\n'));
  return std::unexpected("has a zero byte on line " + std::to_string(first_line + newlines) +
                         ": if it is UTF-16, convert it with iconv -f UTF-16LE -t UTF-8 (or -f "
                         "UTF-16BE if it is big-endian)");
}

}  // namespace quorate
