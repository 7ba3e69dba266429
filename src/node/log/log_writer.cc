#include "src/node/log/log_writer.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <memory>
#include <string>
#include <utility>

#include "base/situation.h"

namespace quorate::server {
namespace {

constexpr raft::Duration kSlowSyncReportInterval{10'000'000};

}  // namespace

struct LogWriter::Job {
  std::vector<raft::AppendBatch> batches;
  storage::Status status;
  bool wants_spare = false;
  raft::Time started{0};
  std::size_t entries = 0;
  std::size_t bytes = 0;
  raft::Index first = std::numeric_limits<raft::Index>::max();  // the lowest index written
};

void LogWriter::Enqueue(raft::AppendBatch&& batch) {
  for (const raft::Entry& entry : batch.entries) queued_bytes_ += entry.ByteSize();
  queue_.push_back(std::move(batch));
}

void LogWriter::MaybeStartWrite() {
  if (writing_ || stopped_ || queue_.empty()) return;
  if (!deps_.disk.MayAttempt(DiskSpaceMonitor::Consumer::kLog)) return;
  QUORATE_SITUATION_IF("appends-share-fsync", queue_.size() > 1);
  auto job = std::make_shared<Job>();
  job->batches = std::exchange(queue_, {});
  job->started = deps_.host.Now();
  job->bytes = std::exchange(queued_bytes_, 0);
  for (const raft::AppendBatch& batch : job->batches) {
    job->entries += batch.entries.size();
    if (!batch.entries.empty()) job->first = std::min(job->first, batch.entries.front().index);
  }
  writing_ = true;
  deps_.host.Run(
      WorkerQueue::kLog,
      [&log = deps_.log, job] {
        job->status = log.Append(job->batches);
        job->wants_spare = log.WantsSpare();
      },
      [this, job] { OnWritten(*job); });
}

void LogWriter::OnWritten(Job& job) {
  Host& host = deps_.host;
  DiskSpaceMonitor& disk = deps_.disk;
  writing_ = false;
  host.PumpSoon();
  if (!job.status && job.status.error().code == storage::ErrorCode::kNoSpace) {
    // The batches have not been acknowledged. They are retried after the next disk check.
    queue_.insert(queue_.begin(), std::make_move_iterator(job.batches.begin()),
                  std::make_move_iterator(job.batches.end()));
    queued_bytes_ += job.bytes;
    disk.RecordAttempt(DiskSpaceMonitor::Consumer::kLog, /*had_space=*/false);
    return disk.UpdateDiskFull();
  }
  if (disk.RecordAttempt(DiskSpaceMonitor::Consumer::kLog, /*had_space=*/true)) {
    disk.UpdateDiskFull();
  }
  // A retry would be unsafe: after a failed fsync, the page cache may differ from the disk and
  // still count as clean (fsyncgate).
  if (!job.status) return host.Fatal("cannot write the log: " + job.status.error().message);
  const raft::Duration took = host.Now() - job.started;
  const raft::DurabilityToken& token = job.batches.back().token;
  const auto& on_log_sync = deps_.reporter.observer().on_log_sync;
  if (on_log_sync) on_log_sync({token.last.index, job.entries, job.bytes, took, job.first});
  ReportSlowSync(took);
  disk.RecordLogWrite(job.bytes, host.Now());
  const raft::Time now = host.Now();
  deps_.core.OnDurable(now, token);
  deps_.listener.OnLogDurable(now);
  if (job.wants_spare) deps_.retention.PrepareSpareSegment();
}

void LogWriter::ReportSlowSync(raft::Duration took) {
  const raft::Time now = deps_.host.Now();
  if (took < deps_.core.options().election) return;
  if (now < slow_sync_reported_ + kSlowSyncReportInterval) return;
  slow_sync_reported_ = now;
  deps_.reporter.Warn("slow log disk: one write took " + std::to_string(took.count() / 1000) +
                      " ms");
}

void LogWriter::ReportStuckDisk(raft::Time now) {
  // A full disk delays writes too, but it has its own message.
  const bool full = deps_.disk.IsOutOfSpace(DiskSpaceMonitor::Consumer::kLog);
  const bool stuck = deps_.core.DiskStuck(now) && !full;
  if (std::exchange(disk_stuck_, stuck) == stuck) return;
  if (stuck) {
    deps_.reporter.Warn(
        "log disk stalled: a write has been pending for longer than the election timeout. Until it "
        "completes, this node does not vote, and stays leader only if no other voter has a working "
        "disk");
  } else {
    deps_.reporter.Info("log disk recovered from a stall");
  }
}

bool LogWriter::busy() const {
  return writing_ ||
         (!queue_.empty() && !deps_.disk.IsOutOfSpace(DiskSpaceMonitor::Consumer::kLog));
}

void LogWriter::Close(std::function<void()> done) {
  deps_.host.Run(
      WorkerQueue::kLog, [&log = deps_.log] { static_cast<void>(log.Close()); }, std::move(done));
}

}  // namespace quorate::server
