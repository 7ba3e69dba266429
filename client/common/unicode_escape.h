// The escape \uHHHH of JSON, Java properties and configuration files.
#pragma once

#include <boost/locale/utf.hpp>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "client/common/hex.h"
#include "client/common/utf8.h"

namespace quorate {

// Removes one escaped character from `text`, and appends it to `out` as UTF-8. A character above
// U+FFFF is a pair of escapes. Changes nothing and returns false if `text` starts with anything
// else, such as a lone surrogate.
inline bool TakeUnicodeEscape(std::string_view& text, std::string& out) {
  namespace utf = boost::locale::utf;
  constexpr std::size_t kEscapeBytes = 6;
  std::u16string units;
  for (auto rest = text; units.size() < 2 && rest.starts_with("\\u");
       rest.remove_prefix(kEscapeBytes)) {
    const auto unit = ParseHexPrefix<std::uint16_t>(rest.substr(2));
    if (!unit) break;
    units += static_cast<char16_t>(*unit);
  }
  auto next = units.begin();
  const utf::code_point point = utf::utf_traits<char16_t>::decode(next, units.end());
  if (point == utf::illegal || point == utf::incomplete) return false;
  AppendUtf8(out, point);
  text.remove_prefix(kEscapeBytes * static_cast<std::size_t>(next - units.begin()));
  return true;
}

}  // namespace quorate
