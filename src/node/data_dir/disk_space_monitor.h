// Decides whether the disk is full, and whether the database exceeds its size limit.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "raft/raft.h"
#include "src/node/host/host.h"
#include "src/node/host/reporter.h"
#include "storage/log/log.h"

namespace quorate::server {

// The result of the last disk check.
struct DiskUsage {
  storage::LogStats log;
  std::uint64_t log_bytes_unflushed = 0;  // the log after `flushed`
  std::uint64_t database_bytes = 0;
  raft::Index flushed = 0;  // the last entry that is durable in the database
  std::uint64_t free_bytes = 0;
  std::uint64_t snapshot_bytes = 0;  // snapshots that are kept for peers and clients
  std::string full_reason;           // why entries are rejected, or empty if they are accepted
  std::string directory_error;       // why the free space could not be measured
  bool lacks_inodes = false;
};

// The decision rests on the last disk check, on the write attempts since then, and on the
// operator's limits. The monitor does no I/O: LogRetention runs the checks and frees space.
// Event loop only.
class DiskSpaceMonitor {
 public:
  struct Limits {
    std::uint64_t min_free_bytes = 0;
    std::uint64_t max_database_bytes = 0;  // 0 means no limit
    raft::Duration check_interval{0};
  };
  struct Deps {
    Host& host;
    raft::Raft& core;
    Reporter& reporter;
  };
  // The writers that can run out of space independently of each other.
  enum class Consumer : std::uint8_t { kLog, kDatabase, kNextSegment };

  // `log_path` identifies the disk in messages.
  DiskSpaceMonitor(const Limits& limits, std::string log_path, const Deps& deps);

  // Periodic checks.
  raft::Time next_check() const { return next_check_; }
  void ScheduleCheck(raft::Time when) { next_check_ = when; }
  void BeginCheck() { written_since_check_ = 0; }
  // Stores the result, except that `full_reason` changes only in UpdateDiskFull(). Each consumer
  // that is out of space may make one more attempt.
  void FinishCheck(DiskUsage usage);

  // Write attempts. MayAttempt() uses up the retry of a consumer that is out of space.
  bool MayAttempt(Consumer consumer);
  // Returns true if UpdateDiskFull() may now reach a different result.
  bool RecordAttempt(Consumer consumer, bool had_space);
  bool IsOutOfSpace(Consumer consumer) const {
    return consumers_[static_cast<std::size_t>(consumer)].out_of_space;
  }
  // A fast writer can fill a small disk between two checks, so this may move the next one forward.
  void RecordLogWrite(std::size_t bytes, raft::Time now);

  // Recomputes full(), reports a change, and tells the core. The goal is to reject entries before
  // the disk is so full that the log fails in the middle of a batch.
  void UpdateDiskFull();
  // Recomputes database_full() and reports a change.
  void UpdateDatabaseFull();

  const DiskUsage& usage() const { return usage_; }
  // True if entries are rejected, for one of the next two reasons.
  bool full() const { return !usage_.full_reason.empty(); }
  bool out_of_space() const { return full() && directory_error_.empty(); }
  // True if out_of_space() is due to a lack of inodes.
  bool out_of_inodes() const { return out_of_inodes_; }
  // Empty unless the data directory is gone or inaccessible.
  const std::string& directory_error() const { return directory_error_; }
  // True from when the database exceeds its limit until it is a sixteenth below the limit again.
  bool database_full() const { return database_full_; }
  // The space that a full database grants to the side effects of the writes that it still accepts.
  std::uint64_t DatabaseReserveBytes() const;
  // The growth of a full database above its smallest size since it became full.
  std::uint64_t GrowthWhileFull() const { return usage_.database_bytes - smallest_while_full_; }
  // Explains a WriteStatus::kDiskFull.
  std::string NoSpaceReason() const;
  // With fewer free bytes than this, the disk counts as full.
  std::uint64_t FreeBytesNeeded() const;

 private:
  struct ConsumerState {
    bool out_of_space = false;
    bool retry = false;  // one more attempt is allowed
  };

  bool FailsForInodes() const;
  std::string DescribeShortage() const;
  void UpdateFullReason(raft::Time now);

  const Limits limits_;
  const std::string log_path_;
  const Deps deps_;
  raft::Time next_check_{0};
  std::uint64_t written_since_check_ = 0;
  DiskUsage usage_;
  std::string directory_error_;  // changes together with `full_reason`
  bool out_of_inodes_ = false;   // likewise
  bool database_full_ = false;
  std::uint64_t smallest_while_full_ = 0;  // the current size if the database is not full
  std::array<ConsumerState, 3> consumers_;
  std::optional<raft::Time> space_available_since_;  // set only while full()
};

}  // namespace quorate::server
