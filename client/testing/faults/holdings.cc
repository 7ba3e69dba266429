#include "client/testing/faults/holdings.h"

namespace quorate::testing::internal {

void Holdings::Observe(const std::string& name, const Holder& holder) {
  constexpr std::size_t kMaxEntries = 10'000;  // limits the memory of a long run
  const auto known = entries_.find(name);
  if (known == entries_.end()) {
    if (entries_.size() < kMaxEntries) entries_.emplace(name, Entry{{name}, holder});
    return;
  }
  if (!known->second.latest.EndsWith(holder)) ++known->second.holding.handovers;
  known->second.latest = holder;
}

void Holdings::OnPaused(const Holder& holder) {
  for (auto& [name, entry] : entries_) {
    if (entry.latest.EndsWith(holder)) entry.holding.was_paused = true;
  }
}

std::vector<Holding> Holdings::List() const {
  std::vector<Holding> holdings;
  holdings.reserve(entries_.size());
  for (const auto& [name, entry] : entries_) holdings.push_back(entry.holding);
  return holdings;
}

}  // namespace quorate::testing::internal
