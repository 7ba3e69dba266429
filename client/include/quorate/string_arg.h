// The types in which calls take keys and values. They accept whatever std::string_view and
// std::string accept, except for 0, NULL and nullptr, which those would take as a null pointer.
#pragma once

#include <concepts>
#include <cstddef>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace quorate {

namespace internal {

template <typename Text>
struct AnyDerived : Text {};

// A class that converts to any kind of string, such as a JSON value, needs no constructor below.
// Both ways would be ambiguous.
template <typename T, typename Text>
concept ObjectConvertibleTo =
    std::is_class_v<std::remove_reference_t<T>> && std::is_convertible_v<T, Text> &&
    !std::is_convertible_v<T, AnyDerived<Text>>;

// std::string would take a number as one character.
template <typename T>
concept AssignableToString =
    std::is_assignable_v<std::string&, T> && !std::is_arithmetic_v<std::remove_cvref_t<T>> &&
    !std::is_null_pointer_v<std::remove_cvref_t<T>>;

}  // namespace internal

// Compilers quote the line of a deleted constructor, so its comment is the error message.
// NOLINTBEGIN(google-explicit-constructor,bugprone-forwarding-reference-overload): they convert

class StringViewArg : public std::string_view {
 public:
  using std::string_view::basic_string_view;
  constexpr StringViewArg() = default;
  template <internal::ObjectConvertibleTo<std::string_view> T>
  constexpr StringViewArg(T&& text) : std::string_view(Convert(std::forward<T>(text))) {}

  template <std::integral Number>
  StringViewArg(Number) = delete;          // keys and values are strings: use std::to_string()
  StringViewArg(std::nullptr_t) = delete;  // keys and values are strings: use "" for an empty one

 private:
  static constexpr std::string_view Convert(std::string_view text) { return text; }
};

class StringArg : public std::string {
 public:
  using std::string::basic_string;
  StringArg() = default;
  template <internal::ObjectConvertibleTo<std::string> T>
  StringArg(T&& text) : std::string(Convert(std::forward<T>(text))) {}

  template <std::integral Number>
  StringArg(Number) = delete;          // keys and values are strings: use std::to_string()
  StringArg(std::nullptr_t) = delete;  // keys and values are strings: use "" for an empty one

  template <internal::AssignableToString T>
  StringArg& operator=(T&& text) {  // NOLINT(misc-unconventional-assign-operator): any string
    std::string::operator=(std::forward<T>(text));
    return *this;
  }

 private:
  static std::string Convert(std::string text) { return text; }
};

// NOLINTEND(google-explicit-constructor,bugprone-forwarding-reference-overload)

}  // namespace quorate
