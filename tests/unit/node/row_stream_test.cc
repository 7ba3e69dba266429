// RowStream: the same bytes in whatever order they are read, and only then a valid backup.
#include "src/node/snapshot/row_stream.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/files/backup.h"
#include "storage/files/backup_rows.h"
#include "tests/support/memory_file_system.h"

namespace quorate::storage::row_stream_test {
namespace {

constexpr std::size_t kChunk = 256 << 10;

struct Script {
  std::vector<std::size_t> sizes;  // of the blocks
  std::size_t reads = 0;
  bool fails = false;

  std::string Block(std::size_t number) const {
    std::string block(sizes[number], static_cast<char>(number));
    return block;
  }
};

class ScriptedRows final : public LiveRows {
 public:
  explicit ScriptedRows(Script& script) : script_(script) {}

  Result<std::string> ReadBlock(RowPlace& place) override {
    ++script_.reads;
    const std::size_t number = place.name.size();
    place.name += '+';
    if (script_.fails) return Fail(ErrorCode::kIo, "injected");
    return number < script_.sizes.size() ? script_.Block(number) : std::string();
  }

 private:
  Script& script_;
};

std::string ReadInOrder(Script& script) {
  RowStream stream(std::make_unique<ScriptedRows>(script));
  std::string all;
  for (std::size_t got = kChunk; got == kChunk;) {
    const std::string chunk = stream.Read(all.size(), kChunk).value();
    got = chunk.size();
    all += chunk;
  }
  return all;
}

Result<std::vector<std::string>> BlocksOfBackup(const std::string& rows) {
  MemoryFileSystem files;
  QUORATE_RETURN_IF_ERROR(files.CreateDirectory("/d"));
  const auto file = files.Open("/d/backup", OpenMode::kCreate);
  if (!file) return Forward(file);
  QUORATE_RETURN_IF_ERROR((*file)->Write(0, BackupHeader(RowsManifest({})) + rows));
  const Result<BackupContents> contents = OpenBackup(**file);
  if (!contents) return Forward(contents);
  std::vector<std::string> blocks;
  const auto keep = [&](std::string_view block) {
    blocks.emplace_back(block);
    return Status();
  };
  QUORATE_RETURN_IF_ERROR(ReadRowBlocks(**file, *contents, keep));
  return blocks;
}

TEST(RowStreamTest, ABackupOfItHasItsBlocks) {
  using Sizes = std::vector<std::size_t>;
  // With the frame and the trailer, the second stream fills a chunk exactly.
  for (const Sizes& sizes : {Sizes(), Sizes(1, kChunk - 16), Sizes{1, 3 * kChunk, 7, 2 * kChunk}}) {
    Script script{sizes};
    const auto blocks = BlocksOfBackup(ReadInOrder(script));
    ASSERT_TRUE(blocks) << blocks.error().message;
    ASSERT_EQ(blocks->size(), sizes.size());
    for (std::size_t i = 0; i < sizes.size(); ++i) EXPECT_TRUE((*blocks)[i] == script.Block(i));
    EXPECT_EQ(script.reads, sizes.size() + 1);
  }
}

TEST(RowStreamTest, EveryTruncationAndFlippedBitIsRefused) {
  Script script{{5, 9}};
  const std::string rows = ReadInOrder(script);
  for (std::size_t at = 0; at < rows.size(); ++at) {
    EXPECT_FALSE(BlocksOfBackup(rows.substr(0, at))) << at;
    for (int bit = 0; bit < 8; ++bit) {
      std::string damaged = rows;
      damaged[at] = static_cast<char>(damaged[at] ^ (1 << bit));
      EXPECT_FALSE(BlocksOfBackup(damaged)) << "bit " << bit << " of byte " << at;
    }
  }
  EXPECT_FALSE(BlocksOfBackup(rows + "x"));
}

TEST(RowStreamTest, ReadsMayBeRepeatedOvertakenAndFail) {
  Script script{std::vector<std::size_t>(20, 100'000)};
  const std::string expected = ReadInOrder(script);
  RowStream stream(std::make_unique<ScriptedRows>(script));
  ASSERT_TRUE(stream.Read(0, kChunk));
  script.fails = true;
  EXPECT_FALSE(stream.Read(kChunk, kChunk));
  script.fails = false;
  for (const std::size_t chunk : {1U, 5U, 2U, 2U, 0U, 7U, 3U, 6U, 7U, 4U}) {
    const std::string read = stream.Read(chunk * kChunk, kChunk).value();
    EXPECT_TRUE(read == expected.substr(chunk * kChunk, kChunk)) << chunk;
  }
  EXPECT_EQ(stream.Read(UINT64_MAX, kChunk).value(), "");
}

TEST(RowStreamTest, ARepeatedReadCostsLittleOrIsRefused) {
  constexpr std::size_t kBlocks = RowStream::kRepeatableBytes / kChunk + 20;
  Script script{std::vector<std::size_t>(kBlocks, kChunk)};
  RowStream stream(std::make_unique<ScriptedRows>(script));
  constexpr std::uint64_t kFurthest = (kBlocks - 2) * kChunk;
  ASSERT_TRUE(stream.Read(kFurthest, kChunk));
  script.reads = 0;
  ASSERT_TRUE(stream.Read(kFurthest - RowStream::kRepeatableBytes, kChunk));
  ASSERT_TRUE(stream.Read(kFurthest, kChunk));
  EXPECT_LE(script.reads, 4U);
  const Result<std::string> first = stream.Read(0, kChunk);
  ASSERT_FALSE(first);
  EXPECT_EQ(first.error().code, ErrorCode::kInvalid);
}

}  // namespace
}  // namespace quorate::storage::row_stream_test
