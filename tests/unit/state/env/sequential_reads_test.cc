#include "storage/state/env/sequential_reads.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace quorate::storage::sequential_reads_test {
namespace {

constexpr std::uint64_t kBlock = 16 << 10;

bool Prefetches(SequentialReads& reads, std::uint64_t offset, std::uint64_t size = kBlock) {
  const SequentialReads::Range next = reads.OnRead({offset, offset + size});
  return next.begin < next.end;
}

TEST(SequentialReads, PrefetchesEachByteOnceAndBeforeItIsRead) {
  SequentialReads reads;
  std::uint64_t prefetched = SequentialReads::kMinRunBytes;
  for (std::uint64_t end = kBlock; end < 1000 * kBlock; end += kBlock) {
    ASSERT_LE(end, prefetched);
    const SequentialReads::Range next = reads.OnRead({end - kBlock, end});
    EXPECT_FALSE(Prefetches(reads, end - kBlock)) << "the next page repeats a block";
    if (next.begin == next.end) continue;
    EXPECT_EQ(next.begin, prefetched);
    EXPECT_LE(next.end, 2 * end);
    EXPECT_LE(next.end, end + SequentialReads::kMaxAheadBytes);
    prefetched = next.end;
  }
}

TEST(BackwardReads, PrefetchesEachByteOnceDownToTheStartOfTheFile) {
  BackwardReads reads;
  std::uint64_t prefetched = 998 * kBlock;
  for (std::uint64_t end = 1000 * kBlock; end > 0; end -= kBlock) {
    ASSERT_GE(end - kBlock, prefetched);
    EXPECT_EQ(reads.HasPrefetched(end - kBlock), end <= 998 * kBlock);
    const BackwardReads::Range next = reads.OnRead({end - kBlock, end});
    if (next.begin == next.end) continue;
    EXPECT_EQ(next.end, prefetched);
    prefetched = next.begin;
  }
  for (std::uint64_t begin = 2000 * kBlock; begin < 2100 * kBlock; begin += kBlock) {
    const BackwardReads::Range next = reads.OnRead({begin, begin + kBlock});
    EXPECT_EQ(next.begin, next.end) << "these reads go forward";
  }
}

TEST(SequentialReads, IgnoresPointReadsOfAnySize) {
  SequentialReads reads;
  for (std::uint64_t i = 1; i < 1000; ++i) EXPECT_FALSE(Prefetches(reads, 2 * i * kBlock));
  EXPECT_FALSE(Prefetches(reads, kBlock, 100 * kBlock));
  EXPECT_FALSE(Prefetches(reads, kBlock, 100 * kBlock));
}

TEST(SequentialReads, PrefetchesAgainForASecondScan) {
  SequentialReads reads;
  for (int scan = 0; scan < 2; ++scan) {
    int prefetches = 0;
    for (std::uint64_t i = 0; i < 1000; ++i) prefetches += Prefetches(reads, i * kBlock) ? 1 : 0;
    EXPECT_GT(prefetches, 10);
  }
}

}  // namespace
}  // namespace quorate::storage::sequential_reads_test
