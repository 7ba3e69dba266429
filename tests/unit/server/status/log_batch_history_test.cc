#include "src/server/status/log_batch_history.h"

#include <gtest/gtest.h>

namespace quorate::server::log_batch_history_test {
namespace {

// The tests identify a batch by its duration. 0 means that the entry has no batch.
std::int64_t BatchOf(const LogBatchHistory& history, raft::Index index) {
  const LogBatch* batch = history.Find(index);
  return batch == nullptr ? 0 : batch->took.count();
}

TEST(LogBatchHistory, HasNoBatchForAnEvictedEntry) {
  LogBatchHistory history;
  for (raft::Index index = 1; index <= LogBatchHistory::kMaxBatches + 1; ++index) {
    history.Record(index, index, raft::Duration(index), 1);
  }
  EXPECT_EQ(BatchOf(history, 1), 0);
  EXPECT_EQ(BatchOf(history, 2), 2);
}

TEST(LogBatchHistory, HasNoBatchForEntriesOfASnapshotOrAnEarlierRun) {
  LogBatchHistory history;
  history.Record(10, 12, raft::Duration(1), 3);
  history.Record(50, 50, raft::Duration(2), 1);
  for (const raft::Index index : {0U, 9U, 13U, 49U, 51U}) EXPECT_EQ(BatchOf(history, index), 0);
  EXPECT_EQ(BatchOf(history, 10), 1);
  EXPECT_EQ(BatchOf(history, 50), 2);
}

TEST(LogBatchHistory, FollowsATruncatedLog) {
  LogBatchHistory history;
  history.Record(1, 6, raft::Duration(1), 6);
  history.Record(7, 9, raft::Duration(2), 3);
  history.Record(4, 6, raft::Duration(3), 3);
  EXPECT_EQ(BatchOf(history, 3), 1);
  EXPECT_EQ(BatchOf(history, 4), 3);
  EXPECT_EQ(BatchOf(history, 7), 0);
}

}  // namespace
}  // namespace quorate::server::log_batch_history_test
