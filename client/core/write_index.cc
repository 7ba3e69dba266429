#include "client/core/write_index.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

namespace quorate::internal {

namespace {

std::string_view StemOf(std::string_view one, std::string_view other) {
  return {one.begin(), std::ranges::mismatch(one, other).in1};
}

}  // namespace

WriteIndex::Item WriteIndex::ItemOf(const WriteScope::Span& span, std::uint64_t serial) {
  return {StemOf(span.first, span.last), span.first, span.last, serial};
}

WriteIndex::Entry* WriteIndex::Find(std::uint64_t serial) {
  const auto found = entries_.find(serial);
  return found == entries_.end() ? nullptr : &found->second;
}

WriteIndex::Entry& WriteIndex::Add(std::uint64_t serial, WriteScope scope) {
  Entry& entry = entries_.try_emplace(serial, Entry{.scope = std::move(scope)}).first->second;
  for (const WriteScope::Span& span : entry.scope.spans) items_.insert(ItemOf(span, serial));
  return entry;
}

void WriteIndex::Erase(std::uint64_t serial) {
  const WriteScope& scope = entries_.at(serial).scope;
  for (const WriteScope::Span& span : scope.spans) items_.erase(ItemOf(span, serial));
  entries_.erase(serial);
}

WriteIndex::Entry* WriteIndex::FindEarlier(std::uint64_t serial, const Predicate& matches) {
  const Entry* const own = Find(serial);
  if (own == nullptr) return nullptr;
  for (const WriteScope::Span& span : own->scope.spans) {
    if (Entry* const earlier = FindOverlap(ItemOf(span, serial), matches)) return earlier;
  }
  return nullptr;
}

// The stem of an overlapping span lies within `own`, or is a prefix of its start. The search goes
// down through those stems, and skips all others.
WriteIndex::Entry* WriteIndex::FindOverlap(const Item& own, const Predicate& matches) {
  auto end = items_.lower_bound(Item{.stem = own.last});
  while (end != items_.begin()) {
    const Item& item = *std::prev(end);
    if (item.stem < own.first && !own.first.starts_with(item.stem)) {
      const std::string after_prefix = std::string(StemOf(item.stem, own.first)) + '\0';
      end = items_.lower_bound(Item{.stem = after_prefix});
    } else if (item.serial >= own.serial) {
      end = items_.lower_bound(Item{item.stem, item.first, item.last, own.serial});
    } else {
      Entry& entry = entries_.at(item.serial);
      if (item.first < own.last && own.first < item.last && matches(entry)) return &entry;
      end = items_.lower_bound(Item{item.stem, item.first, item.last, 0});
    }
  }
  return nullptr;
}

}  // namespace quorate::internal
