// The injected bug "snapshot-keeps-old-members". The core ignores the configuration of a snapshot.
#include "raft/raft.h"
#include "tests/controls/linked_bugs.h"

namespace quorate::raft {
namespace {

bool keeps_old_members = false;

}  // namespace

void InjectSnapshotKeepsOldMembers() {
  keeps_old_members = true;
}

// The linker's option --wrap defines these symbols.
void RealInstalled(Raft* core, Time now, const SnapshotMark& mark) asm("__real_" QUORATE_INSTALLED);
void WrappedInstalled(Raft* core, Time now,
                      const SnapshotMark& mark) asm("__wrap_" QUORATE_INSTALLED);

void WrappedInstalled(Raft* core, Time now, const SnapshotMark& mark) {
  const bool keeps = keeps_old_members && core->configuration().established;
  RealInstalled(core, now, {mark.position, keeps ? core->configuration() : mark.configuration});
}

}  // namespace quorate::raft
