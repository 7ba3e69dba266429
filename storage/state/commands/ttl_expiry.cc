#include "storage/state/commands/ttl_expiry.h"

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "client/proto/limits.h"
#include "raft/injected_bugs.h"
#include "storage/state/ordered_number.h"

namespace quorate::storage {
namespace {

constexpr std::string_view kDeadlineRowsEnd = "deadline0";

std::string DeadlineRow(std::uint64_t deadline_us, std::string_view key) {
  std::string row(TtlExpiry::kRowPrefix);
  AppendOrdered(row, deadline_us);
  return row.append(key);
}

// Returns the row's deadline and leaves only the key in `row`.
std::uint64_t ConsumeDeadline(std::string_view& row) {
  row.remove_prefix(TtlExpiry::kRowPrefix.size());
  return ConsumeOrdered(row).value_or(0);
}

}  // namespace

std::uint64_t TtlExpiry::DeadlineFor(Features features, std::uint64_t clock_us,
                                     std::uint64_t ttl_us) {
  if (ttl_us == 0 || !features.Has(raft::feature::kKeyTtl)) return 0;
  return clock_us + std::min(ttl_us, wire::kMaxKeyTtlUs);
}

void TtlExpiry::Add(std::uint64_t deadline_us, std::string_view key, KeySpace& keys) {
  keys.PutRow(DeadlineRow(deadline_us, key), {});
  next_deadline_us_ = std::min(next_deadline_us_, deadline_us);
}

void TtlExpiry::Remove(std::uint64_t deadline_us, std::string_view key, KeySpace& keys) {
  keys.DeleteRow(DeadlineRow(deadline_us, key));
}

// The search starts at next_deadline_us_, to avoid skipping the tombstones of earlier rows each
// time.
Result<bool> TtlExpiry::HasDueKeys(std::uint64_t clock_us, KeySpace& keys) {
  if (next_deadline_us_ > clock_us) return false;
  const auto rows = keys.RowNames(DeadlineRow(next_deadline_us_, {}), kDeadlineRowsEnd, 1);
  if (!rows) return Forward(rows);
  std::string_view first = rows->empty() ? std::string_view() : rows->front();
  next_deadline_us_ = rows->empty() ? kNoDeadline : ConsumeDeadline(first);
  return next_deadline_us_ <= clock_us;
}

Status TtlExpiry::Expire(std::uint64_t clock_us, KeySpace& keys) {
  // One extra row is read to learn the next deadline.
  auto rows = keys.RowNames(DeadlineRow(next_deadline_us_, {}), kDeadlineRowsEnd,
                            wire::kMaxExpiredKeys + 1);
  if (!rows) return Forward(rows);
  next_deadline_us_ = kNoDeadline;
  std::size_t expired = 0;
  // A key with a long value may have many outdated rows, so each key is read once.
  std::map<std::string_view, std::optional<std::uint64_t>> deadline_of;
  std::size_t processed = 0;
  for (; processed < rows->size(); ++processed) {
    std::string_view key = (*rows)[processed];
    const std::uint64_t deadline_us = ConsumeDeadline(key);
    if (deadline_us > clock_us || processed == wire::kMaxExpiredKeys || keys.StepIsFull()) {
      next_deadline_us_ = deadline_us;
      break;
    }
    const auto [current, first_row] = deadline_of.try_emplace(key);
    if (first_row) {
      const Result<std::optional<Record>> record = keys.Get(key);
      if (!record) return Forward(record);
      if (*record) current->second = (*record)->deadline_us;
    }
    bool due = current->second == deadline_us;
    QUORATE_INJECTED_BUG(kOldDeadlineCounts) due = current->second.has_value();
    if (!due) continue;
    if (expired++ == 0) lag_us_ = clock_us - deadline_us;
    keys.Delete(key);
    current->second.reset();
  }
  for (std::size_t i = 0; i < processed; ++i) keys.DeleteRow((*rows)[i]);
  expired_keys_ += expired;
  return {};
}

}  // namespace quorate::storage
