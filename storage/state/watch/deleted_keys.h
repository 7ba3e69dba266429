// Finds the keys that have been deleted since an index, so that a scan as of that index need not
// search the past rows for them. Commands must not use it, because the ChangeLog differs between
// replicas.
#pragma once

#include <cstddef>
#include <optional>
#include <queue>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/types.h"
#include "storage/state/watch/change_index.h"
#include "storage/state/watch/change_log.h"

namespace quorate::storage {

// The keys of a ChangeRange that existed at `after`, and that its entries have deleted. A few other
// keys of the range may be among them. The log must outlive this object.
class DeletedKeys {
 public:
  DeletedKeys(std::vector<ChangeIndex::Slice> deletions, const ChangeRange& range, KeyOrder order);

  // Returns the first one after a bound (key_order.h), which must not move back between calls.
  std::optional<std::string_view> FirstFrom(std::string_view start);
  std::size_t examined() const { return examined_; }

 private:
  // The first key of a slice, and the number of that slice.
  using Head = std::pair<std::string_view, std::size_t>;
  struct Follows {
    KeyOrder order;

    bool operator()(const Head& a, const Head& b) const { return order.Precedes(b.first, a.first); }
  };

  bool EndsKeyOfThePast(const KeyChange& deletion) const;
  // Skips the deletions at the start of a slice that do not matter, and adds it to the heap.
  void Enqueue(std::size_t slice);

  std::vector<ChangeIndex::Slice> slices_;
  // Has one entry for each slice that is not empty.
  std::priority_queue<Head, std::vector<Head>, Follows> heap_;
  KeyOrder order_;
  raft::Index after_;
  raft::Index through_;
  std::size_t examined_ = 0;
};

// For one thread, and for any number of logs.
class DeletionIndex {
 public:
  DeletionIndex();

  // Returns nullopt if the keys are unknown, or cannot be found cheaply yet.
  std::optional<DeletedKeys> Find(const ChangeLog& log, const ChangeRange& range,
                                  KeyOrder order = kAscending);
  std::size_t TakeExamined() { return index_.TakeExamined(); }

 private:
  ChangeIndex index_;
};

}  // namespace quorate::storage
