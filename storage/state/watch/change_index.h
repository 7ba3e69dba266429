// Finds the changes of a narrow key range in a ChangeLog with one search per block. A watcher that
// is far behind therefore does not examine the changes of all other keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <unordered_map>
#include <vector>

#include "raft/types.h"
#include "storage/state/watch/change_log.h"

namespace quorate::storage {

class PageBuilder;

// A full block is sorted when a watcher first needs it, which takes two bytes per change. Writes
// pay nothing. Not thread-safe.
class ChangeIndex {
 public:
  // Offers the changes in (after, through] to `builder` until its page ends, but may leave out
  // those outside its range. Returns false if a part of the index range has been compacted.
  bool Offer(const ChangeLog& log, raft::Index after, raft::Index through, PageBuilder& builder);

 private:
  using BlockPtr = std::shared_ptr<const ChangeLog::Block>;
  using Offsets = std::vector<std::uint16_t>;
  struct SortedBlock {
    std::weak_ptr<const ChangeLog::Block> block;
    Offsets by_key;
  };

  const Offsets& Sorted(const BlockPtr& block, PageBuilder& builder);
  const Offsets& Search(const BlockPtr& block, PageBuilder& builder);

  std::unordered_map<std::uint64_t, SortedBlock> sorted_;  // by the number of the block
  std::size_t size_after_sweep_ = 0;
  Offsets found_;  // the result of Search()
};

}  // namespace quorate::storage
