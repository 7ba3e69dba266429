// Compares the counts of a RangeCounter with the model, while the state changes.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <string>

#include "storage/state/watch/range_counter.h"
#include "tests/property/history_checks.h"

namespace quorate::property {

// So small that the model's few keys fill several segments, and that counts need several calls.
inline constexpr storage::RangeCounter::Limits kTinyCounter{
    .memory_bytes = 32 << 10, .segment_keys = 3, .read_bytes = 4 << 10, .changes = 64};

inline void CheckCount(const storage::StateMachine& state, const Timeline& timeline,
                       storage::RangeCounter& counter, std::mt19937_64& random) {
  const auto view = state.View();
  const raft::Index at = view->at().index;
  const raft::Index as_of = at <= 20 || random() % 2 == 0 ? at : at - random() % 20;
  const auto bound = [&] { return random() % 3 == 0 ? "" : "k" + std::to_string(random() % 24); };
  const std::string first = bound();
  const std::string last = bound();
  std::uint64_t count = 0;
  storage::Work work;
  for (std::optional<std::string> next = first; next;) {
    const auto counted = counter.Count({*view, state.changes(), at, as_of, *next, last}, work);
    if (!counted && counted.error().code == storage::ErrorCode::kExpired) return;
    ASSERT_TRUE(counted) << counted.error().message;
    const std::optional<storage::RangeCounter::Part>& part = *counted;
    ASSERT_TRUE(part || as_of != at);
    if (!part) return;
    count += part->count;
    next = part->resume;
  }
  const auto in_range = [&](const auto& key) {
    return key.first >= first && (last.empty() || key.first < last);
  };
  ASSERT_EQ(count,
            static_cast<std::uint64_t>(std::ranges::count_if(timeline.steps[as_of].keys, in_range)))
      << "count differs from the model at index " << as_of << ", from " << first << " to " << last;
}

}  // namespace quorate::property
