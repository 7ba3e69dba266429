// The log on a real disk, where it uses O_DIRECT and preallocates space without writing.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <random>
#include <string>
#include <thread>

#include "storage/files/posix_file_system.h"
#include "storage/log/log.h"
#include "storage/log/spare_segments.h"
#include "tests/unit/log/storage_log_model.h"

namespace quorate::storage::storage_log_disk_test {
namespace {

constexpr std::uint64_t kBytes = 4 << 20;  // the smallest file that uses O_DIRECT
constexpr std::size_t kPage = 4 << 10;

class LogOnDisk : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(::mkdtemp(directory_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(directory_); }

  std::unique_ptr<File> Filled(char with) const {
    auto file = files_->Open(directory_ + "/file", OpenMode::kCreate).value();
    EXPECT_TRUE(file->Write(0, std::string(kBytes, with)));
    EXPECT_TRUE(file->Sync());
    return file;
  }

  const std::unique_ptr<FileSystem> files_ = MakePosixFileSystem();
  std::string directory_ = testing::TempDir() + "/quorate_log_XXXXXX";
};

std::string CommandAt(raft::Index index) {
  return std::to_string(index) + std::string(index * 7919 % 30'000, 'x');
}

TEST_F(LogOnDisk, AppendsOfAnyLengthAreReadBack) {
  const auto file = Filled('-');
  std::mt19937_64 random(testing::UnitTest::GetInstance()->random_seed());
  std::string whole(100, '-');
  for (char letter = 0; whole.size() < kBytes; letter = static_cast<char>((letter + 1) % 100)) {
    const std::size_t to_page = kPage - whole.size() % kPage;
    const std::size_t wanted = random() % 4 == 0 ? to_page : 1 + random() % (8 * kPage);
    const std::string piece(std::min<std::size_t>(wanted, kBytes - whole.size()), letter);
    if (random() % 8 == 0) {  // as after a full disk, other data is written there first
      ASSERT_TRUE(file->WriteNext(whole.size(), std::string(piece.size(), '?')));
    }
    ASSERT_TRUE(file->WriteNext(whole.size(), piece));
    whole += piece;
    const std::size_t from = whole.size() - 1 - random() % std::min(whole.size(), 3 * kPage);
    ASSERT_EQ(file->Read(from, whole.size() - from).value(), whole.substr(from));
  }
  EXPECT_EQ(file->Read(kBytes - 1, 100).value().size(), 1U);
  const auto again = files_->Open(directory_ + "/file", OpenMode::kReadOnly).value();
  EXPECT_TRUE(again->Read(0, 2 * kBytes).value() == whole);
}

TEST_F(LogOnDisk, APlainWriteInBetweenIsNotUndone) {
  const auto file = Filled('-');
  ASSERT_TRUE(file->WriteNext(0, "old"));
  ASSERT_TRUE(file->Write(0, "new"));
  ASSERT_TRUE(file->WriteNext(3, " header"));
  EXPECT_EQ(file->Read(0, 10).value(), "new header");
}

TEST_F(LogOnDisk, ASegmentPreparedInAHurryIsAllocatedAndZeroed) {
  const auto file =
      PrepareSegment(*files_, directory_, kBytes, [](std::uint64_t) { return false; }).value();
  EXPECT_TRUE(file->Read(0, 2 * kBytes).value() == std::string(kBytes, '\0'));
  struct stat status{};
  ASSERT_EQ(::stat((directory_ + "/prepared.tmp").c_str(), &status), 0);
  EXPECT_GE(static_cast<std::uint64_t>(status.st_blocks) * 512, kBytes);
}

TEST_F(LogOnDisk, TheWriterHurriesSegmentPreparation) {
  const int probe = ::creat((directory_ + "/probe").c_str(), 0600);
  ASSERT_GE(probe, 0);
  const bool can_reserve = ::fallocate(probe, 0, 0, kPage) == 0;
  ::close(probe);
  if (!can_reserve) GTEST_SKIP() << "this file system cannot preallocate space";
  constexpr std::uint64_t kLong = 128 << 20;
  SpareSegments spare(*files_, directory_, kLong);
  std::atomic<std::uint64_t> reached{0};
  std::jthread ahead([&] {
    EXPECT_TRUE(spare.PrepareAhead([&](std::uint64_t zeros) {
      reached = zeros + 1;
      // Real time: the writer has a minute to interrupt before half of the segment is written.
      std::this_thread::sleep_for(std::chrono::milliseconds(250));
      return true;
    }));
  });
  while (reached == 0) std::this_thread::yield();
  ASSERT_TRUE(spare.PrepareNow(kLong));
  EXPECT_LT(reached, kLong / 2);
  EXPECT_EQ(spare.capacity(), kLong);
}

TEST_F(LogOnDisk, EntriesAreReadFromNewAndRecycledSegmentsAndAfterARestart) {
  const LogOptions options{.segment_bytes = kBytes};
  ASSERT_TRUE(Log::Create(*files_, directory_, options, Founding()));
  raft::Index last = 0;
  for (int life = 0; life < 2; ++life) {
    const std::unique_ptr<Log> log = Log::Open(*files_, directory_, options).value().log;
    const auto expect_back = [&](raft::Index first) {
      const auto entries = log->Read(first, last, 4 * kBytes).value();
      ASSERT_EQ(entries.size(), last + 1 - first);
      for (const raft::Entry& one : entries) ASSERT_EQ(one.data.view(), CommandAt(one.index));
    };
    if (last > 0) expect_back(log->stats().first);
    while (log->stats().recycled < 3) {
      ++last;
      const auto batch = MakeBatch(raft::HardState{1, 1}, {MakeEntry(last, 1, CommandAt(last))});
      ASSERT_TRUE(log->Append({&batch, 1}));
      expect_back(last);
      ASSERT_TRUE(log->Cut(log->CutPoint(last - std::min<raft::Index>(last, 50))));
    }
  }
}

}  // namespace
}  // namespace quorate::storage::storage_log_disk_test
