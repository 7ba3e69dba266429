// Numbers in as few bytes as they need: seven bits each, the lowest first, the high bit set in all
// but the last.
#pragma once

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::storage {

inline void AppendVarint(std::string& out, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) out.push_back(static_cast<char>(value | 0x80));
  out.push_back(static_cast<char>(value));
}

// One after the other; `out` grows once.
template <std::unsigned_integral... Numbers>
void AppendVarints(std::string& out, Numbers... numbers) {
  constexpr std::size_t kMostBytes = 10;
  std::array<char, kMostBytes * sizeof...(numbers)> bytes{};
  std::size_t size = 0;
  const auto put = [&](std::uint64_t value) {
    for (; value >= 0x80; value >>= 7) bytes[size++] = static_cast<char>(value | 0x80);
    bytes[size++] = static_cast<char>(value);
  };
  (put(numbers), ...);
  out.append(bytes.data(), size);
}

// Takes one from the front of `in`; nothing if there is no whole one.
inline std::optional<std::uint64_t> TakeVarint(std::string_view& in) {
  std::uint64_t value = 0;
  for (int shift = 0; shift < 64 && !in.empty(); shift += 7) {
    const auto byte = static_cast<std::uint8_t>(in.front());
    in.remove_prefix(1);
    value |= std::uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) return value;
  }
  return std::nullopt;
}

}  // namespace quorate::storage
