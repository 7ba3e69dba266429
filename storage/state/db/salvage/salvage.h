// storage/state/db/salvage: reads the keys that a corrupt database still has.
//
// A cursor merges all tables, so it cannot pass a damaged block in any of them. Near such a block,
// the keys of each table (table_keys.h) and memtable are listed separately, and then looked up one
// by one. A lookup fails if the damaged block may hold a newer version, so no result is stale.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/key_set.h"
#include "base/result.h"
#include "storage/state/state_machine.h"

namespace quorate::storage {

struct SalvagedPage {
  // These bound the work for a page, and keep it within a frame.
  static constexpr std::size_t kMaxKeys = 1'024;
  static constexpr std::size_t kMaxBytes = 512 << 10;  // unless it has only one item
  static constexpr std::size_t kMaxLostRanges = 16;

  std::vector<StateView::Item> items;
  std::size_t bytes = 0;  // of the keys and values
  // Sorted and disjoint. Every missing key is in one of these, but they may contain items too.
  std::vector<KeySet::Span> lost;
  std::optional<std::string> next;  // where the next page starts, if there is one
};

// Reads the start of [first, last), where an empty `last` means no upper bound. `view` must belong
// to a database on RocksDB. It may wait for the disk, and fails only if the view has expired.
Result<SalvagedPage> SalvagePage(const StateView& view, std::string_view first,
                                 std::string_view last);

}  // namespace quorate::storage
