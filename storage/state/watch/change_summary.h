// Where and when keys have changed, in a small fixed amount of memory. It lets a watch of a quiet
// range pass over changes that the ChangeLog has forgotten. It may report a change that did not
// happen, but never misses one. Not thread-safe.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/types.h"

namespace quorate::storage {

// Keys from `first` to `last`, both inclusive, may have changed at `index` or before it.
struct ChangedSpan {
  std::string first;
  std::string last;
  raft::Index index = 0;
};

class ChangeSummary {
 public:
  // A generation with this many spans merges them into half as many. It keeps the gaps between
  // groups of keys that branch off nearest to the root of the key tree.
  static constexpr std::size_t kMaxSpans = 1'024;
  // Keys that agree in this many bytes are not told apart.
  static constexpr std::size_t kKeyBytes = 128;
  // Merged spans never split, so a new generation starts after this many calls of Add().
  static constexpr std::size_t kAdditionsPerGeneration = std::size_t{1} << 20;

  // Nothing is known about the changes up to `start`.
  explicit ChangeSummary(raft::Index start) : start_(start) {}

  raft::Index start() const { return start_; }
  // The spans may overlap.
  std::vector<ChangedSpan> spans() const;

  void Add(std::string_view first, std::string_view last, raft::Index index);
  // False if no key in [first, last) has changed after `after`. An empty `last` means no bound.
  bool MayHaveChanged(std::string_view first, std::string_view last, raft::Index after) const;

 private:
  // Finds most keys among disjoint sorted spans without comparing strings. It holds the 16 bytes of
  // each bound that follow their common prefix, as numbers.
  class SpanIndex {
   public:
    SpanIndex() = default;
    explicit SpanIndex(const std::vector<ChangedSpan>& spans);
    // Returns a span that certainly contains the key.
    std::optional<std::size_t> Find(std::string_view key) const;

   private:
    __extension__ using Number = unsigned __int128;

    Number NumberOf(std::string_view key) const;

    std::string prefix_;
    std::vector<Number> firsts_;
    std::vector<Number> lasts_;
  };

  struct Generation {
    void Add(std::string_view first, std::string_view last, raft::Index index);
    bool MayHaveChanged(std::string_view first, std::string_view last, raft::Index after) const;

    std::vector<ChangedSpan> spans;
    std::size_t sorted = 0;  // the first spans are in order and disjoint
    std::size_t recent = 0;  // the result of the last search among them
    SpanIndex numbers;       // of the sorted spans
  };

  raft::Index start_;
  Generation older_;
  Generation newer_;
  std::size_t additions_ = 0;  // to `newer_`
};

}  // namespace quorate::storage
