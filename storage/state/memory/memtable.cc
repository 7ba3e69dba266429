#include "storage/state/memory/memtable.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <limits>
#include <new>
#include <random>
#include <span>
#include <utility>

#include "base/siphash.h"
#include "storage/state/memory/block_pool.h"
#include "storage/state/memory/prefetch.h"

namespace quorate::storage {
namespace {

constexpr std::size_t kBlockBytes = 256 << 10;
// Once a table is this large, it allocates blocks of this size on huge pages.
constexpr std::size_t kHugeBlockBytes = BlockPool::kBlockBytes;
constexpr std::size_t kInitialSlots = 8;
constexpr std::size_t kAlignment = alignof(std::uint64_t);

// Always leaves a spare byte, so that a counter that gains a digit can be overwritten in place.
constexpr std::size_t CapacityFor(std::size_t bytes) {
  return (bytes + kAlignment) / kAlignment * kAlignment;
}

std::uint64_t BigEndianPrefix(std::string_view text) {
  std::array<unsigned char, 8> bytes{};
  std::memcpy(bytes.data(), text.data(), std::min(text.size(), bytes.size()));
  std::uint64_t prefix = 0;
  for (const unsigned char byte : bytes) prefix = prefix << 8 | byte;
  return prefix;
}

using SortPrefix = decltype(Memtable::SortKey::prefix);

SortPrefix PrefixAt(std::string_view text, std::size_t offset) {
  const auto word = [text](std::size_t at) {
    return BigEndianPrefix(text.substr(std::min(at, text.size())));
  };
  return {word(offset), word(offset + sizeof(std::uint64_t))};
}

void PrefetchTextAhead(std::span<const Memtable::SortKey> keys) {
  constexpr std::size_t kDistance = 12;
  constexpr std::size_t kUsualKeyBytes = 128;  // with its header
  if (keys.size() > kDistance) Prefetch(keys[kDistance].key, kUsualKeyBytes);
}

// Sorts keys that agree in their first `offset` bytes, and whose prefixes hold the following ones.
// Keys with equal prefixes are sorted by their next bytes in the same way, so that a long common
// start costs one cache miss for each key, and not one for each comparison.
void SortByPrefixes(std::span<Memtable::SortKey> keys, std::size_t offset) {
  constexpr std::size_t kFewKeys = 8;
  std::ranges::sort(keys, {}, &Memtable::SortKey::prefix);
  offset += sizeof(SortPrefix);
  while (!keys.empty()) {
    const SortPrefix prefix = keys.front().prefix;
    std::size_t count = 1;
    while (count < keys.size() && keys[count].prefix == prefix) ++count;
    const std::span<Memtable::SortKey> equal = keys.first(count);
    keys = keys.subspan(count);
    const auto is_longer = [offset](const auto& one) { return one.key->size > offset; };
    if (count <= kFewKeys || std::ranges::none_of(equal, is_longer)) {
      std::ranges::sort(equal, Memtable::Less);
      continue;
    }
    for (std::size_t i = 0; i < count; ++i) {
      PrefetchTextAhead(equal.subspan(i));
      equal[i].prefix = PrefixAt(equal[i].key->text(), offset);
    }
    SortByPrefixes(equal, offset);
    for (Memtable::SortKey& one : equal) one.prefix = prefix;
  }
}

// A large command writes its keys in ascending order. If they are the majority, they include the
// middle key, and only the others need sorting.
void SortRun(Memtable::Run& run) {
  const auto middle = run.begin() + static_cast<std::ptrdiff_t>(run.size() / 2);
  const auto end = std::is_sorted_until(middle, run.end(), Memtable::Less);
  auto begin = middle;
  while (begin != run.begin() && Memtable::Less(*(begin - 1), *begin)) --begin;
  if (end - begin == std::ssize(run)) return;
  if (2 * (end - begin) < std::ssize(run)) return SortByPrefixes(run, 0);
  Memtable::Run others(run.begin(), begin);
  others.insert(others.end(), end, run.end());
  SortByPrefixes(others, 0);
  run = Memtable::Merge({begin, end}, others);
}

SipKey RandomSipKey() {
  std::random_device random;
  std::uniform_int_distribution<std::uint64_t> word;
  return {word(random), word(random)};
}

}  // namespace

Memtable::~Memtable() {
  for (HugePages& block : huge_blocks_) BlockPool::Shared().Return(std::move(block));
}

std::uint64_t Memtable::Hash(std::string_view key) {
  static const SipKey kSecret = RandomSipKey();
  return SipHash(kSecret, key);
}

std::optional<std::string_view> Memtable::Version::stored() const {
  if (size == kDeleted) return std::nullopt;
  const char* data = reinterpret_cast<const char*>(this + 1);
  if (capacity == 0) std::memcpy(&data, this + 1, sizeof(data));
  return std::string_view(data, size);
}

std::string_view Memtable::Key::text() const {
  return {reinterpret_cast<const char*>(this + 1), size};
}

// A key's first version follows it in memory, and is usually the only one.
void Memtable::Key::PrefetchData(std::size_t bytes) const {
  Prefetch(this, 2 * (sizeof(Key) + sizeof(Version)) + bytes);
}

const Memtable::Version* Memtable::Key::At(raft::Index at) const {
  const Version* version = newest;
  while (version != nullptr && version->at > at) version = version->older;
  return version;
}

void Memtable::PrefetchSlot(std::uint64_t hash) const {
  const Shard& shard = shards_[ShardOf(hash)];
  if (shard.used > 0) Prefetch(&shard.slots[hash & (shard.slots.size() - 1)]);
}

void Memtable::PrefetchKey(std::uint64_t hash, std::size_t bytes) const {
  const Shard& shard = shards_[ShardOf(hash)];
  if (shard.used == 0) return;
  const std::size_t mask = shard.slots.size() - 1;
  std::size_t at = hash & mask;
  while (shard.slots[at].key != nullptr && shard.slots[at].hash != hash) at = (at + 1) & mask;
  if (const Key* const key = shard.slots[at].key) key->PrefetchData(bytes);
}

Memtable::Version& Memtable::WritableVersion(std::string_view key, std::uint64_t hash,
                                             std::size_t size, raft::Index newest_view) {
  Shard& shard = shards_[ShardOf(hash)];
  if (2 * (shard.used + 1) > shard.slots.size()) Grow(shard);
  Slot& slot = shard.slots[FindSlot(shard, hash, key)];
  if (slot.key == nullptr) {
    slot = {hash, NewKey(hash, key)};
    ++shard.used;
  }
  Version* version = slot.key->newest;
  const bool in_view = version != nullptr && version->at <= newest_view;
  if (version == nullptr || in_view || version->capacity < size) {
    Version* const older = in_view || version == nullptr ? version : version->older;
    version = NewVersion(size);
    version->older = older;
    slot.key->newest = version;
  }
  return *version;
}

void Memtable::Put(std::string_view key, std::uint64_t hash, raft::Index at,
                   std::optional<std::string_view> stored, raft::Index newest_view) {
  const std::string_view value = stored.value_or(std::string_view());
  // Through a reference, Clang would assume that no bytes follow the version.
  Version* const version = &WritableVersion(key, hash, value.size(), newest_view);
  version->at = at;
  version->size = stored ? static_cast<std::uint32_t>(value.size()) : Version::kDeleted;
  if (!value.empty()) std::memcpy(version + 1, value.data(), value.size());
}

void Memtable::PutShared(std::string_view key, std::uint64_t hash, raft::Index at,
                         const Bytes& stored, raft::Index newest_view) {
  const char* const data = shared_values_.emplace_back(stored).view().data();
  bytes_ += stored.size();
  Version* const version = &WritableVersion(key, hash, sizeof(data), newest_view);
  version->at = at;
  version->size = static_cast<std::uint32_t>(stored.size());
  version->capacity = 0;
  std::memcpy(static_cast<void*>(version + 1), &data, sizeof(data));
}

const Memtable::Version* Memtable::Get(std::string_view key, raft::Index at) const {
  if (empty()) return nullptr;
  const std::uint64_t hash = Hash(key);
  const Shard& shard = shards_[ShardOf(hash)];
  if (shard.used == 0) return nullptr;
  const Key* const found = shard.slots[FindSlot(shard, hash, key)].key;
  return found == nullptr ? nullptr : found->At(at);
}

std::size_t Memtable::FindSlot(const Shard& shard, std::uint64_t hash, std::string_view key) {
  const std::size_t mask = shard.slots.size() - 1;
  std::size_t at = hash & mask;
  for (; shard.slots[at].key != nullptr; at = (at + 1) & mask) {
    if (shard.slots[at].hash == hash && shard.slots[at].key->text() == key) break;
  }
  return at;
}

void Memtable::Grow(Shard& shard) {
  std::vector<Slot> old_slots(std::max(kInitialSlots, shard.slots.size() * 2));
  old_slots.swap(shard.slots);
  bytes_ += (shard.slots.size() - old_slots.size()) * sizeof(Slot);
  const std::size_t mask = shard.slots.size() - 1;
  for (const Slot& slot : old_slots) {
    if (slot.key == nullptr) continue;
    std::size_t at = slot.hash & mask;
    while (shard.slots[at].key != nullptr) at = (at + 1) & mask;
    shard.slots[at] = slot;
  }
}

void Memtable::OpenBlock() {
  HugePages huge = bytes_ < kHugeBlockBytes ? HugePages() : BlockPool::Shared().Take();
  if (huge != nullptr) {
    free_ = static_cast<char*>(huge_blocks_.emplace_back(std::move(huge)).get());
    free_bytes_ = kHugeBlockBytes;
  } else {
    free_ = blocks_.emplace_back(std::make_unique_for_overwrite<char[]>(kBlockBytes)).get();
    free_bytes_ = kBlockBytes;
  }
}

char* Memtable::Allocate(std::size_t bytes) {
  bytes_ += bytes;
  if (bytes > free_bytes_ && bytes > kBlockBytes) {  // the current block stays in use
    return blocks_.emplace_back(std::make_unique_for_overwrite<char[]>(bytes)).get();
  }
  if (bytes > free_bytes_) OpenBlock();
  char* const memory = free_;
  free_ += bytes;
  free_bytes_ -= bytes;
  return memory;
}

Memtable::Key* Memtable::NewKey(std::uint64_t hash, std::string_view text) {
  char* const memory = Allocate(sizeof(Key) + CapacityFor(text.size()));
  Key* const key = new (memory) Key{hash, nullptr, static_cast<std::uint32_t>(text.size())};
  if (!text.empty()) std::memcpy(key + 1, text.data(), text.size());
  keys_.push_back(key);
  return key;
}

Memtable::Version* Memtable::NewVersion(std::size_t size) {
  const std::size_t capacity = CapacityFor(size);
  char* const memory = Allocate(sizeof(Version) + capacity);
  return new (memory) Version{nullptr, 0, 0, static_cast<std::uint32_t>(capacity)};
}

bool Memtable::Less(const SortKey& a, const SortKey& b) {
  if (a.prefix != b.prefix) return a.prefix < b.prefix;
  return a.key->text() < b.key->text();
}

// Keys with equal prefixes must be loaded to compare them, and their successors probably too.
Memtable::Run Memtable::Merge(const Run& a, const Run& b) {
  Run merged;
  merged.reserve(a.size() + b.size());
  std::span<const SortKey> left(a);
  std::span<const SortKey> right(b);
  while (!left.empty() && !right.empty()) {
    const bool tied = left.front().prefix == right.front().prefix;
    std::span<const SortKey>& lower = Less(right.front(), left.front()) ? right : left;
    if (tied) PrefetchTextAhead(lower);
    merged.push_back(lower.front());
    lower = lower.subspan(1);
  }
  merged.insert(merged.end(), left.begin(), left.end());
  merged.insert(merged.end(), right.begin(), right.end());
  return merged;
}

Memtable::SortKey Memtable::MakeSortKey(const Key* key) {
  return {PrefixAt(key->text(), 0), key};
}

std::vector<std::shared_ptr<const Memtable::Run>> Memtable::SortedRuns(Mutex& mutex) const {
  const MutexLock sort_lock(sort_mutex_);
  SortNewKeys(mutex, std::numeric_limits<std::size_t>::max());
  return runs_;
}

std::optional<std::vector<std::shared_ptr<const Memtable::Run>>> Memtable::TrySortedRuns(
    Mutex& mutex, std::size_t max_keys) const {
  if (!sort_mutex_.try_lock()) return std::nullopt;
  const MutexLock sort_lock(sort_mutex_, std::adopt_lock);
  if (!SortNewKeys(mutex, max_keys)) return std::nullopt;
  return runs_;
}

bool Memtable::SortNewKeys(Mutex& mutex, std::size_t max_keys) const {
  std::vector<const Key*> unsorted;
  {
    const MutexLock table_lock(mutex);
    std::size_t moved = keys_.size() - sorted_keys_;
    for (auto run = runs_.rbegin(); run != runs_.rend() && (*run)->size() < 2 * moved; ++run) {
      moved += (*run)->size();
    }
    if (moved > max_keys) return false;
    unsorted.assign(keys_.begin() + static_cast<std::ptrdiff_t>(sorted_keys_), keys_.end());
  }
  if (unsorted.empty()) return true;
  sorted_keys_ += unsorted.size();
  Run run;
  run.reserve(unsorted.size());
  for (const Key* key : unsorted) run.push_back(MakeSortKey(key));
  SortRun(run);
  // Runs of similar size are merged, so each key is merged O(log n) times however often this is
  // called.
  while (!runs_.empty() && runs_.back()->size() < 2 * run.size()) {
    run = Merge(*runs_.back(), run);
    runs_.pop_back();
  }
  runs_.push_back(std::make_shared<const Run>(std::move(run)));
  return true;
}

}  // namespace quorate::storage
