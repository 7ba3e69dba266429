// Reads the escape sequences that Escape() writes.
#include <algorithm>
#include <cstdint>

#include "client/common/hex.h"
#include "src/format/escape.h"

namespace quorate {
namespace {

struct EscapeSequence {
  char byte = '\\';
  std::size_t length = 1;  // 1 if the backslash starts no valid sequence
};

// `text` starts with a backslash.
inline EscapeSequence ParseEscapeSequence(std::string_view text) {
  if (text.size() >= 4 && text[1] == 'x') {
    const auto byte = ParseHexPrefix<std::uint8_t>(text.substr(2));
    if (!byte) return {};
    return {static_cast<char>(*byte), 4};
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
