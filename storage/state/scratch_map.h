// An ordered map for the short-lived data of one command.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <memory_resource>
#include <string>
#include <string_view>

namespace quorate::storage {

// A map from names to values whose nodes and names need no heap allocation while they are few.
// Not thread-safe.
template <typename Value>
class ScratchMap {
 public:
  Value& operator[](std::string_view name) {
    const auto next = map_.lower_bound(name);
    if (next != map_.end() && next->first == name) return next->second;
    return map_.emplace_hint(next, name, Value())->second;
  }
  // Returns null if the name is absent.
  const Value* Find(std::string_view name) const {
    const auto found = map_.find(name);
    return found == map_.end() ? nullptr : &found->second;
  }
  void Clear() {
    if (map_.empty()) return;
    map_.clear();
    memory_.release();
  }

  // In order of the names.
  auto begin() const { return map_.begin(); }
  auto end() const { return map_.end(); }
  auto begin() { return map_.begin(); }
  auto end() { return map_.end(); }

 private:
  std::array<std::byte, 2048> first_block_;
  std::pmr::monotonic_buffer_resource memory_{first_block_.data(), first_block_.size()};
  std::pmr::map<std::pmr::string, Value, std::less<>> map_{&memory_};
};

}  // namespace quorate::storage
