#include "client/core/write_index.h"

#include <string>

namespace quorate::internal {

WriteIndex::Entry* WriteIndex::Find(std::uint64_t serial) {
  const auto found = entries_.find(serial);
  return found == entries_.end() ? nullptr : &found->second;
}

void WriteIndex::Add(Call& call) {
  const auto [place, added] = entries_.try_emplace(call.serial);
  if (!added) return;
  Entry& entry = place->second;
  entry.call = call.hold() == nullptr ? &call : nullptr;
  entry.scope = ScopeOf(call);
  for (const std::string& name : entry.scope.names) names_.emplace(name, call.serial);
  if (!entry.scope.spans.empty()) with_spans_.emplace(call.serial, &entry);
}

void WriteIndex::Erase(std::uint64_t serial) {
  for (const std::string& name : entries_.at(serial).scope.names) {
    names_.erase({std::string_view(name), serial});
  }
  with_spans_.erase(serial);
  entries_.erase(serial);
}

WriteIndex::Entry* WriteIndex::FindEarlier(std::uint64_t serial, const Predicate& matches) {
  const Entry* const own = Find(serial);
  if (own == nullptr) return nullptr;
  for (const std::string_view name : own->scope.names) {
    auto before = names_.lower_bound({name, serial});
    if (before == names_.begin() || (--before)->first != name) continue;
    if (Entry* entry = Find(before->second); matches(entry->call)) return entry;
  }
  for (const WriteScope::Span& span : own->scope.spans) {
    auto inside = names_.lower_bound({std::string_view(span.first), std::uint64_t{0}});
    for (; inside != names_.end() && inside->first < span.last; ++inside) {
      if (inside->second >= serial) continue;
      if (Entry* entry = Find(inside->second); matches(entry->call)) return entry;
    }
  }
  for (auto earlier = with_spans_.upper_bound(serial); earlier != with_spans_.end(); ++earlier) {
    Entry* const entry = earlier->second;
    if (SpansOverlap(entry->scope, own->scope) && matches(entry->call)) return entry;
  }
  return nullptr;
}

std::vector<std::uint64_t> WriteIndex::Holds() const {
  std::vector<std::uint64_t> holds;
  for (const auto& [serial, entry] : entries_) {
    if (entry.call == nullptr) holds.push_back(serial);
  }
  return holds;
}

}  // namespace quorate::internal
