#include "storage/state/watch/change_index.h"

#include <algorithm>
#include <limits>
#include <string_view>
#include <utility>

#include "storage/state/watch/page_builder.h"

namespace quorate::storage {
namespace {

// A block beyond this size holds only one change.
constexpr std::size_t kMaxSortedBlockBytes = std::numeric_limits<std::uint16_t>::max() + 1;
// A search of one block examines about this many changes.
constexpr std::size_t kChangesPerSearch = 8;

}  // namespace

bool ChangeIndex::Offer(const ChangeLog& log, raft::Index after, raft::Index through,
                        PageBuilder& builder) {
  bool open = true;
  for (BlockPtr block = log.NextBlock(after, 0); block != nullptr && open;) {
    const auto offer = [&](std::size_t& at) {
      const KeyChange change = block->Read(at);
      open = change.index <= through && (change.index <= after || builder.Take(change));
    };
    // A block that has a successor no longer grows.
    BlockPtr next = log.NextBlock(after, block->number + 1);
    const std::size_t end = block->used.load(std::memory_order_acquire);
    if (next != nullptr && end <= kMaxSortedBlockBytes && builder.IsSparse()) {
      for (std::size_t at : Search(block, builder)) {
        if (open) offer(at);
      }
    } else {
      for (std::size_t at = 0; at < end && open;) offer(at);
    }
    block = std::move(next);
  }
  return log.compacted_through() <= after;
}

const ChangeIndex::Offsets& ChangeIndex::Sorted(const BlockPtr& block, PageBuilder& builder) {
  const auto known = sorted_.find(block->number);
  // After a snapshot install, a new log uses the same numbers.
  if (known != sorted_.end() && known->second.block.lock() == block) return known->second.by_key;
  if (sorted_.size() > size_after_sweep_ + size_after_sweep_ / 8) {
    std::erase_if(sorted_, [](const auto& entry) { return entry.second.block.expired(); });
    size_after_sweep_ = sorted_.size();
  }
  std::vector<std::pair<std::string_view, std::uint16_t>> keys;
  const std::size_t end = block->used.load(std::memory_order_acquire);
  for (std::size_t at = 0; at < end;) {
    const auto offset = static_cast<std::uint16_t>(at);
    keys.emplace_back(block->Read(at).key, offset);
  }
  std::ranges::sort(keys);
  builder.CountScanned(keys.size());
  SortedBlock& sorted = sorted_[block->number];
  sorted = {block, Offsets(keys.size())};
  std::ranges::transform(keys, sorted.by_key.begin(), [](const auto& key) { return key.second; });
  return sorted.by_key;
}

// Returns the changes of the range in log order. The block's first change is always included, so
// that the builder can end the page there.
const ChangeIndex::Offsets& ChangeIndex::Search(const BlockPtr& block, PageBuilder& builder) {
  const auto key_at = [&](std::size_t at) { return block->Read(at).key; };
  const Offsets& by_key = Sorted(block, builder);
  const WatchedRange& range = builder.range();
  builder.CountScanned(kChangesPerSearch);
  found_.assign(1, 0);
  auto offset = std::ranges::lower_bound(by_key, range.first, {}, key_at);
  for (; offset != by_key.end() && range.Contains(key_at(*offset)); ++offset) {
    if (*offset != 0) found_.push_back(*offset);
  }
  std::ranges::sort(found_);
  return found_;
}

}  // namespace quorate::storage
