// A share of a counter, such as the bytes that one request holds.
#pragma once

#include <cstddef>
#include <utility>

namespace quorate::server {

// Adds an amount to a total until it is destroyed. A copy adds the amount again. The total must
// outlive it.
template <typename Total>
class BasicScopedCount {
 public:
  BasicScopedCount() = default;
  explicit BasicScopedCount(Total& total, std::size_t amount = 1)
      : total_(&total), amount_(amount) {
    total += amount;
  }
  BasicScopedCount(const BasicScopedCount& other) : total_(other.total_), amount_(other.amount_) {
    if (total_ != nullptr) *total_ += amount_;
  }
  BasicScopedCount(BasicScopedCount&& other) noexcept
      : total_(std::exchange(other.total_, nullptr)), amount_(other.amount_) {}
  BasicScopedCount& operator=(BasicScopedCount other) noexcept {
    std::swap(total_, other.total_);
    std::swap(amount_, other.amount_);
    return *this;
  }
  ~BasicScopedCount() {
    if (total_ != nullptr) *total_ -= amount_;
  }

 private:
  Total* total_ = nullptr;
  std::size_t amount_ = 0;
};

using ScopedCount = BasicScopedCount<std::size_t>;

}  // namespace quorate::server
