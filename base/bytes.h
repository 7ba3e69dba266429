// An immutable, reference-counted run of bytes: what a client's command is from the socket to the
// state machine.
#pragma once

#include <atomic>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace quorate {

// Copying shares the bytes; only Copy() copies them. One allocation holds the count and the data.
// Thread-safe in the way of std::shared_ptr: distinct objects that share bytes may be used from
// distinct threads.
class Bytes {
 public:
  Bytes() = default;
  static Bytes Copy(std::string_view data);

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

  // `part` lies in view(). It keeps all of these bytes alive: for those that go at about one time.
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
    std::atomic<std::size_t> references;  // the data follows
  };

  void Acquire() const {
    if (block_ != nullptr) block_->references.fetch_add(1, std::memory_order_relaxed);
  }
  void Release();

  Block* block_ = nullptr;
  std::string_view view_;
};

// The least key behind all that begin so; empty: there is none.
std::string PrefixEnd(std::string_view prefix);

}  // namespace quorate
