// Finds the earlier unfinished writes whose scope overlaps that of a write.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string_view>

#include "client/call/call.h"
#include "client/call/write_scope.h"

namespace quorate::internal {

// Writes are identified and ordered by Call::serial. Used only on the client's loop.
class WriteIndex {
 public:
  struct Entry {
    WriteScope scope{};
    Call* call = nullptr;  // null between two steps of a RangeHold, which all share one entry
    bool is_hold = false;
    std::set<std::uint64_t> waiters{};  // the later writes that have begun to wait for it
  };
  using Predicate = std::function<bool(const Entry& earlier)>;

  bool empty() const { return entries_.empty(); }
  std::size_t size() const { return entries_.size(); }
  Entry* Find(std::uint64_t serial);
  // The serial must be new for Add(), and must have an entry for Erase().
  Entry& Add(std::uint64_t serial, WriteScope scope);
  void Erase(std::uint64_t serial);
  // Returns an earlier overlapping entry that matches, or null. Of the entries with one span, it
  // tests only the latest, which has itself waited for the others.
  Entry* FindEarlier(std::uint64_t serial, const Predicate& matches);

 private:
  // A span, with the common prefix of its bounds. The views point into `entries_`.
  struct Item {
    std::string_view stem{};
    std::string_view first{};
    std::string_view last{};
    std::uint64_t serial = 0;

    std::strong_ordering operator<=>(const Item&) const = default;
  };

  static Item ItemOf(const WriteScope::Span& span, std::uint64_t serial);
  Entry* FindOverlap(const Item& own, const Predicate& matches);

  std::map<std::uint64_t, Entry> entries_;
  std::set<Item> items_;
};

}  // namespace quorate::internal
