#include "src/server/config/memory_flags.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "client/common/quantity.h"
#include "src/memory/plan.h"
#include "src/server/config/memory_limit.h"

namespace quorate::server {
namespace {

// Partition tests lower Raft's limits, so that a light load splits appends, fills windows and reads
// entries back from disk. These are not settings for operators, so they have no flags.
void LowerForTests(const char* variable, std::size_t& limit) {
  const char* const text = std::getenv(variable);  // NOLINT(concurrency-mt-unsafe)
  if (text == nullptr) return;
  const auto bytes = ParseSize(text);
  if (bytes && *bytes > 0) limit = std::min<std::size_t>(limit, *bytes);
}

}  // namespace

Validation<> ApplyMemoryFlags(const memory::Sizes& sizes, ServerOptions& options) {
  const memory::Plan plan = memory::MakePlan(sizes, MemoryLimit());
  options.memory = plan;
  options.database.memtable_bytes = plan.memtable;
  options.database.watch_bytes = plan.recent_changes;
  options.database.cache_bytes = plan.record_cache;
  options.database.block_cache_bytes = plan.block_cache;
  options.service.max_session_bytes = plan.sessions;
  // The backlog and the cached entries overlap, and the client pool also pays for the backlog. That
  // leaves room for the entries in flight to followers.
  options.replica.raft.max_backlog_bytes = plan.replication;
  options.replica.raft.max_cached_bytes = plan.replication / 4;
  options.replica.raft.max_inflight_bytes = plan.replication / 8;
  LowerForTests("JEPSEN_APPEND_BYTES", options.replica.raft.max_append_bytes);
  LowerForTests("JEPSEN_WINDOW_BYTES", options.replica.raft.max_inflight_bytes);
  LowerForTests("JEPSEN_CACHED_BYTES", options.replica.raft.max_cached_bytes);
  if (plan.total() <= plan.budget) return {};
  const std::uint64_t missing_mebibytes = ((plan.total() - plan.budget) >> 20) + 1;
  return std::unexpected(
      "'" + options.settings.at("memory") + "' is " + std::to_string(missing_mebibytes) +
      "MiB too small for --cache-bytes, --memtable-bytes, --watch-bytes and --max-client-bytes. "
      "Raise it, or lower or omit those");
}

}  // namespace quorate::server
