#include "storage/state/memory/record_cache.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <functional>

#include "storage/state/memory/prefetch.h"

namespace quorate::storage {
namespace {

constexpr std::uint64_t kWordBytes = sizeof(std::uint64_t);
constexpr std::uint64_t kLeastBytes = 64 << 10;
constexpr std::uint64_t kSlotsInBucket = 8;
constexpr std::uint64_t kFirstBuckets = 64;
// More would overflow too often the buckets whose turn to be split has not come.
constexpr std::uint64_t kUsualSlotsInBucket = 3;
// A long record never evicts a short one, because it would take the place of hundreds of them.
constexpr std::uint64_t kLongRecordWords = (16 << 10) / kWordBytes;
constexpr std::uint64_t kShortRecordWords = (2 << 10) / kWordBytes;
constexpr std::uint64_t kMaxCachedKeyBytes = 8 << 10;
static_assert(kMaxCachedKeyBytes + RecordCache::kMaxValueBytes + 4 * kWordBytes <=
              kLeastBytes / 4 * 3);

// A slot: the low bits of the hash, enough to split buckets by, and where the record begins, plus
// one: zero is an empty slot.
constexpr unsigned kHashBits = 28;
constexpr std::uint64_t kHashMask = (std::uint64_t{1} << kHashBits) - 1;
constexpr std::uint64_t Slot(std::uint64_t hash, std::uint64_t at) {
  return (at + 1) << kHashBits | (hash & kHashMask);
}
constexpr std::uint64_t RecordOf(std::uint64_t slot) {
  return (slot >> kHashBits) - 1;
}

constexpr std::uint64_t Words(std::uint64_t bytes) {
  return (bytes + kWordBytes - 1) / kWordBytes;
}

// Calls `visit` with each word of `text`, until it returns false; the last one ends in zeros.
template <typename Visit>
bool ForEachWord(std::string_view text, Visit visit) {
  std::uint64_t word = 0;
  for (; text.size() >= kWordBytes; text.remove_prefix(kWordBytes)) {
    std::memcpy(&word, text.data(), kWordBytes);
    if (!visit(word)) return false;
  }
  if (text.empty()) return true;
  word = 0;
  std::memcpy(&word, text.data(), text.size());
  return visit(word);
}

std::uint64_t BucketOf(std::uint64_t hash, std::uint64_t buckets) {
  const std::uint64_t mask = std::bit_ceil(buckets) - 1;
  const std::uint64_t bucket = hash & mask;
  return bucket < buckets ? bucket : bucket & (mask >> 1);  // that one is not split yet
}

}  // namespace

// Two words before the key: the whole hash; the sizes, and the room that the record has.
struct RecordCache::Header {
  static constexpr std::uint64_t kWords = 2;
  static constexpr unsigned kKeyBits = 16;
  static constexpr unsigned kValueBits = 24;
  static constexpr std::uint64_t kNoKey = (1 << kKeyBits) - 1;  // longer than any

  Word hash;
  std::uint64_t key_bytes;
  std::uint64_t value_bytes;
  std::uint64_t room;  // in words, with this header

  std::uint64_t needed() const { return kWords + Words(key_bytes) + Words(value_bytes); }
  Word sizes() const {
    return room << (kKeyBits + kValueBits) | value_bytes << kKeyBits | key_bytes;
  }

  static Header Load(const Region& records, std::uint64_t at) {
    const Word sizes = records.Load(at + 1);
    return {records.Load(at), sizes & kNoKey, sizes >> kKeyBits & ((1 << kValueBits) - 1),
            sizes >> (kKeyBits + kValueBits)};
  }
};

// No fences (the thread sanitizer knows none): a reader that saw a new word through its acquire
// load also sees the count that was stored before it.
class RecordCache::Writing {
 public:
  explicit Writing(std::atomic<std::uint64_t>& writes) : writes_(writes) { Count(); }
  ~Writing() { Count(); }
  Writing(const Writing&) = delete;
  Writing& operator=(const Writing&) = delete;

 private:
  void Count() {
    writes_.store(writes_.load(std::memory_order_relaxed) + 1, std::memory_order_release);
  }
  std::atomic<std::uint64_t>& writes_;
};

// Without memory: a cache that keeps nothing.
RecordCache::Region::Region(std::uint64_t bytes)
    : memory_(MapHugePages(bytes)),
      words_(static_cast<Word*>(memory_.get())),
      size_(memory_ == nullptr ? 0 : bytes / kWordBytes) {}

// The pointers are local, because the compiler would reload fields after each acquire load. The
// hardware does not prefetch across pages.
void RecordCache::Region::CopyTo(char* out, std::uint64_t at, std::uint64_t count) const {
  constexpr std::uint64_t kLineWords = 8;
  constexpr std::uint64_t kAheadWords = 16 * kLineWords;
  Word* const from = words_ + at;
  const auto copy = [from, out](std::uint64_t i) {
    const Word word = std::atomic_ref<Word>(from[i]).load(std::memory_order_acquire);
    std::memcpy(out + i * kWordBytes, &word, kWordBytes);
  };
  std::uint64_t done = 0;
  for (; done + kAheadWords < count; done += kLineWords) {
    Prefetch(from + done + kAheadWords);
#pragma GCC unroll 8
    for (std::uint64_t i = 0; i < kLineWords; ++i) copy(done + i);
  }
  for (; done < count; ++done) copy(done);
}

// A quarter for the table: enough for records of 64 bytes.
RecordCache::RecordCache(std::uint64_t bytes)
    : records_(bytes < kLeastBytes ? 0 : bytes / 4 * 3 / kWordBytes * kWordBytes),
      slots_(bytes < kLeastBytes ? 0 : bytes / 4 / kWordBytes * kWordBytes),
      buckets_(std::min(kFirstBuckets, slots_.size() / kSlotsInBucket)) {}

bool RecordCache::Get(std::string_view key, std::string& value) const {
  if (KeepsNothing()) return false;
  const std::uint64_t before = writes_.load(std::memory_order_acquire);
  return before % 2 == 0 && TryGet(key, std::hash<std::string_view>()(key), value) &&
         writes_.load(std::memory_order_relaxed) == before;
}

bool RecordCache::MayHave(std::string_view key) const {
  return !KeepsNothing() && FindSlot(std::hash<std::string_view>()(key), buckets_) != slots_.size();
}

std::uint64_t RecordCache::bytes() const {
  return (used_words_ + buckets_ * kSlotsInBucket) * kWordBytes;
}

void RecordCache::FetchSlot(std::string_view key) const {
  if (KeepsNothing()) return;
  Prefetch(slots_.At(BucketOf(std::hash<std::string_view>()(key), buckets_) * kSlotsInBucket));
}

void RecordCache::FetchRecord(std::string_view key, std::size_t value_bytes) const {
  if (KeepsNothing()) return;
  const Word hash = std::hash<std::string_view>()(key);
  const std::uint64_t begin = BucketOf(hash, buckets_) * kSlotsInBucket;
  for (std::uint64_t slot = begin; slot < begin + kSlotsInBucket; ++slot) {
    const Word found = slots_.Load(slot);
    if (found == 0 || ((found ^ hash) & kHashMask) != 0) continue;
    Prefetch(records_.At(RecordOf(found)), Header::kWords * kWordBytes + key.size() + value_bytes);
  }
}

// What it reads may be nonsense, half of it old and half new: it must only stay within bounds.
bool RecordCache::TryGet(std::string_view key, Word hash, std::string& value) const {
  const std::uint64_t slot = FindSlot(hash, buckets_.load(std::memory_order_acquire));
  if (slot == slots_.size()) return false;
  const Word found = slots_.Load(slot);
  if (found == 0) return false;
  std::uint64_t at = RecordOf(found);
  const Header header = Header::Load(records_, at);
  if (header.key_bytes != key.size() || at + header.needed() > records_.size()) return false;
  at += Header::kWords;
  if (!ForEachWord(key, [&](Word word) { return records_.Load(at++) == word; })) return false;
  value.resize(Words(header.value_bytes) * kWordBytes);
  records_.CopyTo(value.data(), at, Words(header.value_bytes));
  value.resize(header.value_bytes);
  return true;
}

// slots_.size() if there is none. Two keys of the same 64 bits are one to it: the later wins.
std::uint64_t RecordCache::FindSlot(Word hash, std::uint64_t buckets) const {
  const std::uint64_t begin = BucketOf(hash, buckets) * kSlotsInBucket;
  for (std::uint64_t slot = begin; slot < begin + kSlotsInBucket; ++slot) {
    const Word found = slots_.Load(slot);
    if (found != 0 && ((found ^ hash) & kHashMask) == 0 && records_.Load(RecordOf(found)) == hash) {
      return slot;
    }
  }
  return slots_.size();
}

void RecordCache::Put(std::string_view key, std::string_view value) {
  Header header{std::hash<std::string_view>()(key), key.size(), value.size(), 0};
  if (key.size() > kMaxCachedKeyBytes || value.size() > kMaxValueBytes) return Remove(key);
  if (KeepsNothing()) return;
  const Writing writing(writes_);
  const std::uint64_t slot = FindSlot(header.hash, buckets_.load(std::memory_order_relaxed));
  if (slot != slots_.size()) {
    const std::uint64_t at = RecordOf(slots_.Load(slot));
    header.room = Header::Load(records_, at).room;
    if (header.needed() <= header.room && header.room <= 2 * header.needed()) {
      return Write(at, header, key, value);
    }
    Forget(slot);
  }
  header.room = header.needed();
  const std::optional<std::uint64_t> at = TakeRoom(header.room);
  if (!at) return;
  Write(*at, header, key, value);
  AddSlot(header.hash, *at);
}

// The record keeps its place: keys that come and go, as those of locks do, would else fill all the
// memory.
void RecordCache::Remove(std::string_view key) {
  if (KeepsNothing()) return;
  const Word hash = std::hash<std::string_view>()(key);
  const Writing writing(writes_);
  const std::uint64_t slot = FindSlot(hash, buckets_.load(std::memory_order_relaxed));
  if (slot == slots_.size()) return;
  const std::uint64_t at = RecordOf(slots_.Load(slot));
  records_.Store(at + 1, Header{hash, Header::kNoKey, 0, Header::Load(records_, at).room}.sizes());
}

void RecordCache::Forget(std::uint64_t slot) {
  slots_.Store(slot, 0);
  --used_slots_;
}

// A long record moves the short ones in its way to the new lap. Returns nullopt if that would copy
// more than a quarter of its own size, because readers find nothing in the meantime.
std::optional<std::uint64_t> RecordCache::TakeRoom(std::uint64_t words) {
  for (std::uint64_t moved = 0; moved <= words / 4;) {
    if (oldest_ >= end_ && next_ + words > records_.size()) {
      end_ = next_;
      next_ = oldest_ = 0;
    }
    if (oldest_ >= end_ || oldest_ >= next_ + words) {
      next_ += words;
      if (next_ > used_words_) used_words_.store(next_, std::memory_order_relaxed);
      return next_ - words;
    }
    const Header header = Header::Load(records_, oldest_);
    const std::optional<std::uint64_t> slot = SlotOfOldest(header.hash);
    const bool is_short = header.key_bytes != Header::kNoKey && header.room < kShortRecordWords;
    if (slot && is_short && words > kLongRecordWords) {
      MoveOldest(header, *slot);
      moved += header.room;
    } else if (slot) {
      Forget(*slot);
    }
    oldest_ += header.room;
  }
  return std::nullopt;
}

std::optional<std::uint64_t> RecordCache::SlotOfOldest(Word hash) const {
  const std::uint64_t begin =
      BucketOf(hash, buckets_.load(std::memory_order_relaxed)) * kSlotsInBucket;
  for (std::uint64_t slot = begin; slot < begin + kSlotsInBucket; ++slot) {
    if (slots_.Load(slot) == Slot(hash, oldest_)) return slot;
  }
  return std::nullopt;
}

// The two places may overlap, but the new one never lies behind the old one.
void RecordCache::MoveOldest(const Header& header, std::uint64_t slot) {
  for (std::uint64_t i = 0; i < header.needed(); ++i) {
    records_.Store(next_ + i, records_.Load(oldest_ + i));
  }
  slots_.Store(slot, Slot(header.hash, next_));
  next_ += header.room;
}

void RecordCache::AddSlot(Word hash, std::uint64_t at) {
  std::uint64_t buckets = buckets_.load(std::memory_order_relaxed);
  if (used_slots_ >= buckets * kUsualSlotsInBucket &&
      (buckets + 1) * kSlotsInBucket <= slots_.size() && buckets < kHashMask) {
    Split();
    ++buckets;
  }
  const std::uint64_t begin = BucketOf(hash, buckets) * kSlotsInBucket;
  std::uint64_t slot = begin;
  while (slot < begin + kSlotsInBucket && slots_.Load(slot) != 0) ++slot;
  if (slot < begin + kSlotsInBucket) {
    ++used_slots_;
  } else {  // the bucket is full: any of them makes way
    slot = begin + (hash >> kHashBits) % kSlotsInBucket;
  }
  slots_.Store(slot, Slot(hash, at));
}

// Adds a bucket, and moves there what belongs to it of the one that has stood for both.
void RecordCache::Split() {
  const std::uint64_t added = buckets_.load(std::memory_order_relaxed);
  const std::uint64_t from = BucketOf(added, added) * kSlotsInBucket;
  std::uint64_t to = added * kSlotsInBucket;
  for (std::uint64_t slot = from; slot < from + kSlotsInBucket; ++slot) {
    const Word found = slots_.Load(slot);
    if (found == 0 || BucketOf(found & kHashMask, added + 1) != added) continue;
    slots_.Store(to++, found);
    slots_.Store(slot, 0);
  }
  buckets_.store(added + 1, std::memory_order_release);
}

void RecordCache::Write(std::uint64_t at, const Header& header, std::string_view key,
                        std::string_view value) {
  records_.Store(at++, header.hash);
  records_.Store(at++, header.sizes());
  const auto store = [&](Word word) {
    records_.Store(at++, word);
    return true;
  };
  ForEachWord(key, store);
  ForEachWord(value, store);
}

}  // namespace quorate::storage
