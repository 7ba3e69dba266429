#include "client/testing/faults/calls.h"

namespace quorate::testing::internal {

std::string Printable(std::string_view bytes, std::size_t max_bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const char c : bytes.substr(0, max_bytes)) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= ' ' && byte <= '~') {
      text += c;
    } else {
      text.append("\\x").append(1, kDigits[byte / 16]).append(1, kDigits[byte % 16]);
    }
  }
  return bytes.size() > max_bytes ? text + "..." : text;
}

Range RangeOfKey(std::string_view key) {
  return {std::string(key), std::string(key) + '\0'};
}

}  // namespace quorate::testing::internal
