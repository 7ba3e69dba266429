#include "src/node/data_dir/disk_space_monitor.h"

#include <algorithm>
#include <utility>

#include "raft/injected_bugs.h"
#include "storage/files/inodes.h"

namespace quorate::server {

DiskSpaceMonitor::DiskSpaceMonitor(const Limits& limits, std::string log_path, const Deps& deps)
    : limits_(limits), log_path_(std::move(log_path)), deps_(deps) {}

void DiskSpaceMonitor::FinishCheck(DiskUsage usage) {
  usage.full_reason = std::move(usage_.full_reason);
  usage_ = std::move(usage);
  if (!database_full_ || usage_.database_bytes < smallest_while_full_) {
    smallest_while_full_ = usage_.database_bytes;
  }
  for (ConsumerState& state : consumers_) state.retry = true;
}

bool DiskSpaceMonitor::MayAttempt(Consumer consumer) {
  ConsumerState& state = consumers_[static_cast<std::size_t>(consumer)];
  return !state.out_of_space || std::exchange(state.retry, false);
}

bool DiskSpaceMonitor::RecordAttempt(Consumer consumer, bool had_space) {
  const bool was_out_of_space =
      std::exchange(consumers_[static_cast<std::size_t>(consumer)].out_of_space, !had_space);
  return was_out_of_space || !had_space;
}

// Each byte counts twice: it may reduce the free space, and it must also be flushed.
void DiskSpaceMonitor::RecordLogWrite(std::size_t bytes, raft::Time now) {
  written_since_check_ += bytes;
  if (usage_.free_bytes < FreeBytesNeeded() + 2 * written_since_check_) {
    next_check_ = std::min(next_check_, now + limits_.check_interval / 50);
  }
}

// Flushing the unflushed log needs as much space again. A full disk needs a quarter more of the
// minimum to recover, so that the result does not change with every write.
std::uint64_t DiskSpaceMonitor::FreeBytesNeeded() const {
  return limits_.min_free_bytes + usage_.log_bytes_unflushed +
         (full() ? limits_.min_free_bytes / 4 : 0);
}

// A consumer stays out of space until its next attempt, even if inodes were freed before that.
bool DiskSpaceMonitor::FailsForInodes() const {
  const bool awaits_retry = out_of_inodes_ && usage_.free_bytes >= FreeBytesNeeded();
  return (usage_.lacks_inodes || awaits_retry) &&
         std::ranges::any_of(consumers_, &ConsumerState::out_of_space);
}

std::string DiskSpaceMonitor::DescribeShortage() const {
  if (!usage_.directory_error.empty()) {
    return "the data directory is missing or inaccessible (" + usage_.directory_error + ")";
  }
  if (FailsForInodes()) return storage::kNoInodesText;
  if (IsOutOfSpace(Consumer::kLog) || IsOutOfSpace(Consumer::kNextSegment)) {
    return "no space for another log segment";
  }
  if (IsOutOfSpace(Consumer::kDatabase)) return "no space for the database";
  const std::uint64_t needed = FreeBytesNeeded();
  if (usage_.log.segments == 0 || usage_.free_bytes >= needed) return {};
  return std::to_string(usage_.free_bytes) + " bytes are free, but " + std::to_string(needed) +
         " are required (--min-free-bytes plus pending database flushes)";
}

void DiskSpaceMonitor::UpdateDiskFull() {
  UpdateFullReason(deps_.host.Now());
  deps_.core.OnDiskFull(full());
}

void DiskSpaceMonitor::UpdateFullReason(raft::Time now) {
  QUORATE_INJECTED_BUG(kDiskStaysFull) {
    if (full()) return;
  }
  std::string shortage = DescribeShortage();
  // Space must stay available until the next check. Transient space, such as that released by a
  // failed flush, does not count.
  if (!shortage.empty() || !full()) space_available_since_.reset();
  if (shortage.empty() && full()) {
    if (!space_available_since_) space_available_since_ = now;
    if (now - *space_available_since_ < limits_.check_interval / 2) return;
  }
  const bool was_full = full();
  const bool was_lost = !directory_error_.empty();
  const bool was_out_of_inodes = std::exchange(out_of_inodes_, FailsForInodes());
  usage_.full_reason = std::move(shortage);
  directory_error_ = usage_.directory_error.empty() ? "" : usage_.full_reason;
  if (!directory_error_.empty()) {
    if (!was_lost) deps_.reporter.Warn(directory_error_ + ". This node rejects writes");
    return;
  }
  if (was_lost && !full()) return deps_.reporter.Info("the data directory is accessible again");
  if (out_of_inodes_ && !was_out_of_inodes) {
    return deps_.reporter.Warn("the disk of " + log_path_ + " is full: " + usage_.full_reason +
                               ". This node rejects writes until files are deleted, but still "
                               "serves reads");
  }
  if (full() == was_full) return;
  if (was_full) return deps_.reporter.Info("disk space recovered, accepting writes again");
  deps_.reporter.Warn("the disk of " + log_path_ + " is full: " + usage_.full_reason +
                      ". This node rejects writes until space is freed, but still serves reads");
}

// The hysteresis keeps the result from changing with every write.
void DiskSpaceMonitor::UpdateDatabaseFull() {
  const std::uint64_t max_bytes = limits_.max_database_bytes;
  const std::uint64_t limit = database_full_ ? max_bytes - max_bytes / 16 : max_bytes;
  const bool too_large = max_bytes > 0 && usage_.database_bytes > limit;
  if (std::exchange(database_full_, too_large) == too_large) return;
  if (!too_large) return deps_.reporter.Info("database size is below the limit again");
  deps_.reporter.Warn(NoSpaceReason() +
                      ": while this node is the leader, it rejects writes that add data");
}

// The minimum exceeds the longest response, so a client that waits for each one is not rejected.
std::uint64_t DiskSpaceMonitor::DatabaseReserveBytes() const {
  return std::max<std::uint64_t>(limits_.max_database_bytes / 16, 2 << 20);
}

std::string DiskSpaceMonitor::NoSpaceReason() const {
  if (database_full_) {
    return "the database has " + std::to_string(usage_.database_bytes) +
           " bytes, and the limit is " + std::to_string(limits_.max_database_bytes) +
           " (--max-database-bytes)";
  }
  return full() ? usage_.full_reason
                : "too many nodes have full or unusable disks to form a quorum";
}

}  // namespace quorate::server
