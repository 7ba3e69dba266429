// The history as a full copy of every past state, without the product's code or its rows.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "client/proto/wire.pb.h"
#include "storage/state/state_machine.h"
#include "tests/property/model_record.h"

namespace quorate::property {

class HistoryModel {
 public:
  const storage::HistoryStatus& status() const { return status_; }
  bool Covers(const std::string& key) const {
    return status_.enabled && key.starts_with(status_.prefix);
  }
  // Returns `head` with the create_index and version that a write of the current entry gets.
  storage::RecordHead Counted(const std::string& key, storage::RecordHead head) const;

  // These two need an index at or above the floor. A past record has the last deadline that its
  // version had, because TTLs are not versioned.
  Keys AsOf(raft::Index index) const;
  bool ChangedSince(const wire::KeyRange& range, raft::Index index) const;

  // These two set `outcome`, `have` and `result` in `answer`.
  void Change(const wire::ChangeHistory& change, storage::Applied& answer);
  void Compact(const wire::CompactHistory& compact, storage::Applied& answer);
  void Maintain(std::uint64_t clock_us);
  // The first entry has a feature version with which history can begin at index 1.
  void BeginNewCluster() { always_empty_ = true; }
  // Call after each entry with the keys that it left.
  void EndEntry(raft::Index index, const Keys& keys);
  // A restore has replaced the keys outside of the log.
  void Restore(const Keys& keys);

 private:
  struct StoredChange {
    raft::Index index = 0;
    std::uint64_t bytes = 0;
  };
  // All changes below `index` were made by `clock_us`.
  struct Mark {
    raft::Index index = 0;
    std::uint64_t clock_us = 0;
  };

  const Keys& Last() const { return states_.rbegin()->second; }
  void RaiseFloor(raft::Index floor);

  storage::HistoryStatus status_;
  bool always_empty_ = false;
  std::map<raft::Index, Keys> states_{{0, {}}};  // from the floor on, or only the last one
  std::deque<StoredChange> changes_;
  raft::Index last_change_ = 0;
  std::deque<Mark> marks_;
  Mark newest_mark_;
};

}  // namespace quorate::property
