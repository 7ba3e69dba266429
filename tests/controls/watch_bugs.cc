// The injected bugs that only a watch of a quiet range can notice.
#include <algorithm>
#include <string_view>

#include "storage/state/watch/change_log.h"
#include "tests/controls/linked_bugs.h"

namespace quorate {
namespace {

bool snapshot_skips_changes = false;
bool ignores_summary = false;
bool sends_no_last_position = false;

}  // namespace

class EtcdApi;

void InjectSnapshotSkipsChanges() {
  snapshot_skips_changes = true;
}

void InjectIgnoredSummary() {
  ignores_summary = true;
}

void InjectNoLastPosition() {
  sends_no_last_position = true;
}

// The linker's option --wrap defines these symbols.
raft::Index RealSkipUnchanged(const storage::ChangeLog* log, std::string_view first,
                              std::string_view last,
                              raft::Index after) asm("__real_" QUORATE_SKIP_UNCHANGED);
raft::Index WrappedSkipUnchanged(const storage::ChangeLog* log, std::string_view first,
                                 std::string_view last,
                                 raft::Index after) asm("__wrap_" QUORATE_SKIP_UNCHANGED);
void RealDrainWatches(EtcdApi* api) asm("__real_" QUORATE_DRAIN_WATCHES);
void WrappedDrainWatches(EtcdApi* api) asm("__wrap_" QUORATE_DRAIN_WATCHES);

raft::Index WrappedSkipUnchanged(const storage::ChangeLog* log, std::string_view first,
                                 std::string_view last, raft::Index after) {
  if (ignores_summary) return after;
  if (snapshot_skips_changes) after = std::max(after, log->summary_start());
  return RealSkipUnchanged(log, first, last, after);
}

void WrappedDrainWatches(EtcdApi* api) {
  if (!sends_no_last_position) RealDrainWatches(api);
}

}  // namespace quorate
