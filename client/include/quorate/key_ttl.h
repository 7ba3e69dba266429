// The remaining TTL of a key that was read. It works like a std::optional of milliseconds, which is
// empty if the key has no TTL.
//
// In Client::Transact(), looking at it or at a copy makes the transaction conflict with a touch of
// that key. Only copying it does not.
#pragma once

#include <atomic>
#include <chrono>
#include <compare>
#include <concepts>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

namespace quorate {

namespace internal {
class TtlReads;
}

class KeyTtl {
 public:
  using value_type = std::chrono::milliseconds;

  KeyTtl() = default;
  // For the library. `deadline_us` is on the cluster clock, or 0 if the node did not report it.
  KeyTtl(value_type ttl, std::uint64_t deadline_us) : ttl_(ttl), deadline_us_(deadline_us) {}

  // NOLINTBEGIN(google-explicit-constructor): it stands in for a std::optional
  KeyTtl(std::nullopt_t /*none*/) {}
  KeyTtl(std::optional<value_type> ttl) : ttl_(ttl) {}
  template <typename Rep, typename Period>
    requires std::convertible_to<std::chrono::duration<Rep, Period>, value_type>
  KeyTtl(std::chrono::duration<Rep, Period> ttl) : ttl_(ttl) {}

  template <typename Rep, typename Period>
    requires std::convertible_to<value_type, std::chrono::duration<Rep, Period>>
  operator std::optional<std::chrono::duration<Rep, Period>>() const {
    return get();
  }
  // NOLINTEND(google-explicit-constructor)

  // For code that needs the std::optional itself.
  const std::optional<value_type>& get() const {
    if (used_) used_->store(true, std::memory_order_relaxed);
    return ttl_;
  }

  bool has_value() const { return get().has_value(); }
  explicit operator bool() const { return has_value(); }
  const value_type& operator*() const { return *get(); }
  const value_type* operator->() const { return &*get(); }
  const value_type& value() const { return get().value(); }
  template <typename Other = value_type>
  value_type value_or(Other&& other) const {
    return get().value_or(std::forward<Other>(other));
  }
  void reset() { *this = KeyTtl(); }

  template <typename Function>
  auto and_then(Function&& function) const {
    return get().and_then(std::forward<Function>(function));
  }
  template <typename Function>
  auto transform(Function&& function) const {
    return get().transform(std::forward<Function>(function));
  }
  template <typename Function>
  auto or_else(Function&& function) const {
    return get().or_else(std::forward<Function>(function));
  }

  friend bool operator==(const KeyTtl& a, const KeyTtl& b) { return a.get() == b.get(); }
  friend bool operator==(const KeyTtl& a, std::nullopt_t /*none*/) { return !a.has_value(); }
  friend bool operator==(const KeyTtl& a, const std::optional<value_type>& b) {
    return a.get() == b;
  }
  template <typename Rep, typename Period>
  friend bool operator==(const KeyTtl& a, std::chrono::duration<Rep, Period> b) {
    return a.get() == b;
  }

  friend std::strong_ordering operator<=>(const KeyTtl& a, const KeyTtl& b) {
    return a.get() <=> b.get();
  }
  friend std::strong_ordering operator<=>(const KeyTtl& a, const std::optional<value_type>& b) {
    return a.get() <=> b;
  }
  template <typename Rep, typename Period>
  friend auto operator<=>(const KeyTtl& a, std::chrono::duration<Rep, Period> b) {
    return a.get() <=> b;
  }

 private:
  friend class internal::TtlReads;

  std::optional<value_type> ttl_;
  std::uint64_t deadline_us_ = 0;
  std::shared_ptr<std::atomic<bool>> used_;  // null unless a transaction has read the key
};

}  // namespace quorate
