#include "storage/state/watch/change_summary.h"

#include <endian.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <iterator>
#include <utility>

namespace quorate::storage {
namespace {

std::size_t SharedPrefixBytes(std::string_view a, std::string_view b) {
  return static_cast<std::size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
}

// Merges each span of a sorted list into its predecessor if `joins(predecessor, its number)`.
template <typename Joins>
void JoinSpans(std::vector<ChangedSpan>& spans, Joins joins) {
  std::size_t kept = 0;
  for (std::size_t i = 1; i < spans.size(); ++i) {
    if (joins(spans[kept], i)) {
      if (spans[kept].last < spans[i].last) spans[kept].last = std::move(spans[i].last);
      spans[kept].index = std::max(spans[kept].index, spans[i].index);
    } else if (++kept != i) {
      spans[kept] = std::move(spans[i]);
    }
  }
  spans.resize(kept + 1);
}

// Chooses up to `count` of the disjoint sorted spans that stay apart from their predecessors. It
// splits the list where its keys first differ, and then each part in the same way, breadth first.
std::vector<bool> ChooseGaps(const std::vector<ChangedSpan>& spans, std::size_t count) {
  std::vector<std::size_t> shared(spans.size());
  for (std::size_t i = 1; i < spans.size(); ++i) {
    shared[i] = SharedPrefixBytes(spans[i - 1].last, spans[i].first);
  }
  std::vector<bool> chosen(spans.size());
  std::deque<std::pair<std::size_t, std::size_t>> parts{{0, spans.size()}};
  for (; !parts.empty() && count > 0; parts.pop_front()) {
    const auto [begin, end] = parts.front();
    std::size_t fewest = ChangeSummary::kKeyBytes;
    for (std::size_t i = begin + 1; i < end; ++i) fewest = std::min(fewest, shared[i]);
    std::size_t part = begin;
    for (std::size_t i = begin + 1; i < end && count > 0; ++i) {
      if (shared[i] != fewest) continue;
      chosen[i] = true;
      --count;
      parts.emplace_back(std::exchange(part, i), i);
    }
    if (part != begin) parts.emplace_back(part, end);
  }
  return chosen;
}

}  // namespace

ChangeSummary::SpanIndex::SpanIndex(const std::vector<ChangedSpan>& spans)
    : prefix_(spans.front().first, 0, SharedPrefixBytes(spans.front().first, spans.back().last)) {
  for (const ChangedSpan& span : spans) {
    firsts_.push_back(NumberOf(span.first));
    lasts_.push_back(NumberOf(span.last));
  }
}

ChangeSummary::SpanIndex::Number ChangeSummary::SpanIndex::NumberOf(std::string_view key) const {
  std::array<std::uint64_t, 2> words{};
  key.copy(reinterpret_cast<char*>(words.data()), sizeof(words), prefix_.size());
  return Number{be64toh(words[0])} << 64 | be64toh(words[1]);
}

// The search has no branch that random keys would make unpredictable.
std::optional<std::size_t> ChangeSummary::SpanIndex::Find(std::string_view key) const {
  if (firsts_.empty() || !key.starts_with(prefix_)) return std::nullopt;
  const Number number = NumberOf(key);
  std::size_t at = 0;
  for (std::size_t count = firsts_.size(); count > 1; count -= count / 2) {
    at += static_cast<std::size_t>(firsts_[at + count / 2] < number) * (count / 2);
  }
  return firsts_[at] < number && number < lasts_[at] ? std::optional(at) : std::nullopt;
}

void ChangeSummary::Generation::Add(std::string_view first, std::string_view last,
                                    raft::Index index) {
  const auto covers = [&](std::size_t at) {
    return at < sorted && last <= spans[at].last && spans[at].first <= first;
  };
  const std::optional<std::size_t> found = first == last ? numbers.Find(first) : std::nullopt;
  recent = found.value_or(recent);
  bool covered = found || covers(recent);  // consecutive changes are often close together
  if (!covered) {
    const auto next =
        std::partition_point(spans.begin(), spans.begin() + static_cast<std::ptrdiff_t>(sorted),
                             [&](const ChangedSpan& span) { return span.last < last; });
    recent = static_cast<std::size_t>(next - spans.begin());
    covered = covers(recent);
  }
  if (covered) {
    spans[recent].index = std::max(spans[recent].index, index);
    return;
  }
  spans.push_back({std::string(first), std::string(last), index});
  if (spans.size() < kMaxSpans) return;
  std::ranges::sort(spans, {}, &ChangedSpan::first);
  JoinSpans(spans, [&](const ChangedSpan& before, std::size_t i) {
    return spans[i].first <= before.last;
  });
  const std::vector<bool> apart = ChooseGaps(spans, kMaxSpans / 2 - 1);
  JoinSpans(spans, [&](const ChangedSpan& /*before*/, std::size_t i) { return !apart[i]; });
  sorted = spans.size();
  numbers = SpanIndex(spans);
}

// The spans hold shortened keys, so `first` must be shortened too, and `last` must not be.
bool ChangeSummary::Generation::MayHaveChanged(std::string_view first, std::string_view last,
                                               raft::Index after) const {
  const std::string_view lowest = first.substr(0, kKeyBytes);
  return std::ranges::any_of(spans, [&](const ChangedSpan& span) {
    return span.index > after && span.last >= lowest && (last.empty() || span.first < last);
  });
}

std::vector<ChangedSpan> ChangeSummary::spans() const {
  std::vector<ChangedSpan> all = older_.spans;
  std::ranges::copy(newer_.spans, std::back_inserter(all));
  return all;
}

void ChangeSummary::Add(std::string_view first, std::string_view last, raft::Index index) {
  newer_.Add(first.substr(0, kKeyBytes), last.substr(0, kKeyBytes), index);
  if (++additions_ < kAdditionsPerGeneration) return;
  for (const ChangedSpan& span : newer_.spans) older_.Add(span.first, span.last, span.index);
  newer_ = {};
  additions_ = 0;
}

bool ChangeSummary::MayHaveChanged(std::string_view first, std::string_view last,
                                   raft::Index after) const {
  return after < start_ || newer_.MayHaveChanged(first, last, after) ||
         older_.MayHaveChanged(first, last, after);
}

}  // namespace quorate::storage
