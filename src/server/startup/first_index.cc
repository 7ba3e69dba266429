#include "src/server/startup/first_index.h"

#include <chrono>

#include "storage/files/first_index.h"

namespace quorate::server {
namespace {

void LogShortRevisions(raft::Index first_index, Logger& log) {
  log.Info(
      "revisions keep 14 digits, if every node has --short-revisions. Revisions and fencing tokens "
      "can go back after an earlier restore without it, or above 65,536 writes a second on average",
      {{"first_index", first_index}});
  const raft::Index by_clock = storage::ShortIndexAt(std::chrono::system_clock::now());
  if (first_index <= by_clock) return;
  log.Warn(
      "the new indexes are ahead of the clock, because the data comes from a recent restore or "
      "conversion, or the clock is wrong. A restore of an older backup can repeat them until the "
      "clock has caught up",
      {{"ahead_seconds", (first_index - by_clock) / storage::kShortIndexesPerSecond}});
}

// `first_index` has at least 15 digits.
void LogLongRevisions(raft::Index first_index, const ServerOptions& options, raft::Index last_index,
                      Logger& log) {
  if (options.short_revisions) {
    log.Warn("--short-revisions has no effect, because the data already has longer revisions",
             {{"first_index", first_index}});
  } else if (options.etcd.enabled() && last_index < storage::kFirstLongIndex) {
    log.Warn(
        "revisions will have 15 digits. Clients that round them, such as APISIX, cannot watch "
        "then. If you have such clients, repeat the restore or recovery with --short-revisions "
        "before any client connects",
        {{"first_index", first_index}});
  }
}

}  // namespace

raft::Index ChooseFirstIndex(const ServerOptions& options, const storage::StateMachine& state) {
  const auto now = std::chrono::system_clock::now();
  const storage::HistoryStatus history = state.history();
  if (history.awaits_first_entry()) {
    return storage::FirstIndexAfterConversion(history.imported_through, now);
  }
  return options.short_revisions ? storage::ShortFirstIndexAfterRestore(state.applied().index, now)
                                 : storage::FirstIndexAfterRestore(now);
}

void LogFirstIndex(raft::Index first_index, const ServerOptions& options,
                   const storage::StateMachine& state, Logger& log) {
  const raft::Index last_index = state.applied().index;
  if (last_index > first_index + raft::kHistoryIndexes) {
    log.Warn(
        "this machine's clock is behind that of the backup, so the restored cluster may repeat "
        "indexes. Correct the clock, and restore again");
  }
  if (options.restore.empty() && options.recover_alone.empty()) return;
  if (first_index >= storage::kFirstLongIndex) {
    LogLongRevisions(first_index, options, last_index, log);
  } else if (options.short_revisions) {
    LogShortRevisions(first_index, log);
  } else if (options.etcd.enabled()) {
    log.Info(
        "revisions have 14 digits after this conversion. Later restores keep them that short only "
        "with --short-revisions, which clients such as APISIX need");
  }
}

}  // namespace quorate::server
