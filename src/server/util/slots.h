// A table whose entries are named by tickets that are never reused: a slot's number and its
// generation.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

namespace quorate::server {

// A ticket is never 0.
template <typename T>
class Slots {
 public:
  using Ticket = std::uint64_t;

  std::pair<Ticket, T*> Add() {
    if (free_.empty()) {
      free_.push_back(static_cast<std::uint32_t>(slots_.size()));
      slots_.emplace_back().generation = first_generation_;
    }
    const std::uint32_t number = free_.back();
    free_.pop_back();
    Slot& slot = slots_[number];
    return {Name(slot.generation, number), &slot.value.emplace()};
  }

  // Null if the ticket's entry has been freed.
  T* Find(Ticket ticket) {
    const auto number = static_cast<std::uint32_t>(ticket);
    if (number >= slots_.size()) return nullptr;
    Slot& slot = slots_[number];
    return slot.value && Name(slot.generation, number) == ticket ? &*slot.value : nullptr;
  }

  void Free(Ticket ticket) {
    if (Find(ticket) == nullptr) return;
    const auto number = static_cast<std::uint32_t>(ticket);
    ++slots_[number].generation;
    free_.push_back(number);
    slots_[number].value.reset();
  }

  // Frees the unused slots at the end, if many are unused. New entries then take the lowest slots.
  void Shrink() {
    if (free_.size() < kKeptSlots) return;
    for (; slots_.size() > kKeptSlots / 2 && !slots_.back().value; slots_.pop_back()) {
      first_generation_ = std::max(first_generation_, slots_.back().generation);
    }
    slots_.shrink_to_fit();
    std::erase_if(free_, [this](std::uint32_t number) { return number >= slots_.size(); });
    std::ranges::sort(free_, std::greater());
  }

  std::size_t size() const { return slots_.size() - free_.size(); }

  // `visit(ticket, value)`; it may free the entry it is given, and add none.
  template <typename Visit>
  void ForEach(Visit visit) {
    for (std::uint32_t number = 0; number < slots_.size(); ++number) {
      Slot& slot = slots_[number];
      if (slot.value) visit(Name(slot.generation, number), *slot.value);
    }
  }

 private:
  static constexpr std::size_t kKeptSlots = 4096;

  struct Slot {
    std::optional<T> value;  // nothing: it is free
    std::uint32_t generation = 1;
  };

  static Ticket Name(std::uint32_t generation, std::uint32_t number) {
    return std::uint64_t{generation} << 32 | number;
  }

  std::vector<Slot> slots_;
  std::vector<std::uint32_t> free_;
  std::uint32_t first_generation_ = 1;  // of a new slot: above those of all tickets of freed ones
};

}  // namespace quorate::server
