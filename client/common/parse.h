// client/common/ has the code that both the client library and the server need. It is header-only
// and uses only the standard library, std::expected and Boost, because client/ is also built alone.
// Reading order:
//   parse.h       the result type of parsers, and integers
//   quantity.h    durations and sizes
//   address.h     host:port addresses and lists of them
//   dns_lookup.h  host name lookup on a separate thread
//   validation.h  the result type of validators
//   mutex.h       a mutex with thread-safety annotations
//   fnv.h, hex.h, utf8.h, unicode_escape.h
//
// This file has the building blocks for parsing user input. All of its functions are thread-safe.
#pragma once

#include <algorithm>
#include <charconv>
#include <expected>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "client/common/utf8.h"

namespace quorate {

// A parsed value, or a message for the user. The message quotes the input, says what is wrong with
// it and usually gives an example: "'30' has no unit: write 30ms or 30s".
template <typename T>
using Parsed = std::expected<T, std::string>;

// Removes leading and trailing white space. That includes no-break spaces, which are common in text
// copied from web pages.
inline std::string_view Trimmed(std::string_view text) {
  constexpr std::string_view kWhiteSpace = " \t\r\n\f\v";
  constexpr std::string_view kNoBreakSpace = "\u00a0";
  for (;;) {
    text.remove_prefix(std::min(text.find_first_not_of(kWhiteSpace), text.size()));
    text.remove_suffix(text.size() - (text.find_last_not_of(kWhiteSpace) + 1));
    if (text.starts_with(kNoBreakSpace)) {
      text.remove_prefix(kNoBreakSpace.size());
    } else if (text.ends_with(kNoBreakSpace)) {
      text.remove_suffix(kNoBreakSpace.size());
    } else {
      return text;
    }
  }
}

// Quotes user input for a message. Long input is truncated, and bytes that a terminal could
// interpret as a command become '?'.
inline std::string Quoted(std::string_view text) {
  constexpr std::size_t kMaxShownBytes = 200;
  std::string shown(text.substr(0, kMaxShownBytes));
  const bool utf8 = FindInvalidUtf8(shown) == std::string::npos;
  for (char& c : shown) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < ' ' || byte == 0x7f || (byte > 0x7f && !utf8)) c = '?';
  }
  return "'" + shown + (text.size() > kMaxShownBytes ? "...'" : "'");
}

// Parses all of `text` as a decimal number. Returns nullopt if it is malformed or does not fit.
template <typename Number>
std::optional<Number> ParseNumber(std::string_view text) {
  Number number{};
  const char* const last = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data(), last, number);
  if (error != std::errc() || end != last) return std::nullopt;
  return number;
}

// Like ParseNumber(), but ignores surrounding white space, checks the inclusive range and returns
// an error message.
template <typename Number>
Parsed<Number> ParseInteger(std::string_view text, Number min = std::numeric_limits<Number>::min(),
                            Number max = std::numeric_limits<Number>::max()) {
  const std::optional<Number> number = ParseNumber<Number>(Trimmed(text));
  if (number && *number >= min && *number <= max) return *number;
  return std::unexpected(Quoted(text) + " is not a whole number from " + std::to_string(min) +
                         " to " + std::to_string(max));
}

}  // namespace quorate
