// The queue in which a replica check sorts its references.
#include "storage/state/values/spilling_queue.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <random>
#include <set>
#include <string>

#include "tests/support/storage_test_util.h"

namespace quorate::storage::spilling_queue_test {
namespace {

// Passes about 1.5 MB through a queue with 256 KiB of memory. Returns how often it was full.
int SortThrough(const std::string& directory) {
  SpillingQueue queue(directory, 256 << 10);
  std::multiset<std::string> expected;
  const auto drain = [&] {
    for (const std::string& item : std::exchange(expected, {})) {
      ASSERT_FALSE(queue.empty());
      ASSERT_EQ(queue.Pop().value(), item);
    }
    EXPECT_TRUE(queue.empty() && !queue.full());
  };
  std::mt19937 random(1);
  int times_full = 0;
  for (int i = 0; i < 5000; ++i) {
    const std::string padding(i % 100 == 0 ? 20'000 : 40, '\xff');
    queue.Push(*expected.insert(std::to_string(random() % 4000) + padding));
    if (!queue.full()) continue;
    ++times_full;
    drain();
  }
  drain();
  return times_full;
}

TEST(SpillingQueue, SortsMoreThanItsMemoryAndLeavesNoFile) {
  const TemporaryDirectory root("spilling_queue");
  SortThrough(root / ".");
  EXPECT_TRUE(std::filesystem::is_empty(root / "."));
}

TEST(SpillingQueue, SortsInPartsIfItCannotWriteAFile) {
  const TemporaryDirectory root("spilling_queue");
  EXPECT_EQ(SortThrough(root / "missing"), 5);
}

}  // namespace
}  // namespace quorate::storage::spilling_queue_test
