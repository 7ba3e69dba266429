// Detects sequential reads of a file, so that the disk can work ahead of the reader.
#pragma once

#include <algorithm>
#include <cstdint>

namespace quorate::storage {

// Tables are opened for random access, which disables the kernel's read-ahead. RocksDB's own starts
// again with every iterator, and a scan has a new iterator for each page.
class SequentialReads {
 public:
  struct Range {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
  };

  static constexpr std::uint64_t kMinRunBytes = 256 << 10;
  static constexpr std::uint64_t kMaxAheadBytes = 2 << 20;

  // Returns the range to prefetch, which is usually empty. The prefetched data that is still unread
  // never exceeds what the run has read.
  Range OnRead(Range read) {
    // A new iterator repeats the last blocks of the previous one.
    const bool continues = read.begin >= run_.begin && read.begin <= run_.end &&
                           run_.end - read.begin <= kMaxAheadBytes;
    if (!continues) {
      run_ = read;
      prefetched_ = 0;
      return {};
    }
    if (read.end <= run_.end) return {};
    run_.end = read.end;
    const std::uint64_t ahead = std::min(run_.end - run_.begin, kMaxAheadBytes);
    if (ahead < kMinRunBytes || prefetched_ > run_.end + ahead / 2) return {};
    const Range next{std::max(prefetched_, run_.end), run_.end + ahead};
    prefetched_ = next.end;
    return next;
  }

  bool HasPrefetched(std::uint64_t offset) const {
    return offset >= run_.end && offset < prefetched_;
  }

 private:
  Range run_;
  std::uint64_t prefetched_ = 0;
};

}  // namespace quorate::storage
