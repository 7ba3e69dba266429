// The parts of a snapshot: the sorter, the bbolt writer and the queue of jobs.
#include <gtest/gtest.h>

#include <future>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "base/little_endian.h"
#include "base/sorter.h"
#include "src/etcd_api/snapshot/bolt_writer.h"
#include "src/etcd_api/snapshot/jobs.h"
#include "src/etcd_format/bolt.h"
#include "src/etcd_format/schema.h"
#include "tests/support/memory_file_system.h"

namespace quorate::etcd_api::etcd_snapshot_test {

using Rows = std::vector<std::pair<std::string, std::string>>;
using storage::LoadInt;

struct FakeScratch : storage::Scratch {
  storage::Result<std::unique_ptr<storage::File>> CreateFile() override {
    QUORATE_RETURN_IF_ERROR(files.CreateDirectory("d"));
    return files.Open("d/runs", storage::OpenMode::kCreate);
  }
  storage::Status CheckSpace() override {
    return full ? storage::Fail(storage::ErrorCode::kNoSpace, "full") : storage::Status();
  }

  storage::MemoryFileSystem files;
  bool full = false;
};

storage::Result<Rows> Sorted(storage::Sorter& sorter) {
  Rows rows;
  QUORATE_RETURN_IF_ERROR(sorter.ForEach([&](std::string_view key, std::string_view value) {
    rows.emplace_back(key, value);
    return storage::Status();
  }));
  return rows;
}

TEST(SnapshotSorter, SortsWithAnyRunSize) {
  for (const std::size_t run_bytes : {1U, 20'000U, 1U << 20}) {
    FakeScratch scratch;
    storage::Sorter sorter(scratch, run_bytes);
    std::mt19937_64 random(run_bytes);
    std::map<std::string, std::string> expected;
    for (int i = 0; i < 300; ++i) {
      const std::string key = etcd_format::EncodeNumber(random());
      expected[key].assign(random() % (i % 50 == 0 ? 30'000 : 40), key.back());
      ASSERT_TRUE(sorter.Add(key, expected[key]));
    }
    for (int pass = 0; pass < 2; ++pass) {
      EXPECT_EQ(Sorted(sorter).value(), Rows(expected.begin(), expected.end()));
    }
  }
}

TEST(SnapshotSorter, NeedsSpaceOnlyForSeveralRuns) {
  FakeScratch scratch;
  storage::Sorter sorter(scratch, 100);
  scratch.full = true;
  ASSERT_TRUE(sorter.Add("a", std::string(60, 'v')));
  EXPECT_TRUE(sorter.CheckSpace());
  EXPECT_FALSE(sorter.Add("b", std::string(60, 'v')));
  scratch.full = false;
  ASSERT_TRUE(sorter.Add("b", std::string(60, 'v')));
  scratch.full = true;
  EXPECT_FALSE(sorter.CheckSpace());
}

TEST(SnapshotSorter, DetectsACorruptFile) {
  FakeScratch scratch;
  storage::Sorter sorter(scratch, 1);
  ASSERT_TRUE(sorter.Add("a", "one") && sorter.Add("b", "two") && Sorted(sorter));
  scratch.files.Written("d/runs").back() = 'x';
  EXPECT_FALSE(Sorted(sorter));
}

// Appends the rows under a page, and returns the number of its pages and theirs.
std::uint64_t ReadTree(std::string_view file, std::uint64_t id, Rows& rows) {
  const std::string_view page = file.substr(id * BoltWriter::kPageBytes);
  const auto header = LoadInt<etcd_format::PageHeader>(page);
  EXPECT_EQ(header.id, id);
  std::uint64_t pages = 1 + header.overflow;
  for (std::size_t i = 1; i <= header.count; ++i) {
    const std::string_view at = page.substr(16 * i);
    if (header.flags == etcd_format::kLeafPage) {
      const auto leaf = LoadInt<etcd_format::LeafElement>(at);
      rows.emplace_back(at.substr(leaf.offset, leaf.key_size),
                        at.substr(leaf.offset + leaf.key_size, leaf.value_size));
      continue;
    }
    const auto branch = LoadInt<etcd_format::BranchElement>(at);
    const std::size_t first = rows.size();
    pages += ReadTree(file, branch.child, rows);
    EXPECT_GE(header.count, 2);
    EXPECT_EQ(at.substr(branch.offset, branch.key_size), rows.at(first).first);
  }
  return pages;
}

// Long keys make the tree deep.
TEST(BoltWriter, WritesValidTreesOfEverySize) {
  for (Rows rows; rows.size() < 150;) {
    std::string file;
    BoltWriter writer(file);
    for (const auto& [key, value] : rows) writer.Put(key, value);
    writer.EndBucket("b");
    const std::string head = writer.Finish();
    file.insert(0, head);

    const auto meta = LoadInt<etcd_format::Meta>(file, sizeof(etcd_format::PageHeader));
    Rows buckets;
    Rows read;
    std::uint64_t pages = ReadTree(file, meta.buckets.root, buckets);
    pages += ReadTree(file, LoadInt<std::uint64_t>(buckets.at(0).second), read);
    ASSERT_EQ(read, rows);
    ASSERT_EQ(head.size() + pages * meta.page_size, file.size());
    ASSERT_EQ(meta.pages * meta.page_size, file.size());
    rows.emplace_back(etcd_format::EncodeNumber(rows.size()) + std::string(900, 'k'),
                      std::string(rows.size() % 9 == 0 ? 9'000 : 3'000, 'v'));
  }
}

TEST(BoltWriter, PacksValuesOfHalfAPage) {
  std::string file;
  BoltWriter writer(file);
  for (unsigned i = 0; i < 500; ++i) {
    writer.Put(etcd_format::EncodeNumber(i), std::string(2'100, 'v'));
  }
  EXPECT_LT(file.size(), 500U * 2'450);
}

TEST(SnapshotJobs, FlushEndsWithItsPatience) {
  Job job([] {});
  const auto impatient = [](auto /*waited*/) -> storage::Status {
    return storage::Fail(storage::ErrorCode::kExpired, "slow");
  };
  job.Send({"a"});
  EXPECT_FALSE(job.Flush(impatient));
  EXPECT_EQ(job.TakeMessage(), "a");
  EXPECT_TRUE(job.Flush(impatient));
}

TEST(SnapshotJobs, LimitsWaitingJobsAndCancelsAtDestruction) {
  std::promise<void> started;
  const auto running = std::make_shared<Job>([&] { started.set_value(); });
  JobQueue queue("test", 1);
  ASSERT_TRUE(queue.Add(running, [&] {
    running->Send({"unread"});
    EXPECT_FALSE(running->Flush([](auto /*waited*/) { return storage::Status(); }));
  }));
  started.get_future().wait();
  std::shared_ptr<Job> last;
  for (std::size_t i = 0; i < JobQueue::kMaxWaiting; ++i) {
    last = std::make_shared<Job>([] {});
    ASSERT_TRUE(queue.Add(last, [] { ADD_FAILURE(); }));
  }
  const auto extra = std::make_shared<Job>([] {});
  EXPECT_FALSE(queue.Add(extra, [] {}));
  last->Cancel();
  EXPECT_TRUE(queue.Add(extra, [] {}));
}

}  // namespace quorate::etcd_api::etcd_snapshot_test
