#include "src/format/escape.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <cstring>

#include "client/common/hex.h"
#include "client/common/utf8.h"

namespace quorate {
namespace {

struct CodePointRange {
  char32_t first;
  char32_t last;
};

// Code points that are invisible or easily confused, in ascending order.
constexpr std::array kInvisibleRanges = {
    CodePointRange{0x00, 0x1f},        // control characters
    CodePointRange{0x7f, 0xa0},        // control characters, no-break space
    CodePointRange{0xad, 0xad},        // soft hyphen
    CodePointRange{0x300, 0x36f},      // combining accents, which look like precomposed letters
    CodePointRange{0x61c, 0x61c},      // Arabic letter mark
    CodePointRange{0x115f, 0x1160},    // Hangul fillers
    CodePointRange{0x1680, 0x1680},    // Ogham space
    CodePointRange{0x17b4, 0x17b5},    // invisible Khmer vowels
    CodePointRange{0x180b, 0x180f},    // Mongolian variation selectors and vowel separator
    CodePointRange{0x2000, 0x200f},    // spaces, joiners, direction marks
    CodePointRange{0x2028, 0x202f},    // line and paragraph separators, bidi embeddings, a space
    CodePointRange{0x205f, 0x206f},    // a space, joiners, bidi isolates
    CodePointRange{0x3000, 0x3000},    // ideographic space
    CodePointRange{0x3164, 0x3164},    // a filler
    CodePointRange{0xfe00, 0xfe0f},    // variation selectors
    CodePointRange{0xfeff, 0xfeff},    // the byte-order mark
    CodePointRange{0xffa0, 0xffa0},    // a filler
    CodePointRange{0xfff0, 0xfffb},    // annotations
    CodePointRange{0xe0000, 0xe0fff},  // tags and variation selectors
};

bool IsInvisible(char32_t point) {
  const auto* const range =
      std::lower_bound(kInvisibleRanges.begin(), kInvisibleRanges.end(), point,
                       [](const CodePointRange& one, char32_t value) { return one.last < value; });
  return range != kInvisibleRanges.end() && range->first <= point;
}

constexpr std::string_view kEscapedCharacters = "\\\t\n\r";
constexpr std::string_view kEscapeLetters = "\\tnr";

// The text that replaces one byte.
struct Replacement {
  std::array<char, 7> text{};
  std::uint8_t size = 0;
};
using ReplacementTable = std::array<Replacement, 256>;

// Each of `named` becomes a backslash and its letter. Other bytes outside [' ', last_plain] become
// `prefix` and two hex digits.
ReplacementTable MakeReplacements(std::string_view named, std::string_view letters,
                                  std::string_view prefix, std::size_t last_plain) {
  ReplacementTable table;
  for (std::size_t byte = 0; byte < table.size(); ++byte) {
    const auto add = [&entry = table[byte]](char c) { entry.text[entry.size++] = c; };
    if (const std::size_t at = named.find(static_cast<char>(byte)); at != std::string_view::npos) {
      add('\\');
      add(letters[at]);
    } else if (byte >= ' ' && byte <= last_plain) {
      add(static_cast<char>(byte));
    } else {
      for (const char c : prefix) add(c);
      for (const char c : FormatHex(byte, 2)) add(c);
    }
  }
  return table;
}

constexpr std::size_t kRunBytes = 16;

// Whether `text` starts with kRunBytes printable ASCII characters, of which none is a backslash or
// `special`. The loop has no branch, so that the compiler vectorizes it.
inline bool StartsWithPlainRun(std::string_view text, char special) {
  if (text.size() < kRunBytes) return false;
  std::array<std::uint8_t, kRunBytes> failed{};
  for (std::size_t i = 0; i < kRunBytes; ++i) {
    const bool printable = static_cast<std::uint8_t>(text[i] - ' ') <= '~' - ' ';
    failed[i] = (printable ? 0 : 1) | (text[i] == '\\' ? 1 : 0) | (text[i] == special ? 1 : 0);
  }
  const auto words = std::bit_cast<std::array<std::uint64_t, 2>>(failed);
  return (words[0] | words[1]) == 0;
}

// Appends `in` with its bytes replaced. `kept_bytes` returns how many bytes at the start of its
// argument, at most four, are exempt from the table.
template <typename KeptBytes>
void AppendReplaced(std::string& out, std::string_view in, const ReplacementTable& table,
                    char special, KeptBytes kept_bytes) {
  while (!in.empty()) {
    const char* const plain = in.data();
    while (StartsWithPlainRun(in, special)) in.remove_prefix(kRunBytes);
    out.append(plain, static_cast<std::size_t>(in.data() - plain));

    std::array<char, kRunBytes * sizeof(Replacement)> buffer;
    char* to = buffer.data();
    for (std::size_t step = 0; step < kRunBytes && !in.empty(); ++step) {
      if (const std::size_t kept = kept_bytes(in); kept > 0) {
        for (const char byte : in.substr(0, kept)) *to++ = byte;
        in.remove_prefix(kept);
      } else {
        const Replacement& replacement = table[static_cast<unsigned char>(in.front())];
        std::memcpy(to, &replacement, sizeof(replacement));  // a fixed size is faster
        to += replacement.size;
        in.remove_prefix(1);
      }
    }
    out.append(buffer.data(), static_cast<std::size_t>(to - buffer.data()));
  }
}

// Returns the length of the visible multi-byte character that `text` starts with, or 0. The later
// bytes of an invisible character are invalid on their own, and so are escaped too.
std::size_t VisibleSequenceLength(std::string_view text) {
  // One test rejects most bytes of binary data, where branches are unpredictable.
  const auto byte = [text](std::size_t i) -> unsigned {
    return static_cast<std::uint8_t>(text[i]);
  };
  if (text.size() < 2 || ((byte(0) << 8 | byte(1)) & 0xc0c0) != 0xc080) return 0;
  const std::size_t length = Utf8SequenceLength(text);
  const char* next = text.data();
  return length == 0 || IsInvisible(Utf8Traits::decode_valid(next)) ? 0 : length;
}

}  // namespace

std::string Escape(std::string_view bytes) {
  std::string out;
  AppendEscaped(out, bytes);
  return out;
}

void AppendEscaped(std::string& out, std::string_view bytes) {
  static const ReplacementTable kReplacements =
      MakeReplacements(kEscapedCharacters, kEscapeLetters, "\\x", '~');
  AppendReplaced(out, bytes, kReplacements, '\\',
                 [](std::string_view rest) { return VisibleSequenceLength(rest); });
}

void AppendEscapedRecord(std::string& out, std::string_view key, std::string_view value) {
  AppendEscaped(out, key);
  out += '\t';
  AppendEscaped(out, value);
  out += '\n';
}

bool AppendJsonEscaped(std::string& out, std::string_view text) {
  if (FindInvalidUtf8(text) != std::string_view::npos) return false;
  static const ReplacementTable kReplacements =
      MakeReplacements("\"\\\b\t\n\f\r", "\"\\btnfr", "\\u00", 0xff);
  AppendReplaced(out, text, kReplacements, '"', [](std::string_view) { return 0U; });
  return true;
}

}  // namespace quorate
