// The settings and the size of the history (history/history.h).
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "raft/types.h"

namespace quorate::storage {

struct HistoryStatus {
  bool enabled = false;
  std::string prefix{};
  // The lowest index that can be read, or 0 if history was never on. The changes of this index and
  // of all later ones are stored.
  raft::Index floor = 0;
  std::uint64_t retention_us = 0;  // 0: no time limit
  std::uint64_t max_bytes = 0;     // 0: no size limit
  std::uint64_t changes = 0;       // stored, including those below the floor that await removal
  std::uint64_t bytes = 0;         // of the rows of those changes, before compression
  raft::Index removed_below = 0;   // all changes below this index have been removed
  // History that was converted from etcd ends at `imported_through`, and continues at `resumed_at`,
  // which is 0 until the first entry is applied. etcd may have used the indexes between them for
  // writes that were not converted, so those count as compacted.
  raft::Index imported_through = 0;
  raft::Index resumed_at = 0;

  bool awaits_first_entry() const { return imported_through != 0 && resumed_at == 0; }
  // The floor that applies to a read as of `index`, or to a watch after it.
  raft::Index FloorFor(raft::Index index) const {
    return index > imported_through ? std::max(floor, resumed_at) : floor;
  }

  bool Covers(std::string_view key) const { return enabled && key.starts_with(prefix); }
  // True if every key of [first, last) has history. An empty `last` means no upper bound.
  bool Covers(std::string_view first, std::string_view last) const {
    if (!Covers(first)) return false;
    const std::size_t raised = prefix.find_last_not_of('\xff');
    if (raised == std::string::npos) return true;  // no higher key lacks the prefix
    std::string end = prefix.substr(0, raised + 1);
    end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
    return !last.empty() && last <= end;
  }

  friend bool operator==(const HistoryStatus&, const HistoryStatus&) = default;
};

}  // namespace quorate::storage
