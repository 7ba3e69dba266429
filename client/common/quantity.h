// Parsing and formatting of durations and sizes. A quantity is a sum of numbers with units, such as
// "1m30s". White space around numbers and units, the case of units and leading zeros are ignored.
// All functions are thread-safe.
#pragma once

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "client/common/parse.h"

namespace quorate {

enum class QuantityError {
  kNegative,
  kNoNumber,     // The text does not start with a number.
  kNoUnit,       // The text is a bare number.
  kUnknownUnit,  // The text after the first number is malformed.
};

namespace quantity_internal {

struct Unit {
  std::string_view symbol;     // The name in formatted text.
  std::string_view spellings;  // The names in input, in lower case, with a space around each.
  std::int64_t factor;
};

// Both tables start with the largest unit and end with the base unit.
inline constexpr Unit kTimeUnits[] = {
    {"h", " h hr hrs hour hours ", 3'600'000'000},
    {"m", " m min mins minute minutes ", 60'000'000},
    {"s", " s sec secs second seconds ", 1'000'000},
    {"ms", " ms msec msecs millisecond milliseconds ", 1'000},
    {"us", " us usec usecs microsecond microseconds ", 1},
};
inline constexpr Unit kSizeUnits[] = {
    {"TiB", " t tb ti tib ", std::int64_t{1} << 40},
    {"GiB", " g gb gi gib ", std::int64_t{1} << 30},
    {"MiB", " m mb mi mib ", std::int64_t{1} << 20},
    {"KiB", " k kb ki kib ", std::int64_t{1} << 10},
    {"", " b byte bytes ", 1},
};

// Removes a non-negative number from the start of `text`.
inline std::optional<double> ConsumeNumber(std::string_view& text) {
  // from_chars() alone would also accept "-1", "inf" and "nan".
  if (text.find_first_of(".0123456789") != 0) return std::nullopt;
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc()) return std::nullopt;
  text = Trimmed(text.substr(static_cast<std::size_t>(end - text.data())));
  return number;
}

// Removes a unit name from the start of `text`. Returns null if it is not one of `units`.
inline const Unit* ConsumeUnit(std::string_view& text, std::span<const Unit> units) {
  const std::size_t end = std::min(text.find_first_of(" \t.0123456789"), text.size());
  std::string name = " ";
  for (const char c : text.substr(0, end)) {
    name += 'A' <= c && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  }
  name += ' ';
  text = Trimmed(text.substr(end));
  for (const Unit& unit : units) {
    if (unit.spellings.find(name) != std::string_view::npos) return &unit;
  }
  return nullptr;
}

// Returns the sum of the terms in the base unit.
inline std::expected<double, QuantityError> ParseSum(std::string_view text,
                                                     std::span<const Unit> units,
                                                     bool allow_bare_number) {
  text = Trimmed(text);
  if (text.starts_with('-')) return std::unexpected(QuantityError::kNegative);
  std::optional<double> number = ConsumeNumber(text);
  if (!number) return std::unexpected(QuantityError::kNoNumber);
  if (text.empty()) {
    if (allow_bare_number) return *number;
    return std::unexpected(QuantityError::kNoUnit);
  }
  for (double sum = 0; number; number = ConsumeNumber(text)) {
    const Unit* const unit = ConsumeUnit(text, units);
    if (unit == nullptr) break;
    sum += *number * static_cast<double>(unit->factor);
    if (text.empty()) return sum;
  }
  return std::unexpected(QuantityError::kUnknownUnit);
}

inline std::string DescribeError(QuantityError error, std::string_view text,
                                 const char* expectation) {
  if (error == QuantityError::kNegative) return Quoted(text) + " is negative";
  if (error != QuantityError::kNoUnit) return Quoted(text) + " is not " + expectation;
  const std::string number(Trimmed(text));
  return Quoted(text) + " has no unit: write " + number + "ms or " + number + "s";
}

template <typename Number>
std::string FormatInLargestUnit(Number number, std::span<const Unit> units) {
  for (const Unit& unit : units) {
    const auto factor = static_cast<Number>(unit.factor);
    if (number != 0 && number % factor == 0) {
      return std::to_string(number / factor).append(unit.symbol);
    }
  }
  return "0";
}

}  // namespace quantity_internal

// Uses the largest unit that represents the value exactly: "90s", "2m".
inline std::string FormatDuration(std::chrono::microseconds time) {
  if (time.count() == 0) return "0s";
  return quantity_internal::FormatInLargestUnit(time.count(), quantity_internal::kTimeUnits);
}

// Uses the largest unit that represents the value exactly: "1000", "64MiB".
inline std::string FormatSize(std::uint64_t bytes) {
  return quantity_internal::FormatInLargestUnit(bytes, quantity_internal::kSizeUnits);
}

// Parses a duration such as "250ms", "1.5 s" or "1m30s". The units are us, ms, s, m and h, which
// may also be spelled out. A bare number is rejected because its unit would be ambiguous.
// The result is neither rounded nor limited. Most callers want ParseDuration().
inline std::expected<double, QuantityError> ParseMicroseconds(std::string_view text) {
  return quantity_internal::ParseSum(text, quantity_internal::kTimeUnits,
                                     /*allow_bare_number=*/false);
}

// Like ParseMicroseconds(), but checks the inclusive range, rounds to the nearest microsecond and
// returns an error message.
inline Parsed<std::chrono::microseconds> ParseDuration(
    std::string_view text, std::chrono::microseconds min = std::chrono::microseconds(0),
    std::chrono::microseconds max = std::chrono::hours(24 * 365)) {
  const auto us = ParseMicroseconds(text);
  if (!us) {
    return std::unexpected(quantity_internal::DescribeError(
        us.error(), text, "a duration such as 250ms, 1.5s or 2m (us, ms, s, m, h)"));
  }
  if (*us < static_cast<double>(min.count()) || *us > static_cast<double>(max.count())) {
    return std::unexpected(Quoted(text) + " is out of range: " + FormatDuration(min) + " to " +
                           FormatDuration(max));
  }
  return std::chrono::microseconds(std::llround(*us));
}

// Parses a whole number of bytes in the inclusive range, such as "4096", "64MiB" or "1.5 g". The
// units K, M, G and T are powers of 1024, with or without the suffix "B" or "iB".
inline Parsed<std::uint64_t> ParseSize(std::string_view text, std::uint64_t min = 0,
                                       std::uint64_t max = std::uint64_t{1} << 50) {
  const auto bytes =
      quantity_internal::ParseSum(text, quantity_internal::kSizeUnits, /*allow_bare_number=*/true);
  if (!bytes) {
    return std::unexpected(quantity_internal::DescribeError(
        bytes.error(), text,
        "a size such as 64MiB, 512KiB or 4096 (K, M, G and T are powers of 1024)"));
  }
  if (*bytes < static_cast<double>(min) || *bytes > static_cast<double>(max)) {
    return std::unexpected(Quoted(text) + " is out of range: " + FormatSize(min) + " to " +
                           FormatSize(max));
  }
  if (*bytes != std::floor(*bytes)) {
    return std::unexpected(Quoted(text) + " is not a whole number of bytes");
  }
  return static_cast<std::uint64_t>(*bytes);
}

}  // namespace quorate
