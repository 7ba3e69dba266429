#include "src/server/reads/read_scheduler.h"

#include <algorithm>

namespace quorate::server {
namespace {

// Each of these takes about as long as a lookup.
constexpr std::uint64_t kRowsPerLookup = 16;
constexpr std::uint64_t kBytesPerLookup = 16 << 10;
// Limits the turns that one job can cost.
constexpr std::uint64_t kMaxChargedCost = 4'096;
// A row counts against the quota with this much besides its key and value.
constexpr std::uint64_t kQuotaBytesPerRow = 32;

// Two jobs always run, so that the worker does not wait for the event loop between them.
std::size_t RunningCostOf(std::size_t estimate) {
  return std::min(estimate, ReadScheduler::kMaxRunningCost / 2);
}

}  // namespace

bool ReadScheduler::Admits(const Source& source) const {
  if (queue_.size() < kMaxWaiting) return true;
  return queue_.size() < 2 * kMaxWaiting &&
         queue_.size(source.kind, source.turn.owner) < kGuaranteedWaiting;
}

void ReadScheduler::Push(const Source& source, std::uint64_t ticket) {
  queue_.Push(ticket, source.kind, source.turn.owner, source.turn.caller);
}

std::optional<std::uint64_t> ReadScheduler::Pop() {
  if (queue_.empty() || running_cost_ >= kMaxRunningCost) return std::nullopt;
  return queue_.Pop();
}

void ReadScheduler::OnStarted(std::size_t estimate) {
  running_cost_ += RunningCostOf(estimate);
}

void ReadScheduler::OnFinished(const Source& source, std::size_t estimate, const ReadWork& work) {
  running_cost_ -= RunningCostOf(estimate);
  const std::uint64_t cost =
      std::min(work.lookups + work.rows_read / kRowsPerLookup + work.bytes_read / kBytesPerLookup,
               kMaxChargedCost);
  if (cost <= 1) return;  // Pop() has charged that
  queue_.Charge(static_cast<std::int64_t>(cost - 1), source.kind, source.turn.owner,
                source.turn.caller);
}

std::uint64_t QuotaBytesOf(const ReadWork& work) {
  return work.bytes_read + work.rows_read * kQuotaBytesPerRow;
}

}  // namespace quorate::server
