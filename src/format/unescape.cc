// Reads the escape sequences that Escape() writes.
#include <algorithm>
#include <array>
#include <cstdint>

#include "src/format/escape.h"

namespace quorate {
namespace {

// -1 for the characters that are not hexadecimal digits.
constexpr std::array<std::int16_t, 256> kHexValues = [] {
  std::array<std::int16_t, 256> values{};
  values.fill(-1);
  for (std::int16_t value = 0; value < 16; ++value) {
    values[static_cast<unsigned char>("0123456789abcdef"[value])] = value;
    values[static_cast<unsigned char>("0123456789ABCDEF"[value])] = value;
  }
  return values;
}();

struct EscapeSequence {
  char byte = '\\';
  std::size_t length = 1;  // 1 if the backslash starts no valid sequence
};

// `text` starts with a backslash.
inline EscapeSequence ParseEscapeSequence(std::string_view text) {
  if (text.size() >= 4 && text[1] == 'x') {
    const int high = kHexValues[static_cast<unsigned char>(text[2])];
    const int low = kHexValues[static_cast<unsigned char>(text[3])];
    if (high < 0 || low < 0) return {};
    return {static_cast<char>(high << 4 | low), 4};
  }
  switch (text.size() > 1 ? text[1] : '\0') {
    case '\\':
      return {'\\', 2};
    case 't':
      return {'\t', 2};
    case 'n':
      return {'\n', 2};
    case 'r':
      return {'\r', 2};
    default:
      return {};
  }
}

// Returns the size of `text` if it has no backslash from `at` on. In binary data the next one is
// usually too near for a library call to pay.
inline std::size_t NextBackslash(std::string_view text, std::size_t at) {
  for (const std::size_t end = std::min(at + 8, text.size()); at < end; ++at) {
    if (text[at] == '\\') return at;
  }
  return std::min(text.find('\\', at), text.size());
}

}  // namespace

std::string Unescape(std::string_view text) {
  std::string out(text);
  std::size_t size = NextBackslash(text, 0);
  char* const bytes = out.data();
  for (std::size_t at = size; at < text.size(); ++size) {
    if (text[at] != '\\') {
      bytes[size] = text[at++];
      continue;
    }
    const EscapeSequence sequence = ParseEscapeSequence(text.substr(at));
    bytes[size] = sequence.byte;
    at += sequence.length;
  }
  out.resize(size);
  return out;
}

std::string_view FindInvalidEscape(std::string_view text) {
  for (std::size_t at = NextBackslash(text, 0); at < text.size(); at = NextBackslash(text, at)) {
    const std::size_t length = ParseEscapeSequence(text.substr(at)).length;
    if (length == 1) return text.substr(at, 2);
    at += length;
  }
  return {};
}

}  // namespace quorate
