// Finds the last of a sequence of command groups that a further command must follow. The amortized
// cost of each span is a constant number of tree operations, however many commands there are.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "src/server/global/footprint.h"

namespace quorate::server {

class ConflictIndex {
 public:
  using Group = std::uint64_t;  // from 1

  // Returns 0 if there is none. With ranges, the group may be later than necessary.
  Group LastConflict(const Footprint& footprint) const;
  void Add(const Footprint& footprint, Group group);
  void RemoveUpTo(Group group);

 private:
  // Maps each name to the last group that uses it, as disjoint intervals.
  class Uses {
   public:
    Uses() = default;
    Uses(const Uses&) = delete;
    Uses& operator=(const Uses&) = delete;

    Group LastIn(const KeySet::Span& span) const;
    void Add(const KeySet::Span& span, Group group);
    void RemoveUpTo(Group group);

   private:
    struct Interval {
      std::string first;
      Group group = 0;
    };
    using ByEnd = std::map<std::string, Interval, std::less<>>;

    void Insert(std::string first, const std::string& last, Group group);
    ByEnd::iterator Erase(ByEnd::iterator interval);
    void SplitAt(const std::string& name);

    ByEnd by_end_;
    std::set<std::pair<Group, std::string_view>> by_group_;  // points to the keys of by_end_
  };

  Uses reads_;
  Uses writes_;
};

}  // namespace quorate::server
