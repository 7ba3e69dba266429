// The type of the library's callbacks.
#pragma once

#include <concepts>
#include <cstddef>
#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

namespace quorate {

template <typename Signature>
class Callback;

// A std::function that also accepts move-only functions, such as a lambda that owns a unique_ptr or
// a promise. It stays copyable, and so do the options that contain it: the copies share a move-only
// function, and each has its own copy of any other.
//
// A container of move-only values claims to be copyable. Wrap a lambda that owns one in a
// std::move_only_function.
template <typename R, typename... Args>
class Callback<R(Args...)> : public std::function<R(Args...)> {
 public:
  // NOLINTBEGIN(google-explicit-constructor,bugprone-forwarding-reference-overload): constrained
  Callback() = default;
  Callback(std::nullptr_t /*none*/) {}
  template <typename Function, typename Stored = std::decay_t<Function>>
    requires(!std::same_as<Stored, Callback> && std::is_invocable_r_v<R, Stored&, Args...> &&
             std::is_constructible_v<Stored, Function>)
  Callback(Function&& function) : Base(MakeCopyable<Stored>(std::forward<Function>(function))) {}
  // NOLINTEND(google-explicit-constructor,bugprone-forwarding-reference-overload)

  // A std::function that is copied from an empty Callback is not empty itself, so a program may
  // call it. Without a result, that call does nothing.
  R operator()(Args... args) const {
    if constexpr (std::is_void_v<R>) {
      if (!*this) return;
    }
    return Base::operator()(std::forward<Args>(args)...);
  }

 private:
  using Base = std::function<R(Args...)>;

  template <typename Stored, typename Function>
  static Base MakeCopyable(Function&& function) {
    if constexpr (std::is_copy_constructible_v<Stored>) {
      return std::forward<Function>(function);
    } else {
      if constexpr (requires { function == nullptr; }) {
        if (function == nullptr) return {};  // an empty std::move_only_function
      }
      return [shared = std::make_shared<Stored>(std::forward<Function>(function))](Args... args) {
        return std::invoke_r<R>(*shared, std::forward<Args>(args)...);
      };
    }
  }
};

}  // namespace quorate
