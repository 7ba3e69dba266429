// Hexadecimal numbers with a fixed number of digits.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <format>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

// Returns lower-case digits, padded with zeros to `width`.
inline std::string FormatHex(std::uint64_t number, std::size_t width) {
  return std::format("{:0{}x}", number, width);
}

// Returns %HH, as in a URL.
inline std::string PercentEscape(unsigned char byte) {
  return std::format("%{:02X}", byte);
}

// Parses the start of `text`, which must have two digits for each byte of the type.
template <typename Unsigned>
inline std::optional<Unsigned> ParseHexPrefix(std::string_view text) {
  constexpr std::size_t kWidth = 2 * sizeof(Unsigned);
  if (text.size() < kWidth) return std::nullopt;
  const char* const end = text.data() + kWidth;
  Unsigned number = 0;
  if (std::from_chars(text.data(), end, number, 16).ptr != end) return std::nullopt;
  return number;
}

}  // namespace quorate
