#include "src/format/numbers.h"

#include <format>
#include <string_view>

namespace quorate::display {

std::string Grouped(std::uint64_t number) {
  const std::string digits = std::to_string(number);
  std::string out;
  for (std::size_t i = 0; i < digits.size(); ++i) {
    if (i > 0 && (digits.size() - i) % 3 == 0) out.push_back(',');
    out.push_back(digits[i]);
  }
  return out;
}

std::string Bytes(std::uint64_t bytes) {
  constexpr std::string_view kUnits = " KMGTPE";
  if (bytes < 1024) return std::to_string(bytes);
  std::size_t unit = 0;
  auto value = static_cast<double>(bytes);
  for (; value >= 1000; value /= 1024) ++unit;  // not 1024: "1000K" would be a digit too many
  return std::format("{:.{}f}{}", value, value < 9.95 ? 1 : 0, kUnits[unit]);
}

}  // namespace quorate::display
