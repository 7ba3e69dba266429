// Records that were lately written or read, in memory.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/state/memory/huge_pages.h"

namespace quorate::storage {

// A get among millions of keys costs RocksDB several microseconds: it waits for memory at each step
// of its way through indexes and blocks. Here the way is one line of a hash table and the record
// itself.
//
// It may forget any record at any time, oldest first when it is full, and never answers with
// another value than the last one put. Memory is taken as records come, and kept.
class RecordCache {
 public:
  // A user's value of 32 KiB and the head of its record. Longer ones would displace many others.
  static constexpr std::size_t kMaxValueBytes = (32 << 10) + 64;

  // Uses at most `bytes` of memory; too few for anything useful (below 64 KiB): keeps nothing.
  explicit RecordCache(std::uint64_t bytes);

  // Any thread, beside a writer, for which it never waits: it may then find nothing. True: `value`
  // is what was last put under `key`.
  bool Get(std::string_view key, std::string& value) const;
  // Any thread. A guess at the result of Get(), which copies nothing.
  bool MayHave(std::string_view key) const;

  // Any thread. Prefetch what Get() or Put() will look at: the slot, and a while later the record.
  void FetchSlot(std::string_view key) const;
  void FetchRecord(std::string_view key, std::size_t value_bytes) const;

  // The memory in use. Any thread.
  std::uint64_t bytes() const;

  // One thread at a time.
  void Put(std::string_view key, std::string_view value);
  void Remove(std::string_view key);

 private:
  using Word = std::uint64_t;
  struct Header;
  class Writing;

  // Memory of the system's, zero until written.
  class Region {
   public:
    explicit Region(std::uint64_t bytes);

    std::uint64_t size() const { return size_; }  // in words
    const Word* At(std::uint64_t at) const { return words_ + at; }
    // Every access is atomic: readers may look at what is just being written, and find out later.
    Word Load(std::uint64_t at) const {
      return std::atomic_ref<Word>(words_[at]).load(std::memory_order_acquire);
    }
    void Store(std::uint64_t at, Word word) {
      std::atomic_ref<Word>(words_[at]).store(word, std::memory_order_release);
    }
    // Like Load() for each of `count` words.
    void CopyTo(char* out, std::uint64_t at, std::uint64_t count) const;

   private:
    HugePages memory_;
    Word* words_;
    std::uint64_t size_;
  };

  bool KeepsNothing() const { return slots_.size() == 0 || records_.size() == 0; }
  bool TryGet(std::string_view key, Word hash, std::string& value) const;
  std::uint64_t FindSlot(Word hash, std::uint64_t buckets) const;
  std::optional<std::uint64_t> TakeRoom(std::uint64_t words);
  std::optional<std::uint64_t> SlotOfOldest(Word hash) const;
  void MoveOldest(const Header& header, std::uint64_t slot);
  void Forget(std::uint64_t slot);
  void AddSlot(Word hash, std::uint64_t at);
  void Split();
  void Write(std::uint64_t at, const Header& header, std::string_view key, std::string_view value);

  // Records, one behind the other, in laps: a new one takes the place of the oldest.
  Region records_;
  std::uint64_t next_ = 0;    // where the next one goes
  std::uint64_t oldest_ = 0;  // the first that is left of the last lap
  std::uint64_t end_ = 0;     // where that lap ended
  std::atomic<std::uint64_t> used_words_{0};  // the highest `next_` so far

  // The hash table: buckets of eight slots, a line of the processor's cache each, that are split
  // one after the other as records come (Litwin's linear hashing), so that none ever waits for all.
  Region slots_;
  std::atomic<std::uint64_t> buckets_;
  std::uint64_t used_slots_ = 0;

  std::atomic<std::uint64_t> writes_{0};  // odd while one is under way
};

}  // namespace quorate::storage
