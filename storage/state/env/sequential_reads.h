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

  explicit SequentialReads(std::uint64_t min_run_bytes = kMinRunBytes)
      : min_run_bytes_(min_run_bytes) {}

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
    if (ahead < min_run_bytes_ || prefetched_ > run_.end + ahead / 2) return {};
    const Range next{std::max(prefetched_, run_.end), run_.end + ahead};
    prefetched_ = next.end;
    return next;
  }

  bool HasPrefetched(std::uint64_t offset) const {
    return offset >= run_.end && offset < prefetched_;
  }

 private:
  std::uint64_t min_run_bytes_;
  Range run_;
  std::uint64_t prefetched_ = 0;
};

// The same for a descending scan, which reads a file from its end.
class BackwardReads {
 public:
  using Range = SequentialReads::Range;

  // RocksDB has no read-ahead in this direction, so this one also covers short scans.
  static constexpr std::uint64_t kMinRunBytes = 8 << 10;

  Range OnRead(Range read) { return Mirrored(mirrored_.OnRead(Mirrored(read))); }
  bool HasPrefetched(std::uint64_t offset) const {
    return mirrored_.HasPrefetched(Mirrored({offset, offset + 1}).begin);
  }

 private:
  // Offsets that would precede the file become 0.
  static Range Mirrored(Range range) {
    constexpr std::uint64_t kAxis = std::uint64_t{1} << 62;
    return {kAxis - std::min(range.end, kAxis), kAxis - std::min(range.begin, kAxis)};
  }

  SequentialReads mirrored_{kMinRunBytes};
};

}  // namespace quorate::storage
