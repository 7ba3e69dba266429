// Small text functions that several import formats share.
#pragma once

#include <algorithm>
#include <initializer_list>
#include <string>
#include <string_view>

#include "client/common/parse.h"

namespace quorate::tools {

// In characters. Excel cuts a longer cell, and LibreOffice one of twice that length.
inline constexpr std::size_t kMaxSpreadsheetCell = 32'767;

inline std::string AsciiLowerCase(std::string text) {
  for (char& letter : text) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter + 32);
  }
  return text;
}

inline bool IsOneOf(std::string_view text, std::initializer_list<std::string_view> choices) {
  return std::ranges::find(choices, text) != choices.end();
}

// The base64 program and other encoders wrap their output.
inline std::string WithoutLineBreaks(std::string text) {
  std::erase_if(text, [](char letter) { return letter == '\n' || letter == '\r'; });
  return text;
}

// Returns the part of `text` before the first byte for which `stops` is true. The compiler
// vectorizes the inner loop, provided that `stops` only compares.
template <typename Predicate>
std::string_view PrefixBefore(std::string_view text, Predicate stops) {
  constexpr std::size_t kChunk = 16;
  std::size_t length = 0;
  for (; length + kChunk <= text.size(); length += kChunk) {
    unsigned char found = 0;
    for (std::size_t i = 0; i < kChunk; ++i) found |= stops(text[length + i]) ? 1 : 0;
    if (found != 0) break;
  }
  while (length < text.size() && !stops(text[length])) ++length;
  return text.substr(0, length);
}

// Whether the line starts a section of an INI or TOML file, such as "[server]" or "[[hosts]]".
inline bool IsSectionHeader(std::string_view line) {
  line = Trimmed(line.substr(0, line.find_first_of("#;")));
  if (!line.starts_with('[') || !line.ends_with(']')) return false;
  const char first = line[line.find_first_not_of("[ ")];
  const bool letter = (first >= 'a' && first <= 'z') || (first >= 'A' && first <= 'Z');
  return letter && line.find_first_of(",\t") == std::string_view::npos;
}

}  // namespace quorate::tools
