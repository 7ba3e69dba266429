// Values as increments and numeric comparisons read them.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

namespace quorate::wire {

// Returns nullopt if the value is not a signed 64-bit decimal number.
inline std::optional<std::int64_t> ParseStoredNumber(std::string_view value) {
  std::int64_t number = 0;
  const char* const last = value.data() + value.size();
  const auto [end, error] = std::from_chars(value.data(), last, number);
  if (error != std::errc() || end != last) return std::nullopt;
  return number;
}

}  // namespace quorate::wire
