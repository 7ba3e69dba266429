// Big-endian encoding of numbers in row names, so that the rows sort in numeric order.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::storage {

inline void AppendOrdered(std::string& out, std::uint64_t number) {
  std::array<char, sizeof(number)> bytes{};
  for (std::size_t i = bytes.size(); i-- > 0; number >>= 8) bytes[i] = static_cast<char>(number);
  out.append(bytes.data(), bytes.size());
}

// Removes a number from the front of `in`. Returns nullopt if `in` is too short.
inline std::optional<std::uint64_t> ConsumeOrdered(std::string_view& in) {
  if (in.size() < sizeof(std::uint64_t)) return std::nullopt;
  std::uint64_t number = 0;
  for (std::size_t i = 0; i < sizeof(number); ++i) {
    number = (number << 8) | static_cast<unsigned char>(in[i]);
  }
  in.remove_prefix(sizeof(number));
  return number;
}

}  // namespace quorate::storage
