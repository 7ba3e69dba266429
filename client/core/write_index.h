// Finds the earlier unfinished writes whose scope overlaps that of a write.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "client/call/call.h"
#include "client/call/write_scope.h"

namespace quorate::internal {

// Writes are identified and ordered by Call::serial. Used only on the client's loop.
class WriteIndex {
 public:
  struct Entry {
    Call* call = nullptr;  // null for a RangeHold, whose entry also serves its steps
    WriteScope scope{};
    std::vector<std::uint64_t> waiters{};  // the later writes that have begun to wait for it
  };
  using Predicate = std::function<bool(const Call* earlier)>;

  bool empty() const { return entries_.empty(); }
  Entry* Find(std::uint64_t serial);
  // Does nothing if the call has an entry.
  void Add(Call& call);
  // The serial must have an entry.
  void Erase(std::uint64_t serial);
  // Returns an earlier overlapping entry whose call matches, or null. Of the entries with one name,
  // it tests only the latest, which has itself waited for the others.
  Entry* FindEarlier(std::uint64_t serial, const Predicate& matches);
  // Returns the serials of all RangeHolds.
  std::vector<std::uint64_t> Holds() const;

 private:
  std::map<std::uint64_t, Entry> entries_;
  std::set<std::pair<std::string_view, std::uint64_t>> names_;  // The views point into `entries_`.
  std::map<std::uint64_t, Entry*, std::greater<>> with_spans_;  // the latest first
};

}  // namespace quorate::internal
