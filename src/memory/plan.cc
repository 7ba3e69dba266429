#include "src/memory/plan.h"

#include <algorithm>

namespace quorate::memory {
namespace {

constexpr std::uint64_t kMiB = 1 << 20;
// Several nodes may share a machine, such as a laptop, unless the operator says otherwise.
constexpr std::uint64_t kMaxDefaultCacheBytes = 4096 * kMiB;
// Larger memtables and buffers bring no measurable gain.
constexpr std::uint64_t kMaxBufferBytes = 64 * kMiB;
constexpr std::uint64_t kMinClientBytes = 32 * kMiB;
// Mostly for one command, which may replace 64 MiB of records. With history, the memtable then
// holds up to twice that, and watchers need the old values too.
constexpr std::uint64_t kFixedRuntimeBytes = 192 * kMiB;
// A small budget has little to spare for a cache, which gets a quarter of what exceeds this size.
constexpr std::uint64_t kBytesBeforeCache = 352 * kMiB;
// More than the limits of the state machine allow sessions to use.
constexpr std::uint64_t kMaxSessionBytes = 320 * kMiB;

std::uint64_t WholeMebibytes(std::uint64_t bytes) {
  return bytes / kMiB * kMiB;
}

}  // namespace

// Two memtables grow to 125% when flushes lag. Scans retain up to four more, and replica checks
// three.
std::uint64_t Plan::memtables() const {
  return memtable * 19 / 2;
}

std::uint64_t Plan::total() const {
  return record_cache + block_cache + memtables() + recent_changes + replication + sessions +
         clients + reserve + runtime;
}

Plan MakePlan(const Sizes& sizes, std::uint64_t available) {
  const std::uint64_t budget =
      sizes.budget.value_or(std::max(WholeMebibytes(available / 4 * 3), kMinBudgetBytes));
  const auto buffer = [budget](std::uint64_t divisor) {
    return std::min(WholeMebibytes(budget / divisor), kMaxBufferBytes);
  };
  const std::uint64_t cache =
      WholeMebibytes(std::min(budget / 6, (budget - std::min(budget, kBytesBeforeCache)) / 4));
  Plan plan;
  plan.record_cache =
      sizes.record_cache.value_or(sizes.budget ? cache : std::min(cache, kMaxDefaultCacheBytes));
  plan.block_cache = std::min(plan.record_cache, std::max(buffer(32), plan.record_cache / 8));
  plan.memtable = sizes.memtable.value_or(buffer(64));
  plan.recent_changes = sizes.recent_changes.value_or(buffer(32));
  plan.replication = buffer(16);
  plan.sessions = std::min(WholeMebibytes(budget / 32), kMaxSessionBytes);
  plan.reserve = buffer(64);
  plan.runtime = kFixedRuntimeBytes + WholeMebibytes(budget / 16);

  const std::uint64_t left = budget - std::min(budget, plan.total());
  plan.clients = std::max({WholeMebibytes(std::min(left, budget / 3)), kMinClientBytes,
                           sizes.native_clients.value_or(0)});
  plan.native_clients = sizes.native_clients.value_or(plan.clients);
  plan.budget = sizes.budget ? budget : std::max(budget, plan.total());
  return plan;
}

}  // namespace quorate::memory
