#include "src/server/global/conflict_index.h"

#include <algorithm>

namespace quorate::server {

ConflictIndex::Group ConflictIndex::LastConflict(const Footprint& footprint) const {
  Group last = 0;
  for (const KeySet::Span& span : footprint.reads) last = std::max(last, writes_.LastIn(span));
  for (const KeySet::Span& span : footprint.writes) {
    last = std::max({last, writes_.LastIn(span), reads_.LastIn(span)});
  }
  return last;
}

void ConflictIndex::Add(const Footprint& footprint, Group group) {
  for (const KeySet::Span& span : footprint.reads) reads_.Add(span, group);
  for (const KeySet::Span& span : footprint.writes) writes_.Add(span, group);
}

void ConflictIndex::RemoveUpTo(Group group) {
  reads_.RemoveUpTo(group);
  writes_.RemoveUpTo(group);
}

ConflictIndex::Group ConflictIndex::Uses::LastIn(const KeySet::Span& span) const {
  // A range that overlaps more intervals gets the last group of all, which bounds its cost.
  constexpr int kMaxIntervals = 16;
  Group last = 0;
  auto next = by_end_.upper_bound(span.first);
  for (int seen = 0; next != by_end_.end() && next->second.first < span.last; ++next, ++seen) {
    if (seen == kMaxIntervals) return by_group_.rbegin()->first;
    last = std::max(last, next->second.group);
  }
  return last;
}

void ConflictIndex::Uses::Add(const KeySet::Span& span, Group group) {
  group = std::max(group, LastIn(span));
  SplitAt(span.first);
  SplitAt(span.last);
  auto next = by_end_.upper_bound(span.first);
  while (next != by_end_.end() && next->first <= span.last) next = Erase(next);
  Insert(span.first, span.last, group);
}

void ConflictIndex::Uses::RemoveUpTo(Group group) {
  while (!by_group_.empty() && by_group_.begin()->first <= group) {
    Erase(by_end_.find(by_group_.begin()->second));
  }
}

void ConflictIndex::Uses::Insert(std::string first, const std::string& last, Group group) {
  const auto added = by_end_.emplace(last, Interval{std::move(first), group}).first;
  by_group_.emplace(group, added->first);
}

ConflictIndex::Uses::ByEnd::iterator ConflictIndex::Uses::Erase(ByEnd::iterator interval) {
  by_group_.erase({interval->second.group, interval->first});
  return by_end_.erase(interval);
}

void ConflictIndex::Uses::SplitAt(const std::string& name) {
  const auto found = by_end_.upper_bound(name);
  if (found == by_end_.end() || found->second.first >= name) return;
  Insert(std::exchange(found->second.first, name), name, found->second.group);
}

}  // namespace quorate::server
