#include "storage/state/watch/change_log.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "raft/injected_bugs.h"

namespace quorate::storage {
namespace {

// Blocks are small, so that the linear search within one is fast.
constexpr std::size_t kBlockBytes = 64 << 10;
// A block ends when it refers to this many bytes of shared values, which are only freed together.
constexpr std::size_t kMaxBlockCharge = 1 << 20;
// Further changes of one entry become one span for each block, so that a huge entry is cheap to
// drop.
constexpr std::size_t kExactChangesPerEntry = 16'384;
// About the memory of a DeferredValue that is not loaded, with its name and its index entries.
constexpr std::size_t kDeferredValueBytes = 512;
// A range delete may leave any amount of values unread. If watchers or sweeps load more than this,
// its entry is compacted, and watches continue from the history.
constexpr std::size_t kMaxExemptLoadedBytes = 64 << 20;
constexpr std::uint32_t kAbsent = ~std::uint32_t{0};

// A block stores the bytes of a value, their address, or the address of a DeferredValue.
enum class ValuePlace : std::uint8_t { kInBlock, kShared, kDeferred };

// Precedes the metadata that is present, the key, the value and the previous value.
struct ChangeHeader {
  raft::Index index;
  std::uint32_t key;
  std::uint32_t value;     // kAbsent if the key was deleted
  std::uint32_t previous;  // kAbsent if it is unknown
  bool has_record;
  bool has_previous_record;
  ValuePlace value_place;
  ValuePlace previous_place;
};

std::uint32_t SizeOf(const std::optional<std::string_view>& text) {
  return text ? static_cast<std::uint32_t>(text->size()) : kAbsent;
}

std::size_t SizeOf(const std::optional<RecordMeta>& record) {
  return record ? sizeof(RecordMeta) : 0;
}

// The bytes of a deferred value that count only after its load.
std::size_t UnreadBytesOf(std::size_t value_bytes) {
  return value_bytes - std::min(value_bytes, kDeferredValueBytes);
}

ValuePlace PlaceOf(const void* address) {
  return address != nullptr ? ValuePlace::kShared : ValuePlace::kInBlock;
}

// Returns the bytes that the block stores for a value. They may be those of `address`.
std::string_view InBlock(const std::optional<std::string_view>& text, const void* const& address) {
  if (address != nullptr) return {reinterpret_cast<const char*>(&address), sizeof(address)};
  return text.value_or(std::string_view());
}

}  // namespace

ChangeLog::ChangeLog(raft::Index start, std::size_t max_bytes)
    : max_bytes_(max_bytes), last_entry_(start), compacted_through_(start), forgotten_(start) {
  QUORATE_INJECTED_BUG(kWatchGap) compacted_through_ = 0;
}

void ChangeLog::Restore(raft::Index after, std::span<const KeyChange> changes,
                        ChangeSummary earlier) {
  {
    const MutexLock lock(mutex_);
    compacted_through_ = std::min(compacted_through_, after);
    forgotten_ = std::move(earlier);
  }
  for (const KeyChange& change : changes) Add(change);
}

void ChangeLog::CompactThrough(raft::Index index) {
  const MutexLock lock(mutex_);
  compacted_through_ = std::max(compacted_through_, index);
  forgotten_ = ChangeSummary(compacted_through_);
}

void ChangeLog::Add(const KeyChange& change, const SharedValues& shared) {
  const void* const value_address = shared.value.view().data();
  const void* previous_address = shared.previous.view().data();
  if (shared.deferred) previous_address = shared.deferred.get();
  const ChangeHeader header{change.index,
                            static_cast<std::uint32_t>(change.key.size()),
                            SizeOf(change.value),
                            SizeOf(change.previous),
                            change.record.has_value(),
                            change.previous_record.has_value(),
                            PlaceOf(value_address),
                            shared.deferred ? ValuePlace::kDeferred : PlaceOf(previous_address)};
  const std::string_view value = InBlock(change.value, value_address);
  const std::string_view previous = InBlock(change.previous, previous_address);
  const std::size_t bytes = sizeof(header) + SizeOf(change.record) +
                            SizeOf(change.previous_record) + change.key.size() + value.size() +
                            previous.size();
  Block& block = BlockWithSpace(bytes, change.index);
  if (shared.deferred) {
    shared.deferred->OnLoaded([this, number = block.number, at = change.index](std::size_t size) {
      ChargeLoaded(number, at, UnreadBytesOf(size));
    });
  }
  const std::size_t used = block.used.load(std::memory_order_relaxed);
  char* out = block.bytes.get() + used;
  const auto put = [&out](const auto& fixed) {
    std::memcpy(out, &fixed, sizeof(fixed));
    out += sizeof(fixed);
  };
  put(header);
  if (change.record) put(*change.record);
  if (change.previous_record) put(*change.previous_record);
  for (const std::string_view text : {change.key, value, previous}) {
    out = std::copy(text.begin(), text.end(), out);
  }
  block.last_index.store(change.index, std::memory_order_release);
  block.used.store(used + bytes, std::memory_order_release);
  if (value_address != nullptr || previous_address != nullptr) KeepShared(shared, change.index);
}

void ChangeLog::KeepShared(const SharedValues& shared, raft::Index index) {
  newest_->shared.push_back(shared);
  const std::size_t deferred_bytes = shared.deferred ? shared.deferred->size() : 0;
  const bool same_buffer = shared.value.view().data() == shared.previous.view().data();
  const MutexLock lock(mutex_);
  Charge(shared.value.size() + (same_buffer ? 0 : shared.previous.size()) + deferred_bytes, index,
         UnreadBytesOf(deferred_bytes));
}

KeyChange ChangeLog::Block::Read(std::size_t& at) const {
  const auto take_fixed = [&](auto& fixed) {
    std::memcpy(&fixed, bytes.get() + at, sizeof(fixed));
    at += sizeof(fixed);
  };
  const auto take = [&](std::uint32_t length, ValuePlace place) {
    if (place == ValuePlace::kShared) {
      const char* address = nullptr;
      take_fixed(address);
      return std::string_view(address, length);
    }
    const std::string_view text(bytes.get() + at, length);
    at += length;
    return text;
  };
  ChangeHeader header{};
  take_fixed(header);
  KeyChange change;
  change.index = header.index;
  if (header.has_record) take_fixed(change.record.emplace());
  if (header.has_previous_record) take_fixed(change.previous_record.emplace());
  change.key = take(header.key, ValuePlace::kInBlock);
  if (header.value != kAbsent) change.value = take(header.value, header.value_place);
  if (header.previous_place == ValuePlace::kDeferred) {
    void* address = nullptr;
    take_fixed(address);
    auto* const deferred = static_cast<DeferredValue*>(address);
    change.previous = deferred->text();
    if (!change.previous) change.unread_previous = deferred;
  } else if (header.previous != kAbsent) {
    change.previous = take(header.previous, header.previous_place);
  }
  return change;
}

ChangeLog::Block& ChangeLog::BlockWithSpace(std::size_t bytes, raft::Index index) {
  if (newest_ != nullptr && newest_->charged < kMaxBlockCharge &&
      newest_->size - newest_->used.load(std::memory_order_relaxed) >= bytes) {
    return *newest_;
  }
  auto block = std::make_shared<Block>(last_number_ + 1, std::max(bytes, kBlockBytes));
  // Readers search by last_index, and may see the block before its first change is added.
  block->last_index.store(index, std::memory_order_relaxed);
  newest_ = block.get();
  const MutexLock lock(mutex_);
  ++last_number_;
  blocks_.push_back(std::move(block));
  Charge(newest_->size, index);
  return *newest_;
}

void ChangeLog::Charge(std::size_t bytes, raft::Index index, std::size_t unread) {
  if (newest_entry_.index != index) newest_entry_ = {.index = index};
  newest_entry_.bytes += bytes;
  newest_entry_.unread += unread;
  if (newest_entry_.bytes > std::max(max_bytes_ / 2, kBlockBytes)) exempt_entry_ = newest_entry_;
  newest_->charged += bytes;
  newest_->resident += bytes - unread;
  bytes_ += bytes - unread;
  Trim(index);
}

// Only values of applied entries are loaded, so the entry at `index` is complete.
void ChangeLog::ChargeLoaded(std::uint64_t block_number, raft::Index index, std::size_t bytes) {
  const MutexLock lock(mutex_);
  const std::uint64_t first = blocks_.front()->number;
  if (block_number < first) return;
  blocks_[block_number - first]->resident += bytes;
  bytes_ += bytes;
  const bool may_drop_newest =
      index == newest_entry_.index && newest_entry_.unread > kMaxExemptLoadedBytes;
  Trim(may_drop_newest ? index + 1 : newest_entry_.index);
}

// The applier still writes to the last block.
void ChangeLog::Trim(raft::Index kept) {
  while (blocks_.size() > 1) {
    if (exempt_entry_.index <= compacted_through_) exempt_entry_ = {};
    const std::size_t exempt = exempt_entry_.bytes - exempt_entry_.unread +
                               std::min(exempt_entry_.unread, kMaxExemptLoadedBytes);
    const raft::Index oldest = blocks_.front()->last_index.load(std::memory_order_relaxed);
    if (bytes_ <= max_bytes_ + exempt || oldest >= kept) return;
    bytes_ -= blocks_.front()->resident;
    AddToSummary(blocks_, compacted_through_, oldest, forgotten_);
    compacted_through_ = std::max(compacted_through_, oldest);
    blocks_.pop_front();
  }
}

// The entry at `through` may continue in later blocks, so each block is read up to that entry.
void ChangeLog::AddToSummary(const Blocks& blocks, raft::Index after, raft::Index through,
                             ChangeSummary& summary) {
  if (through <= after) return;
  raft::Index entry = 0;
  std::size_t changes_of_entry = 0;
  for (const std::shared_ptr<Block>& block : blocks) {
    const std::size_t end = block->used.load(std::memory_order_acquire);
    for (std::size_t at = 0; at < end;) {
      const KeyChange change = block->Read(at);
      if (change.index > through) return;
      if (change.index <= after) continue;
      if (std::exchange(entry, change.index) != change.index) changes_of_entry = 0;
      std::string_view first = change.key;
      std::string_view last = change.key;
      ++changes_of_entry;
      for (std::size_t next = at; changes_of_entry > kExactChangesPerEntry && at < end; at = next) {
        const KeyChange other = block->Read(next);
        if (other.index != entry) break;
        first = std::min(first, other.key);
        last = std::max(last, other.key);
      }
      summary.Add(first, last, entry);
    }
  }
}

raft::Index ChangeLog::SkipUnchanged(std::string_view first, std::string_view last,
                                     raft::Index after) const {
  const MutexLock lock(mutex_);
  if (after >= compacted_through_ || forgotten_.MayHaveChanged(first, last, after)) return after;
  return compacted_through_;
}

ChangeSummary ChangeLog::Summarize(raft::Index through) const {
  ChangeSummary summary(0);
  Blocks blocks;
  raft::Index after = 0;
  {
    const MutexLock lock(mutex_);
    summary = forgotten_;
    blocks = blocks_;
    after = compacted_through_;
  }
  AddToSummary(blocks, after, through, summary);
  return summary;
}

raft::Index ChangeLog::StartOfTail(raft::Index through, std::size_t max_bytes) const {
  const MutexLock lock(mutex_);
  std::size_t bytes = 0;
  for (std::size_t left = blocks_.size(); left > 0; --left) {
    const Block& block = *blocks_[left - 1];
    const raft::Index last = block.last_index.load(std::memory_order_acquire);
    if (last <= through) bytes += block.charged;
    if (bytes > max_bytes) return std::max(last, compacted_through_);
  }
  return compacted_through_;
}

std::shared_ptr<const ChangeLog::Block> ChangeLog::NextBlock(raft::Index after,
                                                             std::uint64_t number) const {
  const MutexLock lock(mutex_);
  const auto found = std::partition_point(blocks_.begin(), blocks_.end(), [&](const auto& block) {
    return block->number < number || block->last_index.load(std::memory_order_acquire) <= after;
  });
  return found == blocks_.end() ? nullptr : *found;
}

}  // namespace quorate::storage
