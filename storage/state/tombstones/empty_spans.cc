#include "storage/state/tombstones/empty_spans.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

namespace quorate::storage {

std::size_t EmptySpans::BytesOf(const Spans::value_type& span) {
  constexpr std::size_t kNodeBytes = 128;
  return kNodeBytes + span.first.size() + span.second.end.size();
}

double EmptySpans::WorthOf(const Spans::value_type& span) {
  return span.second.used_at +
         static_cast<double>(span.second.rows) / static_cast<double>(BytesOf(span));
}

EmptySpans::Spans::iterator EmptySpans::Find(std::string_view name) {
  const auto next = spans_.upper_bound(name);
  const bool found = next != spans_.begin() && name < std::prev(next)->second.end;
  return found ? std::prev(next) : spans_.end();
}

EmptySpans::Spans::iterator EmptySpans::Erase(Spans::iterator span) {
  bytes_ -= BytesOf(*span);
  return spans_.erase(span);
}

void EmptySpans::Add(std::string_view first, std::string_view end, std::uint64_t rows) {
  if (end <= first) return;
  auto next = spans_.lower_bound(first);
  while (next != spans_.end() && next->second.end <= end) next = Erase(next);
  const auto fits = [&rows](const Span& other) { return rows + other.rows <= kMaxRowsPerSpan; };
  auto merged = next;  // the new span replaces [merged, next)
  if (next != spans_.begin()) {
    const auto& [previous_first, previous] = *std::prev(next);
    if (previous.end == first && fits(previous)) {
      first = previous_first;
      rows += previous.rows;
      --merged;
    }
  }
  if (next != spans_.end() && next->first <= end) {
    end = next->first;
    if (fits(next->second)) {
      end = next->second.end;
      rows += next->second.rows;
      ++next;
    }
  }
  std::pair<std::string, Span> added(first, Span{std::string(end), rows, evicted_worth_});
  while (merged != next) merged = Erase(merged);
  bytes_ += BytesOf(*spans_.insert(next, std::move(added)));
  puts_at_last_use_ = puts_;
  if (bytes_ > kMaxBytes) Evict();
}

EmptySpans::Chain EmptySpans::Follow(std::string_view name, std::string_view last) {
  std::uint64_t rows = 0;
  for (auto span = Find(name); span != spans_.end() && span->first <= name; ++span) {
    puts_at_last_use_ = puts_;
    span->second.used_at = evicted_worth_;
    rows += span->second.rows;
    name = span->second.end;
    if (!last.empty() && name >= last) break;
  }
  return {std::string(name), rows};
}

// Unused spans are dropped once searching them has cost the puts as much as learning them again.
void EmptySpans::Invalidate(std::string_view name) {
  if (puts_ - puts_at_last_use_ > spans_.size() * kMaxRowsPerSpan) {
    spans_.clear();
    bytes_ = 0;
  } else if (name >= spans_.begin()->first && name < spans_.rbegin()->second.end) {
    if (const auto span = Find(name); span != spans_.end()) Erase(span);
  }
}

// The GreedyDual-Size policy: short runs and long names displace a full span only after they have
// filled the cache many times. Evicting an eighth at once pays for the search.
void EmptySpans::Evict() {
  std::vector<std::pair<double, Spans::iterator>> ranked;
  ranked.reserve(spans_.size());
  for (auto span = spans_.begin(); span != spans_.end(); ++span) {
    ranked.emplace_back(WorthOf(*span), span);
  }
  std::sort(ranked.begin(), ranked.end(),
            [](const auto& a, const auto& b) { return a.first < b.first; });
  for (const auto& [worth, span] : ranked) {
    if (bytes_ <= kMaxBytes - kMaxBytes / 8) break;
    evicted_worth_ = worth;
    Erase(span);
  }
}

}  // namespace quorate::storage
