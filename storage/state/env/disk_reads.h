// Lets a thread observe and control its reads of tables that miss the page cache. It takes effect
// on databases that use PageCacheEnv(). No result may depend on it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace quorate::storage {

struct FileOffset {
  std::uint64_t offset = 0;
  std::string path;

  bool operator==(const FileOffset&) const = default;
};

// Counts this thread's reads that waited for data which no read-ahead had requested.
inline std::uint64_t& DiskWaitsOfThread() {
  thread_local std::uint64_t waits = 0;
  return waits;
}

// While this exists, a read on this thread fails with Busy if it would have to wait for the disk.
// If the file system cannot tell, every read fails.
class NoWaiting {
 public:
  NoWaiting() : outer_(std::exchange(current_, this)) {}
  ~NoWaiting() { current_ = outer_; }
  NoWaiting(const NoWaiting&) = delete;
  NoWaiting& operator=(const NoWaiting&) = delete;

  static NoWaiting* Current() { return current_; }  // may be null

  // A failed read requests its data from the disk. Only recent kernels do that by themselves.
  bool starts_reads = false;
  std::uint64_t started_bytes = 0;
  // If set, a cursor fails instead of sorting more keys of a memtable, or of waiting for a sort.
  std::optional<std::size_t> max_sorted_keys;
  // The last read that failed because its data was not in the page cache.
  std::optional<FileOffset> miss;

 private:
  static inline thread_local NoWaiting* current_ = nullptr;
  NoWaiting* const outer_;
};

// While this exists, a read on this thread that waits for the disk also loads the data that follows
// it. It is meant for reads in stored order that leave gaps.
class LargeReads {
 public:
  // Network volumes count this size as two operations.
  static constexpr std::uint64_t kBytes = 512 << 10;

  LargeReads() : outer_(std::exchange(current_, this)) {}
  ~LargeReads() { current_ = outer_; }
  LargeReads(const LargeReads&) = delete;
  LargeReads& operator=(const LargeReads&) = delete;

  static LargeReads* Current() { return current_; }  // may be null

  std::uint64_t loaded_bytes() const { return loaded_bytes_; }
  // Counts a large read at `start`. Returns false if the previous one is still loading that place.
  bool Add(FileOffset start) {
    if (start.path == last_.path && start.offset - last_.offset < kBytes) return false;
    last_ = std::move(start);
    loaded_bytes_ += kBytes;
    return true;
  }

 private:
  static inline thread_local LargeReads* current_ = nullptr;
  LargeReads* const outer_;
  FileOffset last_;
  std::uint64_t loaded_bytes_ = 0;
};

}  // namespace quorate::storage
