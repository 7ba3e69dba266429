// The type in which calls take a list of keys.
#pragma once

#include <concepts>
#include <initializer_list>
#include <iterator>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate {

namespace internal {

template <typename Keys>
concept RangeOfStrings = requires(Keys& keys) {
  std::ranges::end(keys);
  std::string_view(*std::ranges::begin(keys));
};

}  // namespace internal

// Copies the keys from a braced list, or from any range of strings, such as a std::set, an array of
// std::string_view or a view.
class KeysArg {
 public:
  // NOLINTBEGIN(google-explicit-constructor,bugprone-forwarding-reference-overload): they convert
  KeysArg() = default;
  KeysArg(std::vector<std::string> keys) : keys_(std::move(keys)) {}
  KeysArg(std::initializer_list<std::string> keys) : keys_(keys) {}
  // As a template, it loses to the previous constructor where both fit.
  template <typename = void>
  KeysArg(std::initializer_list<std::string_view> keys) : keys_(keys.begin(), keys.end()) {}
  template <std::input_iterator Iterator>
  KeysArg(Iterator first, Iterator last) : keys_(first, last) {}
  template <internal::RangeOfStrings Keys>
    requires(!std::same_as<std::remove_cvref_t<Keys>, std::vector<std::string>>)
  KeysArg(Keys&& keys) {
    for (auto&& key : keys) keys_.emplace_back(std::string_view(key));
  }
  // NOLINTEND(google-explicit-constructor,bugprone-forwarding-reference-overload)

  const std::vector<std::string>& get() const { return keys_; }
  std::vector<std::string> Take() && { return std::move(keys_); }

 private:
  std::vector<std::string> keys_;
};

}  // namespace quorate
