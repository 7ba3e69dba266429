// Runs the steps of a command within its allowance (../allowance/allowance.h).
//
// A deferred command changes no key or lease, and uses no sequence number. Like any other attempt,
// it may renew its session and acknowledge responses.
#pragma once

#include <cstdint>

#include "client/proto/wire.pb.h"
#include "raft/injected_bugs.h"
#include "storage/state/commands/execute_value.h"
#include "storage/state/commands/sessions.h"

namespace quorate::storage {

// The command's own allowance, raised by its chain's balance. Returns 0 if only the fixed limits
// apply.
std::uint64_t AllowanceOf(const wire::Command& command, Features features,
                          const ChainBalances& balances, raft::Index index);

// Records in the command's chain that it is broken, or what it has left for the next command.
void UpdateChain(const wire::Command& command, const MutationContext& context, Applied& applied,
                 Sessions& sessions);

// Runs a step that changes nothing, not even in memory, before it has read all that it needs. The
// step records its outcome in `applied`.
template <typename Step>
Status RunOrDefer(const MutationContext& context, Applied& applied, const Step& step) {
  if (context.meter == nullptr) return step();
  Status status = context.meter->Run(step);
  // The meter fails with kInvalid. Other errors are local to this node, and must decide nothing.
  if (!status && status.error().code != ErrorCode::kInvalid) return status;
  bool fits = !context.meter->exceeded() && applied.outcome != Outcome::kTooMuchVisited;
  QUORATE_INJECTED_BUG(kDeferredTwice) {
    fits = fits && (context.index % 16 != 0 || context.keys.work().rows_written == 0);
  }
  if (fits) return status;
  applied.outcome = Outcome::kDeferred;
  applied.have = 1;
  applied.found = false;
  applied.result.clear();
  return {};
}

// Sessions change as they are read, so a command first pays for what its session `id` will cause:
// stored results, and the keys that a close deletes. Requires an allowance.
Status PayForSession(const wire::Command& command, std::uint64_t id, const MutationContext& context,
                     Sessions& sessions, Applied& applied);

}  // namespace quorate::storage
