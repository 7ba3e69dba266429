#include "src/node/log/log_retention.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "raft/injected_bugs.h"
#include "storage/files/inodes.h"
#include "storage/state/access/access_control.h"

namespace quorate::server {
namespace {

// A flush also writes RocksDB's manifest and the recent changes for watches.
constexpr std::uint64_t kFlushOverheadBytes = 1 << 20;

// Returns the highest index in [first, last] that at least `keep` bytes of log follow, or `first`.
// It uses a binary search, because only the log knows the sizes of its entries.
raft::Index LastIndexKeeping(const storage::Log& log, raft::Index first, raft::Index last,
                             std::uint64_t keep) {
  while (first < last) {
    const raft::Index middle = first + (last - first + 1) / 2;
    if (log.BytesAfter(middle) >= keep) {
      first = middle;
    } else {
      last = middle - 1;
    }
  }
  return first;
}

}  // namespace

struct LogRetention::Check {
  // Inputs, set on the event loop.
  bool disk_full = false;
  bool keep_log = false;  // the whole log counts as pinned
  raft::Index log_start = 0;
  raft::Index needed = 0;             // the entries after it are kept, up to log_max_bytes
  raft::Index pinned = kNoIndex;      // the entries after it are kept even beyond log_max_bytes
  std::uint64_t pin_above_bytes = 0;  // `pinned` exceeds the limit only with more free bytes

  // Results, set by Measure().
  DiskUsage usage;
  std::uint64_t applied_bytes_unflushed = 0;
  raft::Position compact_to;
  bool compacts_pinned = false;
  raft::Index prefer_snapshot_below = 0;  // for a follower below it, a snapshot is cheaper
};

void LogRetention::StartCheck() {
  if (checking_) return;
  checking_ = true;
  deps_.disk.BeginCheck();
  auto check = std::make_shared<Check>();
  check->disk_full = deps_.disk.out_of_space();
  check->log_start = deps_.core.log().start().index;
  check->needed = NeededByFollowers();
  check->pinned = PinnedBySnapshots();
  check->keep_log = deps_.repair.NeedsLog() && !check->disk_full;
  check->pin_above_bytes = deps_.disk.FreeBytesNeeded() + limits_.log_max_bytes;
  deps_.host.Run(
      WorkerQueue::kPrepare,
      [this, check, state = deps_.applier.shared_state()] { Measure(*check, *state); },
      [this, check] {
        checking_ = false;
        OnChecked(*check);
        deps_.host.PumpSoon();
      });
}

// Runs on WorkerQueue::kPrepare.
void LogRetention::Measure(Check& check, const storage::StateMachine& state) const {
  storage::Log& log = deps_.log;
  DiskUsage& usage = check.usage;
  log.SaveSpace(check.disk_full);
  usage.log = log.stats();
  usage.flushed = state.flushed().index;
  usage.database_bytes = state.disk_bytes();
  const storage::Result<std::uint64_t> free = deps_.files.FreeBytes(deps_.directory.log_path());
  usage.free_bytes = free.value_or(0);
  usage.lacks_inodes = storage::LacksInodes(deps_.directory.log_path());
  if (!free) usage.directory_error = free.error().message;
  usage.log_bytes_unflushed = log.BytesAfter(usage.flushed);
  check.applied_bytes_unflushed =
      Minus(usage.log_bytes_unflushed, log.BytesAfter(state.applied().index));

  const raft::Index start = check.log_start;
  raft::Index limit = std::max(usage.flushed, start);
  QUORATE_INJECTED_BUG(kCutUnflushed) limit = std::max(state.applied().index, start);
  const std::uint64_t retain_bytes = check.disk_full ? 0 : limits_.log_retain_bytes;
  const raft::Index by_retain_bytes = LastIndexKeeping(log, start, limit, retain_bytes);
  const raft::Index by_max_bytes = LastIndexKeeping(log, start, limit, limits_.log_max_bytes);
  const bool can_pin = usage.free_bytes > check.pin_above_bytes;
  const raft::Index pinned = check.keep_log ? start : check.pinned;
  const raft::Index unneeded = std::min({by_retain_bytes, check.needed, pinned});
  const raft::Index forced = can_pin ? std::min(by_max_bytes, pinned) : by_max_bytes;
  check.compact_to = log.CutPoint(std::max(unneeded, forced));
  check.compacts_pinned = start <= check.pinned && check.compact_to.index > check.pinned;
  check.prefer_snapshot_below =
      LastIndexKeeping(log, start, state.applied().index,
                       std::max(limits_.snapshot_worth_bytes, usage.database_bytes));
}

void LogRetention::OnChecked(Check& check) {
  raft::Raft& core = deps_.core;
  DiskSpaceMonitor& disk = deps_.disk;
  check.usage.snapshot_bytes = deps_.sender.kept_bytes();
  disk.FinishCheck(std::move(check.usage));
  applied_bytes_unflushed_ = check.applied_bytes_unflushed;
  // This is decided only now, because the corruption may have been found during the check.
  const bool may_compact = !deps_.repair.LogMayBeLastCopy(check.compact_to.index);
  if (may_compact && check.compacts_pinned) {
    deps_.reporter.WarnOnce(
        "compacting log entries that a follower needs after its snapshot, because disk space is "
        "low. The follower must fetch another snapshot, and this repeats until a transfer finishes "
        "in time. Use a larger disk on this node, or a higher --snapshot-rate on the follower");
  }
  const raft::Index applied = deps_.applier.applied();
  core.PreferSnapshotBelow(std::min(check.prefer_snapshot_below, applied));
  // Entries that are not written yet may be about to replace those that the check saw on the disk.
  const bool current = check.compact_to.index <= applied && core.log().Matches(check.compact_to);
  if (may_compact && current && check.compact_to.index > core.log().start().index) {
    Compact(check.compact_to);
  }
  disk.UpdateDatabaseFull();

  // A flush also helps when space is short: more of the log can be compacted, and deletes shrink
  // the database. It must have enough space itself, because a failed flush stops the database.
  const bool needs_space = disk.out_of_space() || disk.database_full();
  const std::uint64_t unflushed = disk.usage().log_bytes_unflushed;
  const bool frees_space = needs_space && unflushed > 0 && disk.usage().free_bytes > unflushed;
  const bool applies = !core.apply_stopped();
  if (applies && (unflushed >= limits_.flush_bytes || frees_space)) FlushDatabase();
  if (needs_space) deps_.applier.state().ReclaimSpace();
  // Changes to access control are flushed early. Otherwise a node that restarts without a quorum
  // would reject the affected users until it has one.
  const auto access = deps_.applier.state().access();
  const bool access_changed = access != nullptr && access->index > disk.usage().flushed;
  if (applies && access_changed && !disk.full()) FlushDatabase();
  FlushCorruptDatabase();

  const bool lacks_spare =
      disk.IsOutOfSpace(DiskSpaceMonitor::Consumer::kNextSegment) || deps_.log.WantsSpare();
  if (lacks_spare || InstallNeedsSegment()) PrepareSpareSegment();
  disk.UpdateDiskFull();
}

// Installing a snapshot starts a new segment, even if the current one is almost empty. The segment
// is prepared early only if that leaves enough space for the rest of the snapshot.
bool LogRetention::InstallNeedsSegment() const {
  const DiskSpaceMonitor& disk = deps_.disk;
  const auto snapshot = deps_.receiver.progress();
  return snapshot && snapshot->total > 0 && !disk.full() &&
         disk.usage().free_bytes > disk.FreeBytesNeeded() + snapshot->total - snapshot->received;
}

// Returns the index after which live followers still need entries. A follower that is fetching a
// snapshot needs the entries after that snapshot.
raft::Index LogRetention::NeededByFollowers() const {
  const raft::Raft& core = deps_.core;
  raft::Index needed = deps_.applier.applied();
  const raft::Time now = deps_.host.Now();
  for (const auto& [id, peer] : core.progress()) {
    if (now - peer.last_heard > core.options().election) continue;
    const bool fetching = peer.state == raft::ProgressState::kSnapshot;
    // The follower may be fetching an older snapshot than the newest one.
    const raft::Index offered = peer.offered > 0 ? peer.offered : core.kept_snapshot().index;
    needed = std::min(needed, fetching ? offered : peer.match);
  }
  return needed;
}

// Returns the index after which followers need entries while they fetch a snapshot or catch up
// after one. Without these entries they would need snapshot after snapshot for as long as the log
// grows faster than one is fetched. A follower that is down, has a full disk or makes no progress
// with its snapshot pins nothing.
raft::Index LogRetention::PinnedBySnapshots() const {
  raft::Index pinned = kNoIndex;
  const raft::Time now = deps_.host.Now();
  for (const auto& [id, peer] : deps_.core.progress()) {
    if (now - peer.last_heard > deps_.core.options().election || peer.disk_full) continue;
    if (peer.state == raft::ProgressState::kSnapshot) {
      pinned = std::min(pinned, deps_.sender.NeedsLogFrom(now));
    } else if (peer.prefer_log) {
      pinned = std::min(pinned, peer.match);
    }
  }
  return pinned;
}

void LogRetention::Compact(raft::Position start) {
  if (changing_segments_) return;  // the next check tries again
  changing_segments_ = true;
  ++compactions_;
  deps_.core.OnLogCut(start);  // first, so that the core stops asking for these entries
  auto status = std::make_shared<storage::Status>();
  deps_.host.Run(
      WorkerQueue::kPrepare, [&log = deps_.log, start, status] { *status = log.Cut(start); },
      [this, status] {
        changing_segments_ = false;
        if (!*status) {
          return deps_.host.Fatal("cannot compact the log: " + status->error().message);
        }
        deps_.listener.OnRetentionJobDone();
      });
}

void LogRetention::OnApplyStopped() {
  corrupt_flushes_ = {};
  FlushCorruptDatabase();
}

// A restart has empty caches, so its replay may fail at an entry that this process has applied. All
// later writes would then be unreadable.
void LogRetention::FlushCorruptDatabase() {
  if (!deps_.repair.MayBeCorrupt()) {
    corrupt_flushes_ = {};
    return;
  }
  const storage::StateMachine& state = deps_.applier.state();
  const bool fits = deps_.disk.usage().free_bytes > applied_bytes_unflushed_ + kFlushOverheadBytes;
  if (flushing_ || !fits || state.flushed().index >= state.applied().index) return;
  if (corrupt_flushes_.TakeTurn(deps_.host.Now())) FlushDatabase();
}

// The flush does not run on the apply queue, so entries continue to be applied.
void LogRetention::FlushDatabase() {
  if (flushing_) return;
  flushing_ = true;
  auto status = std::make_shared<storage::Status>();
  deps_.host.Run(
      WorkerQueue::kSnapshot,
      [state = deps_.applier.shared_state(), status] {
        *status = state->Flush();
        if (!*status) state->NoteReadError(status->error());
      },
      [this, status] {
        flushing_ = false;
        const bool fatal = !*status && status->error().code != storage::ErrorCode::kCorrupt &&
                           status->error().code != storage::ErrorCode::kNoSpace;
        if (fatal) return deps_.host.Fatal("cannot flush the database: " + status->error().message);
        deps_.listener.OnRetentionJobDone();
      });
}

void LogRetention::PrepareSpareSegment() {
  if (changing_segments_) return;
  changing_segments_ = true;
  auto status = std::make_shared<storage::Status>();
  deps_.host.Run(
      WorkerQueue::kPrepare, [&log = deps_.log, status] { *status = log.PrepareSpare(); },
      [this, status] {
        changing_segments_ = false;
        // Errors other than a full disk do no harm yet. Log::Append() creates the segment itself
        // when it needs one, and reports the error then.
        deps_.disk.RecordAttempt(DiskSpaceMonitor::Consumer::kNextSegment,
                                 *status || status->error().code != storage::ErrorCode::kNoSpace);
        deps_.disk.UpdateDiskFull();
        deps_.listener.OnRetentionJobDone();
      });
}

}  // namespace quorate::server
