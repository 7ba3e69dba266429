#include "storage/state/watch/change_index.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "storage/state/watch/page_builder.h"

namespace quorate::storage {
namespace {

// In blocks. The short runs cover both ends of a search. A longer one would take too long to sort.
constexpr std::array<std::size_t, 3> kRunLengths{32, 4, 1};
constexpr int kPlaceOffsetBits = 24;
// A search of one run examines about this many changes.
constexpr std::size_t kChangesPerSearch = 16;

}  // namespace

bool ChangeIndex::Offer(const ChangeLog& log, raft::Index after, raft::Index through,
                        PageBuilder& builder) {
  const auto offer = [&](const KeyChange& change) {
    return change.index <= through && (change.index <= after || builder.Take(change));
  };
  bool open = true;
  for (std::uint64_t number = 0; open;) {
    const BlockPtr block = log.NextBlock(after, number);
    if (block == nullptr) break;
    const std::size_t length = builder.IsSparse() ? RunLengthAt(log, after, block->number) : 0;
    number = block->number + std::max<std::size_t>(length, 1);
    if (length == 0) {
      const std::size_t end = block->used.load(std::memory_order_acquire);
      for (std::size_t at = 0; at < end && open;) open = offer(block->Read(at));
      continue;
    }
    std::vector<BlockPtr> blocks{block};
    const Run* const run = Load(log, length, blocks, builder);
    if (run == nullptr) return false;
    const std::vector<Place> found = Search(*run, blocks, builder);
    const auto rest =
        std::ranges::find_if(found, [&](Place place) { return !offer(ReadAt(blocks, place)); });
    open = rest == found.end();
    builder.CountScanned(kChangesPerSearch + static_cast<std::size_t>(found.end() - rest));
  }
  return log.compacted_through() <= after;
}

// Returns 0 if no run starts at this block. A block is full once it has a successor.
std::size_t ChangeIndex::RunLengthAt(const ChangeLog& log, raft::Index after,
                                     std::uint64_t number) {
  for (const std::size_t length : kRunLengths) {
    if (number % length == 0 && log.NextBlock(after, number + length) != nullptr) return length;
  }
  return 0;
}

KeyChange ChangeIndex::ReadAt(const std::vector<BlockPtr>& blocks, Place place) {
  std::size_t at = place & ((Place{1} << kPlaceOffsetBits) - 1);
  return blocks[place >> kPlaceOffsetBits]->Read(at);
}

ChangeIndex::Run ChangeIndex::Sort(const std::vector<BlockPtr>& blocks) {
  std::vector<std::pair<std::string_view, Place>> keys;
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    const std::size_t end = blocks[i]->used.load(std::memory_order_acquire);
    for (std::size_t at = 0; at < end;) {
      const auto place = static_cast<Place>(i << kPlaceOffsetBits | at);
      keys.emplace_back(blocks[i]->Read(at).key, place);
    }
  }
  std::ranges::sort(keys, {}, [](const auto& key) { return key.first; });
  Run run{{blocks.begin(), blocks.end()}, std::vector<Place>(keys.size())};
  std::ranges::transform(keys, run.by_key.begin(), [](const auto& key) { return key.second; });
  return run;
}

// Returns the changes of the range in log order. The run's first change is always included, so that
// the builder can end the page there.
std::vector<ChangeIndex::Place> ChangeIndex::Search(const Run& run,
                                                    const std::vector<BlockPtr>& blocks,
                                                    const PageBuilder& builder) {
  const auto key_at = [&](Place place) { return ReadAt(blocks, place).key; };
  const WatchedRange& range = builder.range();
  std::vector<Place> found{0};
  auto place = std::ranges::lower_bound(run.by_key, range.first, {}, key_at);
  for (; place != run.by_key.end() && range.Contains(key_at(*place)); ++place) {
    if (*place != 0) found.push_back(*place);
  }
  std::ranges::sort(found);
  return found;
}

// Extends `blocks` from the run's first block to all of them. Returns null if the log has dropped
// one meanwhile.
const ChangeIndex::Run* ChangeIndex::Load(const ChangeLog& log, std::size_t length,
                                          std::vector<BlockPtr>& blocks, PageBuilder& builder) {
  const std::uint64_t first = blocks.front()->number;
  const auto known = runs_.find({first, length});
  // After a snapshot install, a new log uses the same numbers.
  const bool sorted = known != runs_.end() && known->second.blocks.front().lock() == blocks.front();
  blocks.reserve(length);
  for (std::size_t i = 1; i < length; ++i) {
    BlockPtr block = sorted ? known->second.blocks[i].lock() : log.NextBlock(0, first + i);
    if (block == nullptr || block->number != first + i) return nullptr;
    blocks.push_back(std::move(block));
  }
  if (sorted) return &known->second;
  std::erase_if(runs_, [](const auto& entry) { return entry.second.blocks.front().expired(); });
  const Run& run = runs_[{first, length}] = Sort(blocks);
  builder.CountScanned(run.by_key.size());
  return &run;
}

}  // namespace quorate::storage
