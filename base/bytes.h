// An immutable, reference-counted byte string. It carries a client's command from the socket to the
// state machine.
#pragma once

#include <atomic>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace quorate {

// Copies of the object share the data, and only Copy() duplicates it. One allocation holds the
// reference count and the data. As with std::shared_ptr, different objects that share data may be
// used from different threads.
class Bytes {
 public:
  Bytes() = default;
  static Bytes Copy(std::string_view data);
  static Bytes Concatenate(std::string_view head, std::string_view tail);

  Bytes(const Bytes& other) : block_(other.block_), view_(other.view_) { Acquire(); }
  Bytes(Bytes&& other) noexcept
      : block_(std::exchange(other.block_, nullptr)), view_(std::exchange(other.view_, {})) {}
  Bytes& operator=(Bytes other) noexcept {
    std::swap(block_, other.block_);
    std::swap(view_, other.view_);
    return *this;
  }
  ~Bytes() {
    if (block_ != nullptr) Release();
  }

  // Returns a slice. `part` must lie within view(). The slice keeps the whole allocation alive, so
  // use it only for slices that are released at about the same time.
  Bytes Share(std::string_view part) const {
    Bytes shared = *this;
    shared.view_ = part;
    return shared;
  }

  std::string_view view() const { return view_; }
  std::size_t size() const { return view_.size(); }
  bool empty() const { return size() == 0; }
  friend bool operator==(const Bytes& a, const Bytes& b) { return a.view() == b.view(); }

 private:
  struct Block {
    std::atomic<std::size_t> references;  // The data follows this header.
  };

  void Acquire() const {
    if (block_ != nullptr) block_->references.fetch_add(1, std::memory_order_relaxed);
  }
  void Release();

  Block* block_ = nullptr;
  std::string_view view_;
};

// Returns the smallest key that is greater than all keys with this prefix, or an empty string if
// there is none.
std::string PrefixEnd(std::string_view prefix);

}  // namespace quorate
