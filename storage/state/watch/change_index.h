// Finds the changes of a narrow key range in a ChangeLog with a few dozen binary searches. A
// reader that is far behind therefore does not examine the changes of all other keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/types.h"
#include "storage/state/key_order.h"
#include "storage/state/watch/change_log.h"

namespace quorate::storage {

class PageBuilder;

// The changes of the keys in [first, last), by the entries in (after, through]. An empty `last`
// means no upper bound.
struct ChangeRange {
  std::string_view first;
  std::string_view last;
  raft::Index after = 0;
  raft::Index through = 0;
};

// A run is an aligned group of full blocks. It is sorted by key when a reader first needs it,
// which takes four bytes per change. Writes pay nothing. Not thread-safe.
class ChangeIndex {
 public:
  // Returns nullopt if the weight is unknown.
  using Weigh = std::optional<int> (*)(const KeyChange& change);
  class Slice;

  ChangeIndex() = default;
  // The index leaves out the changes of weight 0, and needs four more bytes for each other one.
  // Offer() must not be used then.
  explicit ChangeIndex(Weigh weigh) : weigh_(weigh) {}

  // Offers the changes in (after, through] to `builder` until its page ends, but may leave out
  // those outside its range. Returns false if a part of the index range has been compacted.
  bool Offer(const ChangeLog& log, raft::Index after, raft::Index through, PageBuilder& builder);

  // Returns slices that are not empty, and together hold the changes of `range`. They may also hold
  // changes of its keys by other entries. Returns nullopt if the log has forgotten any, or after
  // examining about `max_examined` changes, in which case the next call gets further.
  std::optional<std::vector<Slice>> Find(const ChangeLog& log, const ChangeRange& range,
                                         std::size_t max_examined);
  // The number of changes that have been examined since the last call.
  std::size_t TakeExamined() { return std::exchange(examined_, 0); }

 private:
  using BlockPtr = std::shared_ptr<const ChangeLog::Block>;
  // The block within a run, and the offset within that block. The order is that of the log.
  using Place = std::uint32_t;
  struct Sorted {
    std::vector<Place> places;  // in the order of their keys
    // The total weight before each place and before the end. Empty unless all weights are known.
    std::vector<std::int32_t> sums;
  };
  using Places = std::shared_ptr<const Sorted>;
  struct Run {
    std::vector<std::weak_ptr<const ChangeLog::Block>> blocks;
    Places by_key;
  };

  static std::size_t RunLengthAt(const ChangeLog& log, raft::Index after, std::uint64_t number);
  static KeyChange ReadAt(const std::vector<BlockPtr>& blocks, Place place);
  static std::vector<Place> Search(const Places& by_key, const std::vector<BlockPtr>& blocks,
                                   const PageBuilder& builder);
  // Leaves out the changes outside `range`, unless that is null.
  Places Sort(const std::vector<BlockPtr>& blocks, const ChangeRange* range);
  Places Load(const ChangeLog& log, std::size_t length, std::vector<BlockPtr>& blocks);

  Weigh weigh_ = nullptr;
  std::map<std::pair<std::uint64_t, std::size_t>, Run> runs_;  // by first block and length
  std::size_t examined_ = 0;
};

// Changes in the order of their keys. They stay valid while the slice and the log exist.
class ChangeIndex::Slice {
 public:
  // `exact` is true if `by_key` has no change outside the indexes of `range`.
  Slice(std::vector<BlockPtr> blocks, Places by_key, const ChangeRange& range, bool exact);

  bool empty() const { return rest_.empty(); }
  std::size_t size() const { return rest_.size(); }
  // These two require a slice that is not empty.
  const KeyChange& front() const { return front_; }
  void PopFront() { Drop(1); }
  // Drops the changes before a bound (key_order.h).
  void SkipTo(std::string_view start);
  // A new slice ascends.
  void SetOrder(KeyOrder order);
  // The total weight of the changes below `last`, which may be empty for no bound. Returns nullopt
  // if the caller must visit them, because some lie outside the range or have no known weight.
  std::optional<std::int32_t> WeightBelow(std::string_view last) const;

 private:
  std::size_t CountBelow(std::string_view key) const;
  void Drop(std::size_t count);

  std::vector<BlockPtr> blocks_;
  Places by_key_;
  std::span<const Place> rest_;
  KeyOrder order_;
  KeyChange front_;
  bool exact_;
};

}  // namespace quorate::storage
