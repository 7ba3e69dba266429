// Finds the changes of a narrow key range in a ChangeLog with a few dozen binary searches. A
// watcher that is far behind therefore does not examine the changes of all other keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "raft/types.h"
#include "storage/state/watch/change_log.h"

namespace quorate::storage {

class PageBuilder;

// A run is an aligned group of full blocks. It is sorted by key when a watcher first needs it,
// which takes four bytes per change. Writes pay nothing. Not thread-safe.
class ChangeIndex {
 public:
  // Offers the changes in (after, through] to `builder` until its page ends, but may leave out
  // those outside its range. Returns false if a part of the index range has been compacted.
  bool Offer(const ChangeLog& log, raft::Index after, raft::Index through, PageBuilder& builder);

 private:
  using BlockPtr = std::shared_ptr<const ChangeLog::Block>;
  // The block within a run, and the offset within that block. The order is that of the log.
  using Place = std::uint32_t;
  struct Run {
    std::vector<std::weak_ptr<const ChangeLog::Block>> blocks;
    std::vector<Place> by_key;
  };

  static std::size_t RunLengthAt(const ChangeLog& log, raft::Index after, std::uint64_t number);
  static KeyChange ReadAt(const std::vector<BlockPtr>& blocks, Place place);
  static Run Sort(const std::vector<BlockPtr>& blocks);
  static std::vector<Place> Search(const Run& run, const std::vector<BlockPtr>& blocks,
                                   const PageBuilder& builder);
  const Run* Load(const ChangeLog& log, std::size_t length, std::vector<BlockPtr>& blocks,
                  PageBuilder& builder);

  std::map<std::pair<std::uint64_t, std::size_t>, Run> runs_;  // by first block and length
};

}  // namespace quorate::storage
