// UTF-8 as in RFC 3629: overlong forms and surrogates are invalid.
#pragma once

#include <algorithm>
#include <boost/locale/utf.hpp>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <iterator>
#include <string>
#include <string_view>

namespace quorate {

using Utf8Traits = boost::locale::utf::utf_traits<char>;

inline void AppendUtf8(std::string& out, char32_t code_point) {
  Utf8Traits::encode(code_point, std::back_inserter(out));
}

// Returns the length in bytes of the valid sequence at the start of `in`, or 0 if there is none.
// The attribute inlines Boost's decoder, which GCC would call for each character.
[[gnu::flatten]] inline std::size_t Utf8SequenceLength(std::string_view in) {
  const char* next = in.data();
  const auto point = Utf8Traits::decode(next, in.data() + in.size());
  if (point == boost::locale::utf::illegal || point == boost::locale::utf::incomplete) return 0;
  return static_cast<std::size_t>(next - in.data());
}

// Returns the offset of the first invalid byte, or npos if all of `in` is valid.
[[gnu::flatten]] inline std::size_t FindInvalidUtf8(std::string_view in) {
  for (std::size_t offset = 0; offset < in.size();) {
    std::uint64_t word = 0;
    if (in.size() - offset >= sizeof(word)) {
      std::memcpy(&word, in.data() + offset, sizeof(word));
      if ((word & 0x8080'8080'8080'8080) == 0) {  // eight ASCII characters
        offset += sizeof(word);
        continue;
      }
    }
    for (const std::size_t end = std::min(offset + 2 * sizeof(word), in.size()); offset < end;) {
      const std::size_t length = Utf8SequenceLength({in.data() + offset, in.size() - offset});
      if (length == 0) return offset;
      offset += length;
    }
  }
  return std::string_view::npos;
}

}  // namespace quorate
