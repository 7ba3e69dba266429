// The base level follows the size of flushes, so that a small flush does not rewrite all keys.
#include "storage/state/env/base_level.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <random>
#include <string>

#include "storage/state/db/engine.h"
#include "tests/support/storage_test_util.h"

namespace quorate::storage::base_level_test {
namespace {

constexpr std::uint64_t kMiB = 1 << 20;

class BaseLevelSize : public testing::Test {
 protected:
  // Adds incompressible data.
  void Store(std::uint64_t bytes) {
    std::string value(bytes, '\0');
    for (char& byte : value) byte = static_cast<char>(random_());
    rocksdb::WriteOptions write;
    write.disableWAL = true;
    ASSERT_TRUE(engine_->db->Put(write, std::to_string(random_()), value).ok());
    ASSERT_TRUE(engine_->db->Flush({}).ok());
  }
  std::uint64_t SizeAfterFlush(std::uint64_t table_bytes) {
    level_.OnFlush(*engine_->db, *engine_->data, table_bytes);
    return engine_->db->GetOptions(engine_->data.get()).max_bytes_for_level_base;
  }

 private:
  std::mt19937 random_{1};
  TemporaryDirectory root_{"base_level"};
  const std::unique_ptr<Engine> engine_ = OpenEngine(root_ / "db", {}).value();
  BaseLevel level_;
};

TEST_F(BaseLevelSize, IsUnchangedWhileTheFamilyHoldsFewFlushes) {
  Store(4 * kMiB);
  EXPECT_EQ(SizeAfterFlush(kMiB / 16), kBaseLevelBytes);
}

TEST_F(BaseLevelSize, IsAQuarterOfTheFamilyAfterSmallFlushes) {
  Store(4 * kMiB);
  const std::uint64_t first = SizeAfterFlush(1000);
  EXPECT_EQ(first / kMiB, 1U);
  Store(2 * kMiB);
  EXPECT_EQ(SizeAfterFlush(1000), first);
  Store(6 * kMiB);
  EXPECT_EQ(SizeAfterFlush(1000) / kMiB, 3U);
}

TEST_F(BaseLevelSize, GrowsAtOnceAndShrinksSlowly) {
  Store(4 * kMiB);
  ASSERT_LT(SizeAfterFlush(1000), 2 * kMiB);
  EXPECT_EQ(SizeAfterFlush(32 * kMiB), kBaseLevelBytes);
  for (int i = 0; i < 20; ++i) EXPECT_EQ(SizeAfterFlush(1000), kBaseLevelBytes);
  for (int i = 0; i < 50; ++i) SizeAfterFlush(1000);
  EXPECT_LT(SizeAfterFlush(1000), 3 * kMiB);
}

}  // namespace
}  // namespace quorate::storage::base_level_test
