#include "storage/state/watch/change_index.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <tuple>

#include "storage/state/watch/page_builder.h"

namespace quorate::storage {
namespace {

// In blocks. The short runs cover both ends of a search. A longer one would take too long to sort.
constexpr std::array<std::size_t, 3> kRunLengths{32, 4, 1};
constexpr int kPlaceOffsetBits = 24;
// A search of one run examines about this many changes.
constexpr std::size_t kChangesPerSearch = 16;

bool IsWithin(const ChangeRange& range, const KeyChange& change) {
  return change.index > range.after && change.index <= range.through && change.key >= range.first &&
         (range.last.empty() || change.key < range.last);
}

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
    const Places by_key = Load(log, length, blocks);
    if (by_key == nullptr) return false;
    builder.CountScanned(TakeExamined());
    const std::vector<Place> found = Search(by_key, blocks, builder);
    const auto rest =
        std::ranges::find_if(found, [&](Place place) { return !offer(ReadAt(blocks, place)); });
    open = rest == found.end();
    builder.CountScanned(kChangesPerSearch + static_cast<std::size_t>(found.end() - rest));
  }
  return log.compacted_through() <= after;
}

std::optional<std::vector<ChangeIndex::Slice>> ChangeIndex::Find(const ChangeLog& log,
                                                                 const ChangeRange& range,
                                                                 std::size_t max_examined) {
  std::vector<Slice> slices;
  if (range.after >= range.through) return slices;
  const raft::Index after = log.SkipUnchanged(range.first, range.last, range.after);
  const std::size_t limit = examined_ + max_examined;
  bool more = after < range.through;
  for (std::uint64_t number = 0; more;) {
    std::vector<BlockPtr> blocks{log.NextBlock(after, number)};
    // The blocks of a compacted part are missing from this sequence.
    if (log.compacted_through() > after || examined_ > limit) return std::nullopt;
    if (blocks.front() == nullptr) break;
    const std::size_t length = RunLengthAt(log, after, blocks.front()->number);
    Places by_key = length == 0 ? Sort(blocks, &range) : Load(log, length, blocks);
    if (by_key == nullptr) return std::nullopt;
    number = blocks.back()->number + 1;
    more = length > 0 && blocks.back()->last_index.load(std::memory_order_acquire) <= range.through;
    const bool exact = length == 0 || (more && ReadAt(blocks, 0).index > range.after);
    Slice slice(std::move(blocks), std::move(by_key), range, exact);
    if (!slice.empty()) slices.push_back(std::move(slice));
  }
  return slices;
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

ChangeIndex::Places ChangeIndex::Sort(const std::vector<BlockPtr>& blocks,
                                      const ChangeRange* range) {
  std::vector<std::tuple<std::string_view, Place, int>> keys;
  bool weighed = weigh_ != nullptr;
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    const std::size_t end = blocks[i]->used.load(std::memory_order_acquire);
    for (std::size_t at = 0; at < end; ++examined_) {
      const auto place = static_cast<Place>(i << kPlaceOffsetBits | at);
      const KeyChange change = blocks[i]->Read(at);
      if (range != nullptr && !IsWithin(*range, change)) continue;
      const std::optional<int> weight = weigh_ != nullptr ? weigh_(change) : std::nullopt;
      if (weight != 0) keys.emplace_back(change.key, place, weight.value_or(0));
      weighed = weighed && weight;
    }
  }
  std::ranges::sort(keys, {}, [](const auto& key) { return std::get<0>(key); });
  auto by_key = std::make_shared<Sorted>(Sorted{
      std::vector<Place>(keys.size()), std::vector<std::int32_t>(weighed ? keys.size() + 1 : 0)});
  for (std::size_t i = 0; i < keys.size(); ++i) {
    by_key->places[i] = std::get<1>(keys[i]);
    if (weighed) by_key->sums[i + 1] = by_key->sums[i] + std::get<2>(keys[i]);
  }
  return by_key;
}

// Returns the changes of the range in log order. The run's first change is always included, so that
// the builder can end the page there.
std::vector<ChangeIndex::Place> ChangeIndex::Search(const Places& by_key,
                                                    const std::vector<BlockPtr>& blocks,
                                                    const PageBuilder& builder) {
  const auto key_at = [&](Place place) { return ReadAt(blocks, place).key; };
  const WatchedRange& range = builder.range();
  std::vector<Place> found{0};
  auto place = std::ranges::lower_bound(by_key->places, range.first, {}, key_at);
  for (; place != by_key->places.end() && range.Contains(key_at(*place)); ++place) {
    if (*place != 0) found.push_back(*place);
  }
  std::ranges::sort(found);
  return found;
}

// Extends `blocks` from the run's first block to all of them. Returns null if the log has dropped
// one meanwhile.
ChangeIndex::Places ChangeIndex::Load(const ChangeLog& log, std::size_t length,
                                      std::vector<BlockPtr>& blocks) {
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
  if (sorted) return known->second.by_key;
  std::erase_if(runs_, [](const auto& entry) { return entry.second.blocks.front().expired(); });
  Run& run = runs_[{first, length}];
  run = {{blocks.begin(), blocks.end()}, Sort(blocks, /*range=*/nullptr)};
  return run.by_key;
}

ChangeIndex::Slice::Slice(std::vector<BlockPtr> blocks, Places by_key, const ChangeRange& range,
                          bool exact)
    : blocks_(std::move(blocks)),
      by_key_(std::move(by_key)),
      rest_(by_key_->places),
      exact_(exact) {
  if (!range.last.empty()) rest_ = rest_.first(CountBelow(range.last));
  SkipTo(range.first);
}

void ChangeIndex::Slice::SkipTo(std::string_view start) {
  const std::size_t below = CountBelow(start);
  Drop(order_.descending && !start.empty() ? size() - below : below);
}

void ChangeIndex::Slice::SetOrder(KeyOrder order) {
  order_ = order;
  Drop(0);
}

std::optional<std::int32_t> ChangeIndex::Slice::WeightBelow(std::string_view last) const {
  const std::vector<std::int32_t>& sums = by_key_->sums;
  if (!exact_ || sums.empty()) return std::nullopt;
  const auto first = static_cast<std::size_t>(rest_.data() - by_key_->places.data());
  return sums[first + (last.empty() ? size() : CountBelow(last))] - sums[first];
}

std::size_t ChangeIndex::Slice::CountBelow(std::string_view key) const {
  const auto key_at = [this](Place place) { return ReadAt(blocks_, place).key; };
  return static_cast<std::size_t>(std::ranges::lower_bound(rest_, key, {}, key_at) - rest_.begin());
}

void ChangeIndex::Slice::Drop(std::size_t count) {
  rest_ = order_.descending ? rest_.first(size() - count) : rest_.subspan(count);
  if (!rest_.empty()) front_ = ReadAt(blocks_, order_.descending ? rest_.back() : rest_.front());
}

}  // namespace quorate::storage
