// A set of keys, held as sorted and disjoint spans.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace quorate {

class KeySet {
 public:
  // The keys in [first, last). An empty `last` means no upper bound.
  struct Span {
    std::string first;
    std::string last;

    bool EndsAfter(std::string_view key) const { return last.empty() || key < last; }
  };

  // Spans that overlap become one. Those that only touch do so if `join` is true.
  KeySet(std::vector<Span> spans, bool join);
  static KeySet All() { return {std::vector<Span>(1), false}; }

  const std::vector<Span>& spans() const { return spans_; }
  bool empty() const { return spans_.empty(); }
  // Returns the span that contains the key, or null.
  const Span* Find(std::string_view key) const;
  // Returns the first span that ends after the key, or null.
  const Span* FindFrom(std::string_view key) const;
  // True if one span contains all of [first, last).
  bool Contains(std::string_view first, std::string_view last) const;
  bool Contains(const KeySet& other) const;
  bool Overlaps(const KeySet& other) const;

 private:
  std::vector<Span> spans_;
};

}  // namespace quorate
