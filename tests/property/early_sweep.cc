#include "tests/property/early_sweep.h"

#include <atomic>
#include <limits>

#include "raft/types.h"

namespace quorate::property {
namespace {

std::atomic<bool> sweeps_early{false};

}  // namespace

void SetEarlySweep(bool injected) {
  sweeps_early = injected;
}

// The linker's option --wrap defines these two symbols for storage::FirstPastHolder().
raft::Index RealHolder(raft::Index mod_index, raft::Index removed_below) asm(
    "__real__ZN7quorate7storage15FirstPastHolderEmm");
raft::Index WrappedHolder(raft::Index mod_index, raft::Index removed_below) asm(
    "__wrap__ZN7quorate7storage15FirstPastHolderEmm");

raft::Index WrappedHolder(raft::Index mod_index, raft::Index removed_below) {
  return sweeps_early ? std::numeric_limits<raft::Index>::max()
                      : RealHolder(mod_index, removed_below);
}

}  // namespace quorate::property
