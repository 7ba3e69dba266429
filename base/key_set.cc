#include "base/key_set.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate {

KeySet::KeySet(std::vector<Span> spans, bool join) {
  std::ranges::sort(spans, {}, &Span::first);
  for (Span& span : spans) {
    if (!span.EndsAfter(span.first)) continue;
    const bool continues = !spans_.empty() && (spans_.back().EndsAfter(span.first) ||
                                               (join && spans_.back().last == span.first));
    if (!continues) {
      spans_.push_back(std::move(span));
    } else if (!spans_.back().last.empty() && span.EndsAfter(spans_.back().last)) {
      spans_.back().last = std::move(span.last);
    }
  }
}

const KeySet::Span* KeySet::Find(std::string_view key) const {
  const auto above =
      std::ranges::partition_point(spans_, [key](const Span& span) { return span.first <= key; });
  if (above == spans_.begin() || !std::prev(above)->EndsAfter(key)) return nullptr;
  return &*std::prev(above);
}

const KeySet::Span* KeySet::FindFrom(std::string_view key) const {
  const auto found = std::ranges::partition_point(
      spans_, [key](const Span& span) { return !span.EndsAfter(key); });
  return found == spans_.end() ? nullptr : &*found;
}

bool KeySet::Contains(std::string_view first, std::string_view last) const {
  const Span* const span = Find(first);
  return span != nullptr && (span->last.empty() || (!last.empty() && last <= span->last));
}

bool KeySet::Contains(const KeySet& other) const {
  return std::ranges::all_of(other.spans_,
                             [this](const Span& span) { return Contains(span.first, span.last); });
}

bool KeySet::Overlaps(const KeySet& other) const {
  if (other.spans_.size() < spans_.size()) return other.Overlaps(*this);
  return std::ranges::any_of(spans_, [&other](const Span& span) {
    const Span* const next = other.FindFrom(span.first);
    return next != nullptr && span.EndsAfter(next->first);
  });
}

}  // namespace quorate
