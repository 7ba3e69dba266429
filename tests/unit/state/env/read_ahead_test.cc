// The background reads that warm the page cache.
#include "storage/state/env/read_ahead.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <fstream>
#include <future>
#include <string>
#include <thread>

#include "tests/support/storage_test_util.h"

namespace quorate::storage::read_ahead_test {
namespace {

constexpr std::uint64_t kChunk = ReadAhead::kChunkBytes;
constexpr std::uint64_t kFileBytes = 3 * kChunk + 100;

class ReadAheadTest : public testing::Test {
 protected:
  void SetUp() override {
    std::ofstream(path_) << std::string(kFileBytes, 'x');
    const int file = ::open(path_.c_str(), O_RDONLY | O_CLOEXEC);
    ASSERT_GE(file, 0);
    ::fsync(file);
    ::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
    mapped_ = ::mmap(nullptr, kFileBytes, PROT_READ, MAP_SHARED, file, 0);
    ::close(file);
    ASSERT_NE(mapped_, MAP_FAILED);
    for (std::uint64_t offset = 0; offset < kFileBytes; offset += kChunk) {
      if (IsCached(offset)) GTEST_SKIP() << "this file system keeps its files in memory";
    }
  }
  void TearDown() override {
    if (mapped_ != MAP_FAILED) ::munmap(mapped_, kFileBytes);
  }

  // `offset` must be the start of a page.
  bool IsCached(std::uint64_t offset) const {
    unsigned char resident = 0;
    return ::mincore(static_cast<char*>(mapped_) + offset, 1, &resident) == 0 && resident % 2 == 1;
  }

  // ReadAhead waits only for the last page of a chunk, and a disk may deliver the others later.
  bool BecomesCached(std::uint64_t offset) const {
    // Real time: the limit only guards against a hang.
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(5);
    while (!IsCached(offset) && std::chrono::steady_clock::now() < deadline) {
      std::this_thread::yield();
    }
    return IsCached(offset);
  }

  // The destructor of ReadAhead waits for the request that it has begun.
  static void Serve(const FileOffset& miss, bool fits_in_memory) {
    std::promise<void> begun;
    const std::future<void> has_begun = begun.get_future();
    ReadAhead read_ahead([&] {
      begun.set_value();
      return fits_in_memory;
    });
    read_ahead.Request(miss);
    has_begun.wait();
  }

  TemporaryDirectory root_{"read_ahead"};
  const std::string path_ = root_ / "table";
  void* mapped_ = MAP_FAILED;
};

TEST_F(ReadAheadTest, LoadsOnlyTheChunkAroundTheMiss) {
  Serve({.offset = kChunk + kChunk / 2, .path = path_}, true);
  EXPECT_FALSE(IsCached(0));
  EXPECT_TRUE(BecomesCached(kChunk));
  EXPECT_FALSE(IsCached(2 * kChunk));
}

TEST_F(ReadAheadTest, LoadsTheShortLastChunk) {
  Serve({.offset = kFileBytes - 1, .path = path_}, true);
  EXPECT_TRUE(IsCached(3 * kChunk));
}

TEST_F(ReadAheadTest, LoadsNothingOfADatabaseThatExceedsTheMemory) {
  Serve({.offset = kChunk, .path = path_}, false);
  EXPECT_FALSE(IsCached(kChunk));
}

TEST_F(ReadAheadTest, IgnoresADeletedFile) {
  Serve({.offset = 0, .path = root_ / "deleted"}, true);
  EXPECT_FALSE(IsCached(0));
}

}  // namespace
}  // namespace quorate::storage::read_ahead_test
