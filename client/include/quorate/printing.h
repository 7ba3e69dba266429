// Streams and std::format print errors, levels, tokens and certificates as ToString() does.
//
// The operator needs a conversion and the formatter is as general as possible, so a program's own
// operator<< or std::formatter for one of the types takes precedence.
#pragma once

// clang-format off
#include "quorate/toolchain.h"  // first, so that an old compiler reports only its error
// clang-format on

#include <concepts>
#include <cstdint>
#include <format>
#include <iosfwd>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

namespace quorate {

class StringArg;
class StringViewArg;
struct Certificate;
struct Error;
struct Level;
struct Rung;
struct Token;
enum class Basis : std::uint8_t;
enum class Decision : std::uint8_t;
enum class ErrorClass : std::uint8_t;
enum class ErrorCode : std::uint16_t;
enum class MemberRole : std::uint8_t;

namespace internal {

template <typename T, typename... Types>
concept OneOf = (std::is_same_v<T, Types> || ...);

template <typename T>
concept Printable = OneOf<T, Error, ErrorCode, ErrorClass, Level, std::vector<Rung>, Token,
                          Certificate, Basis, Decision, MemberRole>;

struct Printed {
  template <Printable T>
  Printed(const T& value) : text(ToString(value)) {}  // NOLINT(google-explicit-constructor)
  std::string text;                                   // as ToString() returns it
};

}  // namespace internal

std::ostream& operator<<(std::ostream& out, const internal::Printed& value);

}  // namespace quorate

// It takes the format specifications of a string, such as a width.
template <quorate::internal::Printable T, std::same_as<char> Char>
// NOLINTNEXTLINE(bugprone-std-namespace-modification): T is one of our types
struct std::formatter<T, Char> : std::formatter<std::string_view, Char> {
  template <typename Context>
  auto format(const T& value, Context& context) const {
    return std::formatter<std::string_view, Char>::format(ToString(value), context);
  }
};

// The fields of RangePut and WithValue would otherwise be formatted as lists of characters.
template <std::same_as<char> Char>
struct std::formatter<quorate::StringArg, Char> : std::formatter<std::string_view, Char> {};
template <std::same_as<char> Char>
struct std::formatter<quorate::StringViewArg, Char> : std::formatter<std::string_view, Char> {};
