#include "src/node/agreement.h"

#include <optional>

#include "base/assert.h"

namespace quorate::server {
namespace {

// Returns null if the core may already have forgotten that configuration.
const raft::Configuration* ConfigurationAtAppliedIndex(const raft::Raft& core) {
  if (core.configuration_index() <= core.applied()) return &core.configuration();
  return core.commit() == core.applied() ? &core.committed_configuration() : nullptr;
}

}  // namespace

void AssertAgreesWithLog(const raft::Raft& core, const storage::LogRecovery& log) {
  QUORATE_ASSERT(core.hard_state() == log.hard_state,
                 "the core and the log agree on the term and the vote");
}

void AssertAgreesWithDatabase(const raft::Raft& core, const storage::StateMachine& state) {
  const raft::Position applied = state.applied();
  QUORATE_ASSERT(applied.index == core.applied(),
                 "the core and the database agree on the applied index");
  QUORATE_ASSERT(core.log().Matches(applied),
                 "the log and the database agree on the term of the applied entry");
  // Before a new, restored or forced cluster is established, its members come from the flags.
  const std::optional<raft::Configuration> stored = state.configuration();
  const raft::Configuration* const known = ConfigurationAtAppliedIndex(core);
  if (!stored || !stored->established || known == nullptr) return;
  QUORATE_ASSERT(*stored == *known, "the core and the database agree on the members");
}

}  // namespace quorate::server
