// Compares the events of all keys, with or without history, between change logs.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>

#include "storage/state/watch/watch_page.h"
#include "tests/property/timeline.h"
#include "tests/support/parsed_pages.h"

namespace quorate::property {

// A hash of the events of one entry, with their previous values.
inline std::size_t HashEvents(const storage::ChangeLog& log, const storage::ReadableState& state,
                              raft::Index index) {
  const storage::WatchedRange all{"", "", true, storage::SkippedChanges()};
  wire::WatchPage page;
  EXPECT_TRUE(
      storage::FillDurablePage(log, state, all, index - 1, index, page, {.entry_bytes = 1 << 30}));
  return std::hash<std::string>()(page.SerializeAsString());
}

// Checks the last `count` entries, as far as the change log has them.
inline void CheckEvents(const storage::StateMachine& state, const Timeline& timeline,
                        raft::Index count) {
  const auto view = state.View();
  const raft::Index last = timeline.last();
  const raft::Index after =
      std::max(state.changes().compacted_through(), last - std::min(last, count));
  for (raft::Index index = after + 1; index <= last; ++index) {
    const std::size_t events = HashEvents(state.changes(), *view, index);
    if (index <= state.changes().compacted_through()) continue;  // by a load of previous values
    ASSERT_EQ(events, timeline.steps[index].events)
        << "the events differ from those without separate values at index " << index;
  }
}

}  // namespace quorate::property
