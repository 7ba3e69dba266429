// A number that the threads of a port count together, such as that of its streams.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>

namespace quorate::gateway {

// Each thread has a copy, which must be made while the count is zero. Copies share their total.
class PortCount {
 public:
  // The other threads see this one's count only in multiples of `step`, so most changes touch no
  // shared memory. Their totals may then be too low, but never too high.
  void SetStep(std::size_t step) { step_ = step; }

  void operator+=(std::size_t amount) { Set(own_ + amount); }
  void operator-=(std::size_t amount) { Set(own_ - amount); }

  std::size_t own() const { return own_; }
  std::size_t total() const { return total_->load(std::memory_order_relaxed) + own_ - published_; }

 private:
  void Set(std::size_t own) {
    own_ = own;
    if (own >= published_ && own - published_ < step_) return;
    const std::size_t rounded = own - (own % step_);
    total_->fetch_add(rounded - published_, std::memory_order_relaxed);  // may wrap around
    published_ = rounded;
  }

  std::shared_ptr<std::atomic<std::size_t>> total_ = std::make_shared<std::atomic<std::size_t>>(0);
  std::size_t step_ = 1;
  std::size_t own_ = 0;
  std::size_t published_ = 0;  // the part of `own_` that `total_` includes
};

}  // namespace quorate::gateway
